import HTTPTypes
import Logging
import Synchronization
import XCTest

final class RequestLogTests: APITestCase {
    private func lines(at level: Logger.Level) async throws -> [Logger.Metadata] {
        let lines = LogLines()
        logger = lines.logger(level: level)
        _ = try await ask(.get, "/messages/7")
        return lines.all.withLock { $0 }
    }

    func testEachRequestIsLoggedAtDebugLevel() async throws {
        let lines = try await lines(at: .debug)
        let line = try XCTUnwrap(lines.first)
        XCTAssertEqual(line["method"], "GET")
        XCTAssertEqual(line["path"], "/messages/7")
        XCTAssertEqual(line["status"], "404")
        XCTAssertNotNil(line["milliseconds"])
    }

    func testTokensAreNotLogged() async throws {
        let lines = LogLines()
        logger = lines.logger(level: .debug)
        for target in [
            "/messages?access_token=secret", "/status?access_token=secret", "/messages/1&access_token=secret",
        ] {
            _ = try await ask(.get, target, [.authorization: "Bearer secret"])
        }
        XCTAssertEqual(lines.all.withLock { $0.count }, 3)
        XCTAssertFalse(lines.all.withLock { "\($0)" }.contains("secret"))
    }

    func testRefusalIsLoggedWithItsCauseButNoContent() async throws {
        let lines = LogLines()
        logger = lines.logger(level: .debug)
        for body in [#"[{"sender":"a","content":"secret"}]"#, #"{"secret":1}"#, "{secret}"] {
            _ = try await ask(.post, "/messages", Self.json, body)
        }
        let all = lines.all.withLock { $0 }
        XCTAssertEqual(all.map { $0["field"]?.description }, ["recipient", "(unknown)", nil])
        XCTAssertEqual(all.first?["problem"], "/problems/invalid-field")
        XCTAssertEqual(all.first?["position"], "1")
        XCTAssertFalse("\(all)".contains("secret"))
    }

    func testUnknownFieldOfARecurringMessageIsNotLogged() throws {
        let lines = LogLines()
        logger = lines.logger(level: .debug)
        let body = #"{"cron":"30 2 * * *","message":{"secret":1}}"#
        for method in [HTTPRequest.Method.put, .patch] {
            let text = try exchange(method, "/recurring/x", Self.json, bytes: Array(body.utf8)).text
            XCTAssertTrue(text.contains("secret"), text)
        }
        let changes = #"{"changes":[{"method":"PUT","path":"/recurring/x","body":\#(body)}]}"#
        for path in ["/changes", "/preview"] {
            let text = try exchange(.post, path, Self.json, bytes: Array(changes.utf8)).text
            XCTAssertTrue(text.contains("secret"), text)
        }
        let all = lines.all.withLock { $0 }
        XCTAssertEqual(all.map { $0["field"]?.description }, Array(repeating: "(unknown)", count: 4))
        XCTAssertFalse("\(all)".contains("secret"))
    }

    func testRequestsAreNotLoggedAtInfoLevel() async throws {
        let lines = try await lines(at: .info)
        XCTAssertTrue(lines.isEmpty, "\(lines)")
    }

    func testATokenInAMistypedURLIsRedacted() throws {
        let lines = LogLines()
        logger = lines.logger(level: .debug)
        for start in ["/messages/", "/messages&access_token=", "/messages?", "/messages?after=1?access_token="] {
            let text = try exchange(.get, start + "eyJhbGciOiJ9.e30.SIGNATURE", [:]).text
            XCTAssertTrue(text.contains("redacted") && !text.contains("SIGNATURE"), text)
        }
        let log = lines.all.withLock { "\($0)" }
        XCTAssertTrue(log.contains("/messages/[redacted]") && !log.contains("SIGNATURE"), log)
    }
}
