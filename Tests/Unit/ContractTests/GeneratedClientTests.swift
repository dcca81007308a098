import Foundation
import OpenAPITestSupport
import TandemConsumers
import XCTest

/// Properties of openapi.yaml that client generators depend on. Order matters, so the tests read the text.
final class GeneratedClientTests: XCTestCase {
    private func text(from start: String, to end: String) throws -> String {
        let file = URL(fileURLWithPath: #filePath).appendingPathComponent("../../../../openapi.yaml").standardized
        let parts = try String(contentsOf: file, encoding: .utf8).components(separatedBy: start)
        return try XCTUnwrap(parts.dropFirst().first).components(separatedBy: end)[0]
    }

    /// Generators decode only the first media type.
    func testListResponsesDeclareJSONFirst() throws {
        let operation = try text(from: "operationId: receiveMessages\n", to: "'307'")
        XCTAssertTrue(operation.contains("content:\n            application/json:"))
    }

    /// Generators make an untyped dictionary of an object without properties.
    func testThePatchOfAConsumerDeclaresEverySetting() throws {
        let properties = try OpenAPI().object(at: "components/schemas/ConsumerPatch/properties")
        XCTAssertEqual(properties.keys.sorted(), ConsumerSettings.table.map(\.name).sorted())
    }

    func testOnlyTheRPCsBetweenNodesAreHiddenFromGenerators() throws {
        for operation in try OpenAPI().operations() {
            let isRPC = operation.object["tags"] as? [String] == ["internal"]
            XCTAssertEqual(operation.object["x-internal"] as? Bool == true, isRPC, operation.name)
        }
    }

    /// Generated clients send every default, which conflicts with `since` and `follow`.
    func testParametersHaveNoSchemaDefaults() throws {
        XCTAssertFalse(try text(from: "\n  parameters:\n", to: "\n  schemas:\n").contains("default:"))
    }
}
