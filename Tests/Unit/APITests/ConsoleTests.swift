import APITestSupport
import Foundation
import HTTPTypes
import TandemRaft
import XCTest

@testable import TandemNodeRuntime
@testable import TandemSharedAPI

final class ConsoleTests: APITestCase {
    // openapi.yaml does not list CORS headers for each operation.
    override class var passesOn: Bool { true }

    private func setMembers(_ urls: String...) {
        replica.update { $0.status.members = urls.map { .init(id: "b", url: $0, kind: .voter) } }
    }

    func testEverySourceFileIsServed() async throws {
        let directory = URL(fileURLWithPath: #filePath + "/../../../../Sources/Console/Web").standardized
        let names = try FileManager.default.contentsOfDirectory(atPath: directory.path)
        XCTAssertTrue(names.contains("main.js"))
        for name in names where name != "index.html" && !name.hasPrefix(".") {
            let reply = try await ask(.get, "/console/\(name)")
            let source = try String(contentsOf: directory.appendingPathComponent(name), encoding: .utf8)
            XCTAssertTrue(reply.text == source, "\(name) is not in Sources/Console/files.c")
            XCTAssertEqual(reply.header("Content-Type") == "text/javascript; charset=utf-8", name.hasSuffix(".js"))
        }
        for name in ["index.html", "missing.js", "..%2Ffiles.c", ""] {
            let reply = try await ask(.get, "/console/\(name)")
            XCTAssertEqual(reply.status, 404, name)
        }
    }

    func testOnlyAConsoleServedByAMemberMayCallOtherMembers() async throws {
        configuration.hosts = ["*"]
        setMembers("http://b.example:7000", "http://[::1]:12345")
        for host in ["localhost:12345", "[::1]:12345", "proxy.example", #"localhost:12345/"><b>"#] {
            let reply = try await ask(.get, "/", [.accept: "text/html", .hostField: host])
            let (member, sources) = host.hasSuffix("12345") ? (host, "'self' *:7000 *:12345") : ("", "'self'")
            XCTAssertTrue(reply.text.contains(#"data-access="open" data-member="\#(member)">"#), host)
            let policy = try XCTUnwrap(reply.header("Content-Security-Policy"))
            XCTAssertTrue(policy.hasPrefix("default-src 'none';") && policy.contains("connect-src \(sources);"), policy)
            XCTAssertFalse(policy.contains("unsafe"))
        }
    }

    func testOnlyCurrentMembersAreAllowedOrigins() async throws {
        func check(_ origin: String, isAllowed: Bool) async throws {
            for method in [HTTPRequest.Method.get, .options] {
                let reply = try await ask(method, "/status", [.origin: origin, .accessControlRequestMethod: "GET"])
                XCTAssertEqual(reply.header("Access-Control-Allow-Origin"), isAllowed ? origin : nil)
                XCTAssertEqual(reply.header("Access-Control-Allow-Headers") != nil, isAllowed && method == .options)
            }
        }
        setMembers("http://B.example:443", "http://127.0.0.1:7000")
        for origin in ["https://b.example", "http://127.0.0.1:7000", "http://localhost:7000"] {
            try await check(origin, isAllowed: true)
        }
        for origin in [
            "http://b.example", "https://b.example.org", "http://localhost:7001", "x://b.example:443", "null",
        ] {
            try await check(origin, isAllowed: false)
        }
        setMembers()
        try await check("https://b.example", isAllowed: false)
    }
}
