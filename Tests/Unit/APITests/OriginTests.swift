import APITestSupport
import HTTPTypes
import TandemNodeRuntime
import XCTest

@testable import TandemSharedAPI

/// CORS: what pages from other origins may read and send.
final class OriginTests: APITestCase {
    // openapi.yaml does not list CORS headers for each operation.
    override class var passesOn: Bool { true }

    private static let page = "https://app.example"
    private static let origin: HTTPField.Name = {
        guard let name = HTTPField.Name("Origin") else { preconditionFailure("not a field name") }
        return name
    }()

    func testAllowedOriginCanReadResponsesAndProblems() async throws {
        configuration.corsOrigins = [Self.page]
        for target in ["/messages", "/messages?limit=0", "/nothing"] {
            let reply = try await ask(.get, target, [Self.origin: Self.page])
            XCTAssertEqual(reply.header("Access-Control-Allow-Origin"), Self.page, target)
            XCTAssertTrue(try XCTUnwrap(reply.header("Access-Control-Expose-Headers")).contains("Location"))
            XCTAssertTrue(try XCTUnwrap(reply.header("Vary")).contains("Origin"))
            let other = try await ask(.get, target, [Self.origin: "https://evil.example"])
            XCTAssertNil(other.header("Access-Control-Allow-Origin"))
        }
    }

    func testPreflightFromAllowedOriginSucceeds() async throws {
        configuration.corsOrigins = [Self.page]
        let question: HTTPFields = [Self.origin: Self.page, .accessControlRequestMethod: "POST"]
        let reply = try await ask(.options, "/messages", question)
        XCTAssertEqual(reply.status, 204)
        XCTAssertEqual(reply.header("Access-Control-Allow-Origin"), Self.page)
        XCTAssertTrue(try XCTUnwrap(reply.header("Access-Control-Allow-Methods")).contains("POST"))
        XCTAssertTrue(try XCTUnwrap(reply.header("Access-Control-Allow-Headers")).contains("Idempotency-Key"))
    }

    func testPreflightOfAHealthCheckSucceedsDuringAnOutage() async throws {
        configuration.corsOrigins = [Self.page]
        replica.update { $0.status.leader = nil }
        for path in ["/health", "/readyz"] {
            let reply = try await ask(.options, path, [Self.origin: Self.page, .accessControlRequestMethod: "GET"])
            XCTAssertEqual(reply.status, 204, path)
            XCTAssertNotNil(reply.header("Access-Control-Allow-Methods"), path)
        }
    }

    func testPreflightAllowsTheRequestedHeaders() async throws {
        configuration.corsOrigins = [Self.page]
        let names = "cache-control,x-requested-with"
        let question: HTTPFields = [.accessControlRequestMethod: "GET", .accessControlRequestHeaders: names]
        let reply = try await ask(.options, "/messages", question + [Self.origin: Self.page])
        XCTAssertTrue(try XCTUnwrap(reply.header("Access-Control-Allow-Headers")).contains(names))
        let foreign = try await ask(.options, "/messages", question + [Self.origin: "https://other.example"])
        XCTAssertNil(foreign.header("Access-Control-Allow-Origin"))
    }

    func testOnlyAllowedOriginsCanPostFormsAndRawContent() async throws {
        configuration.corsOrigins = [Self.page]
        let form = "sender=a&recipient=b&content=c"
        let types = [nil, "nonsense", MediaType.form, MediaType.multipart, MediaType.text, MediaType.json]
        for target in ["/messages?sender=a&recipient=b", "/messages"] {
            for type in target == "/messages" ? [MediaType.form, MediaType.multipart] : types {
                var headers: HTTPFields = [Self.origin: "http://localhost:8080", .hostField: "127.0.0.1:1"]
                headers[.contentType] = type
                let reply = try await ask(.post, target, headers, form)
                try assertProblem(reply, 403, "foreign-page", outcome: "not-accepted")
                XCTAssertTrue(reply.text.contains("127.0.0.1:1") && reply.text.contains("--cors-origin"), reply.text)
            }
        }
        XCTAssertEqual(replica.read(\.proposals), [])
        let allowed = try await ask(.post, "/messages", [Self.origin: Self.page, .contentType: MediaType.form], form)
        XCTAssertEqual(allowed.status, 201)
    }

    func testRefusalOfAHiddenOriginNamesTheReferrerPolicy() async throws {
        configuration.corsOrigins = [Self.page]
        let headers: HTTPFields = [Self.origin: "null", .contentType: MediaType.form]
        let reply = try await ask(.post, "/messages", headers, "sender=a&recipient=b&content=c")
        try assertProblem(reply, 403, "foreign-page", outcome: "not-accepted")
        XCTAssertTrue(reply.text.contains("referrer policy") && !reply.text.contains("--cors-origin"), reply.text)
    }

    func testNoOriginIsAllowedByDefault() async throws {
        let question: HTTPFields = [Self.origin: Self.page, .accessControlRequestMethod: "POST"]
        let plain: HTTPFields = [Self.origin: Self.page]
        for (method, headers) in [(HTTPRequest.Method.get, plain), (.options, question)] {
            let reply = try await ask(method, "/messages", headers)
            XCTAssertFalse(reply.headers.contains { $0.name.rawName.hasPrefix("Access-Control") })
        }
    }

    func testWildcardAllowsEveryOrigin() async throws {
        configuration.corsOrigins = ["*"]
        let reply = try await ask(.get, "/messages", [Self.origin: Self.page])
        XCTAssertEqual(reply.header("Access-Control-Allow-Origin"), "*")
    }
}
