import Foundation
import XCTest

/// The endpoints for operators and their tools.
class OperationTests: AcceptanceTestCase {
    func testProbesRespondInPlainText() async throws {
        for path in ["/livez", "/readyz"] {
            let reply = try await node.get(path)
            XCTAssertEqual(reply.status, 200)
            XCTAssertTrue(reply.text.hasPrefix("ok"), reply.text)
        }
    }

    func testMonitorsMayAddACacheBuster() async throws {
        for path in ["/status", "/health", "/livez", "/readyz"] {
            let reply = try await node.get(path + "?_=1&1700000000")
            XCTAssertEqual(reply.status, 200, reply.text)
            XCTAssertFalse(reply.text.contains("ignored"), reply.text)
        }
        for path in ["/livez", "/readyz"] {
            let verbose = try await node.get(path + "?verbose&exlude=leader")
            XCTAssertTrue(verbose.text.hasSuffix(" ok\nignored the unknown parameter exlude\n"), verbose.text)
            let refused = try await node.get(path + "?_=1&exclude=luck")
            XCTAssertEqual(refused.status, 400, refused.text)
        }
    }

    func testVersionReturnsNameAndVersion() async throws {
        let version = try await node.get("/version").object()
        XCTAssertEqual(version["name"] as? String, "tandem")
        XCTAssertFalse((version["version"] as? String ?? "").isEmpty)
    }

    func testOpenAPIDocumentIsServed() async throws {
        let reply = try await node.get("/openapi.yaml")
        XCTAssertEqual(reply.status, 200)
        XCTAssertTrue(reply.text.contains("openapi: 3.1"), String(reply.text.prefix(200)))
    }

    func testProblemTypeLinksToItsDocumentation() async throws {
        for reply in [
            try await node.get("/nothing"), try await node.post(json: "{"), try await node.get("/messages/9999999"),
        ] {
            let type = try XCTUnwrap(try reply.object()["type"] as? String)
            let page = try await node.get(type)
            XCTAssertEqual(page.status, 200, type)
            XCTAssertGreaterThan(page.text.count, 100, page.text)
        }
    }
}
