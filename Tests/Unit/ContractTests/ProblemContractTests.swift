import HTTPTypes
import OpenAPITestSupport
import TandemAPI
import TandemHTTPServer
import TandemNodeRuntime
import XCTest

@testable import TandemSharedAPI

/// Checks problem types against their documentation.
final class ProblemContractTests: XCTestCase {
    func testEveryProblemTypeIsListed() throws {
        let schema = try OpenAPI().object(at: "components/schemas/ProblemType")
        XCTAssertEqual(schema["x-extensible-enum"] as? [String], ProblemType.allCases.map(\.path))
    }

    func testOpenAPISchemaListsEveryStatusProblem() throws {
        let schema = try OpenAPI().object(at: "components/schemas/StatusProblem/properties/name")
        XCTAssertEqual(schema["x-extensible-enum"] as? [String], StatusProblemName.allCases.map(\.rawValue))
    }

    func testEveryProblemIsDocumentedUnderItsOwnStatus() throws {
        let document = try OpenAPI()
        var documented: Set<String> = []
        for operation in try document.operations() {
            for (status, response) in try document.responses(of: operation) {
                for name in response["x-problems"] as? [String] ?? [] {
                    let type = try XCTUnwrap(ProblemType(rawValue: name), "\(name) is not a problem")
                    XCTAssertEqual(String(type.status.code), status, "\(name) in \(operation.name)")
                    documented.insert(name)
                }
            }
        }
        for (name, status) in [("NoSuchPath", 404), ("MethodNotAllowed", 405)] {
            let response = try document.object(at: "components/responses/\(name)")
            for name in try XCTUnwrap(response["x-problems"] as? [String]) {
                XCTAssertEqual(ProblemType(rawValue: name)?.status.code, status)
                documented.insert(name)
            }
        }
        XCTAssertEqual(documented, Set(ProblemType.allCases.map(\.rawValue)))
    }

    func testProblemWithEveryFieldMatchesTheSchemaExactly() throws {
        let document = try OpenAPI()
        var problem = Problem(
            .invalidField,
            "A detail.",
            .init(
                field: "content",
                position: 2,
                parameter: "copies",
                allowed: ["a"],
                limit: 1,
                copiesAtHand: 1,
                firstId: 5,
                primary: NodeAddress(id: "a", url: "http://a:1"),
                scope: "admin"
            )
        )
        problem.members.lastId = 4
        problem.members.leases = ["7-1"]
        problem.members.formerFilter = .init(recipient: "orders", recipients: nil, recipientPrefix: nil, sender: "shop")
        problem.members.shared = true
        problem.members.message = "A detail."
        let body = try JSONSerialization.jsonObject(
            with: Data(problem.response(instance: "/messages", outcome: .notAccepted).body)
        )
        let schema = try document.object(at: "components/schemas/Problem")
        XCTAssertEqual(try SchemaCheck(document: document).mistakes(of: body, against: schema), [])
        XCTAssertEqual(
            Set(try XCTUnwrap(body as? OpenAPI.Object).keys),
            Set(try XCTUnwrap(schema["properties"] as? OpenAPI.Object).keys)
        )
    }

    func testProblemWithoutOptionalFieldsMatchesTheSchema() throws {
        let document = try OpenAPI()
        let schema = try document.object(at: "components/schemas/Problem")
        for type in ProblemType.allCases {
            let response = Problem(type, "A detail.").response(instance: nil, outcome: nil)
            let body = try JSONSerialization.jsonObject(with: Data(response.body))
            XCTAssertEqual(try SchemaCheck(document: document).mistakes(of: body, against: schema), [], type.rawValue)
        }
    }

    func testOnly504HasUnknownWriteOutcome() {
        for type in ProblemType.allCases {
            let isOpen = type.status == .gatewayTimeout
            XCTAssertEqual(type.writeOutcome, isOpen ? .unknown : .notAccepted, type.rawValue)
        }
    }
}
