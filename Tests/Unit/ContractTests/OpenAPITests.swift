import APITestSupport
import HTTPTypes
import Logging
import OpenAPITestSupport
import TestSelection
import XCTest

@testable import TandemHTTPServer
@testable import TandemSharedAPI

/// Checks openapi.yaml against the route table, and for internal consistency.
final class OpenAPITests: XCTestCase {
    private var routes: [Route] { ContractNode().router.routes }

    func testNodeServesTheRepositorysOpenAPIFile() throws {
        XCTAssertEqual(String(decoding: DocumentHandler.openAPIDocument, as: UTF8.self), try OpenAPI().text)
    }

    func testEveryRouteIsDocumentedAndEveryDocumentedCallIsRouted() throws {
        let documented = try OpenAPI().operations().map(\.name)
        XCTAssertEqual(documented, routes.map { "\($0.method) \($0.path)" }.sorted())
    }

    func testDocumentedSecurityMatchesRoutes() throws {
        try skipUnlessExhaustive()
        let document = try OpenAPI()
        for operation in try document.operations() {
            let route = try XCTUnwrap(routes.first { "\($0.method) \($0.path)" == operation.name })
            let takesToken = ![.nothing, .peer, .signature].contains(route.requirement)
            XCTAssertEqual(operation.object["security"] != nil, takesToken, operation.name)
            let authenticates = takesToken || route.requirement == .signature
            XCTAssertEqual(try document.responses(of: operation)["401"] != nil, authenticates, operation.name)
        }
    }

    func testDocumentedParametersMatchRoutes() throws {
        try skipUnlessExhaustive()
        let document = try OpenAPI()
        for operation in try document.operations() {
            let parameters = try document.parameters(of: operation)
            func names(in place: String) -> [String] {
                parameters.filter { $0["in"] as? String == place }.compactMap { $0["name"] as? String }
            }
            let route = try XCTUnwrap(
                routes.first { "\($0.method) \($0.path)" == operation.name },
                operation.name
            )
            XCTAssertEqual(names(in: "query").sorted(), route.parameters.sorted(), operation.name)
            let inTemplate = operation.path.matches(of: /{([^}]+)}/).map { String($0.output.1) }
            XCTAssertEqual(names(in: "path"), inTemplate, operation.name)
        }
    }

    func testDocumentedHealthChecksMatchNode() throws {
        let document = try OpenAPI()
        for (path, name) in [("/livez", "excludeFromLivez"), ("/readyz", "excludeFromReadyz")] {
            let schema = try document.object(at: "components/parameters/\(name)/schema/items")
            let problem = try ContractNode().ask(.get, "\(path)?exclude=luck").object()
            XCTAssertEqual(schema["enum"] as? [String], problem["allowed"] as? [String], path)
        }
    }

    func testEveryOperationHasIDSummaryTagAndExample() throws {
        let document = try OpenAPI()
        let tags = Set(try XCTUnwrap(document.root["tags"] as? [OpenAPI.Object]).compactMap { $0["name"] as? String })
        var ids: Set<String> = []
        for operation in try document.operations() {
            let id = try XCTUnwrap(operation.object["operationId"] as? String, operation.name)
            XCTAssertTrue(ids.insert(id).inserted, "\(id) is there twice")
            XCTAssertNotNil(operation.object["summary"], operation.name)
            let tag = try XCTUnwrap((operation.object["tags"] as? [String])?.first, operation.name)
            XCTAssertTrue(tags.contains(tag), tag)
            let route = try XCTUnwrap(routes.first { "\($0.method) \($0.path)" == operation.name })
            XCTAssertEqual(tag == "internal", route.requirement == .peer, operation.name)
            if route.requirement != .peer {
                let description = try XCTUnwrap(operation.object["description"] as? String, operation.name)
                XCTAssertTrue(description.contains("curl -"), "\(operation.name) has no example to try")
            }
        }
    }

    func testEveryReferenceResolvesAndEveryComponentIsUsed() throws {
        let document = try OpenAPI()
        let references = document.references()
        for reference in references { XCTAssertNoThrow(try document.resolve(["$ref": reference]), reference) }
        // These responses apply to unknown paths and methods, so no operation references them.
        let general: Set = ["#/components/responses/NoSuchPath", "#/components/responses/MethodNotAllowed"]
        for (kind, components) in try document.object(at: "components") where kind != "securitySchemes" {
            for name in try document.resolve(components).keys {
                let reference = "#/components/\(kind)/\(name)"
                XCTAssertTrue(references.contains(reference) || general.contains(reference), "\(reference) is not used")
            }
        }
    }

    /// A generated client would reject the responses of any later version that adds a field or a value.
    func testResponseSchemasAreOpen() throws {
        let document = try OpenAPI()
        var visited: Set<String> = []
        func check(_ value: Any, _ place: String) throws {
            for member in value as? [Any] ?? [] { try check(member, place) }
            guard let object = value as? OpenAPI.Object else { return }
            if let reference = object["$ref"] as? String, visited.insert(reference).inserted {
                try check(document.resolve(object), reference)
            }
            XCTAssertNotEqual(object["additionalProperties"] as? Bool, false, "\(place): omit additionalProperties")
            XCTAssertNil(object["enum"], "\(place): use x-extensible-enum")
            for (name, member) in object where name != "headers" { try check(member, "\(place)/\(name)") }
        }
        for operation in try document.operations() { try check(document.responses(of: operation), operation.name) }
        XCTAssertTrue(visited.contains("#/components/schemas/Message"))
    }

    func testSchemaCheckRejectsUndocumentedFieldsAndValues() throws {
        let check = SchemaCheck(document: try OpenAPI())
        let problem: OpenAPI.Object = ["name": "luck", "detail": "", "hint": ""]
        let mistakes = try check.mistakes(of: problem, against: ["$ref": "#/components/schemas/StatusProblem"])
        XCTAssertEqual(
            mistakes.map { $0.prefix { $0 != "," } }.sorted(),
            ["body.hint is not documented", "body.name is luck"]
        )
    }

    func testEveryExampleFitsItsSchema() throws {
        let document = try OpenAPI()
        var count = 0
        func check(_ value: Any, _ place: String) throws {
            if let object = value as? OpenAPI.Object {
                let examples = (object["examples"] as? OpenAPI.Object)?.values.map { ($0 as? OpenAPI.Object)?["value"] }
                for example in [object["example"]] + (examples ?? []) {
                    guard let example, let schema = object["schema"] else { continue }
                    count += 1
                    let mistakes = try SchemaCheck(document: document).mistakes(of: example, against: schema, at: place)
                    XCTAssertEqual(mistakes, [])
                }
                for (name, member) in object { try check(member, "\(place)/\(name)") }
            } else if let list = value as? [Any] {
                for (position, member) in list.enumerated() { try check(member, "\(place)/\(position)") }
            }
        }
        try check(document.root, "")
        XCTAssertGreaterThan(count, 15, "examples were not found")
    }

    func testEveryRouteOfMessagesStatusAndQueuesHasAnExampleResponse() throws {
        let document = try OpenAPI()
        let tags: Set = ["messages", "operation", "consumers"]
        for operation in try document.operations() {
            guard !tags.isDisjoint(with: operation.object["tags"] as? [String] ?? []) else { continue }
            let successes = try document.responses(of: operation).filter { $0.key.hasPrefix("2") }
            let contents = successes.values.compactMap { $0["content"] as? OpenAPI.Object }
            let bodies = try contents.flatMap { try $0.values.map(document.resolve) }
            let hasExample = bodies.contains { $0["example"] != nil || $0["examples"] != nil }
            XCTAssertTrue(bodies.isEmpty || hasExample, operation.name)
        }
    }

    func testDocumentedExampleMessageIsAccepted() throws {
        let document = try OpenAPI()
        let operation = try XCTUnwrap(document.operations().first { $0.name == "POST /messages" })
        let content = try document.resolve(document.resolve(operation.object["requestBody"])["content"])
        let example = try XCTUnwrap(document.resolve(content["application/json"])["example"])
        let node = ContractNode()
        let body = Array(try JSONSerialization.data(withJSONObject: example))
        XCTAssertEqual(try node.ask(.post, "/messages", ContractNode.json, body).status, 201)
    }
}
