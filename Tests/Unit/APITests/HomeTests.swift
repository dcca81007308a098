import APITestSupport
import HTTPTypes
import TandemAPI
import TandemHTTPServer
import TandemRaft
import XCTest

@testable import TandemNodeRuntime

/// `GET /`.
class HomeTests: APITestCase {
    private static let browser = "text/html,application/xhtml+xml,application/xml;q=0.9,image/webp,*/*;q=0.8"

    func testBrowserGetsConsolePage() async throws {
        let reply = try await ask(.get, "/", [.accept: Self.browser])
        XCTAssertEqual(reply.status, 200)
        XCTAssertEqual(reply.header("Content-Type"), "text/html; charset=utf-8")
        XCTAssertEqual(reply.header("Vary"), "Accept")
        XCTAssertTrue(reply.text.contains(#"<script type="module" src="console/main.js">"#), reply.text)
    }

    func testNonBrowserClientGetsPlainText() async throws {
        replica.update { ($0.status.leader, $0.status.problems) = (nil, [.init(name: .diskFull, detail: "")]) }
        for headers: HTTPFields in [[:], [.accept: "*/*"], [.accept: "application/json"], [.accept: "text/html;q=0"]] {
            let reply = try await ask(.get, "/", headers)
            XCTAssertEqual(reply.header("Content-Type"), "text/plain; charset=utf-8")
            XCTAssertTrue(reply.text.contains("is not ready: no primary is known. Problems: disk-full.\n"), reply.text)
            XCTAssertTrue(reply.text.contains("\n/status: "), reply.text)
        }
    }
}

/// Runs the same tests over a socket.
final class LiveHomeTests: HomeTests {
    override class var isLive: Bool { true }

    // SwiftPM finds a subclass only if it declares a test.
    override func testBrowserGetsConsolePage() async throws {
        try await super.testBrowserGetsConsolePage()
    }
}
