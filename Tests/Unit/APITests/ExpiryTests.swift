import APITestSupport
import HTTPTypes
import TandemBroker
import TandemHTTPServer
import TandemMessageQueries
import TandemRaft
import XCTest

@testable import TandemNodeRuntime
@testable import TandemSharedAPI

/// `expires` in `POST /messages`.
final class ExpiryTests: APITestCase {
    private func draft(_ expires: String) -> String {
        #"{"sender":"alice","recipient":"bob","content":"hello","expires":\#(expires)}"#
    }

    private func sent() throws -> Draft {
        let payload = try XCTUnwrap(replica.read(\.proposals.last?.payloads.first))
        switch try Command(payload: payload) {
        case .message(let draft, _): return draft
        }
    }

    func testExpiresAcceptsDurationsAndTimes() async throws {
        let cases: [(String, Expiry?)] = [
            (#""10m""#, .after(.seconds(600))), (#""7d""#, .after(.seconds(604_800))), ("null", nil),
            (#""9999-01-01T00:00:00Z""#, .at(Timestamp(millisecondsSinceEpoch: 253_370_764_800_000))),
            (#""9999-01-01T01:00+01:00""#, .at(Timestamp(millisecondsSinceEpoch: 253_370_764_800_000))),
        ]
        for (text, expiry) in cases {
            let reply = try await ask(.post, "/messages", Self.json, draft(text))
            XCTAssertEqual(reply.status, 201, reply.text)
            XCTAssertEqual(try sent().expires, expiry)
            XCTAssertEqual(try reply.object()["expires"] != nil, expiry != nil)
        }
        let text = try await ask(
            .post,
            "/messages?sender=a&recipient=b&expires=2h",
            [.contentType: "text/plain"],
            "hello"
        )
        XCTAssertEqual(text.status, 201, text.text)
        XCTAssertEqual(try sent().expires, .after(.seconds(7200)))
    }

    func testInvalidExpiresIsRejected() async throws {
        for text in [
            #""10""#, #""0s""#, #""soon""#, #""""#, "600", #""2020-01-01T00:00:00Z""#,
            #""9999-12-31T23:59:59-05:00""#, #""2090-01-01T00:00:00+99:99""#,
        ] {
            let reply = try await ask(.post, "/messages", Self.json, draft(text))
            try assertProblem(reply, 422, "invalid-field", outcome: "not-accepted")
            XCTAssertEqual(try reply.object()["field"] as? String, "expires", text)
        }
        try assertProblem(
            try await ask(.post, "/messages?expires=10m", Self.json, Self.draft),
            422,
            "conflicting-parameters",
            outcome: "not-accepted"
        )
        XCTAssertEqual(replica.read(\.proposals), [])
    }

    /// A client that missed the first response must not be told that nothing was stored.
    func testIdempotentRetryGetsTheOriginalResponseAfterTheMessageExpires() async throws {
        let moment = Timestamp(millisecondsSinceEpoch: Clocks.wallMilliseconds() + 300)
        let headers = Self.json + [.idempotencyKey: "k"]
        let first = try await ask(.post, "/messages", headers, draft("\"\(moment)\""))
        XCTAssertEqual(first.status, 201, first.text)
        while Clocks.wallMilliseconds() <= moment.millisecondsSinceEpoch { usleep(1000) }
        let again = try await ask(.post, "/messages", headers, draft("\"\(moment)\""))
        XCTAssertEqual(again.status, 201, again.text)
        XCTAssertEqual(again.body, first.body)
        for headers in [Self.json, Self.json + [.idempotencyKey: "new"]] {
            let late = try await ask(.post, "/messages", headers, draft("\"\(moment)\""))
            try assertProblem(late, 422, "invalid-field", outcome: "not-accepted")
        }
        XCTAssertEqual(replica.read(\.messages).count, 1)
    }

    func testExpiredMessageReturns410() async throws {
        replica.store("one")
        replica.update { $0.readFailure = .expired(sender: "alice", recipient: "bob") }
        try assertProblem(try await ask(.get, "/messages/1"), 410, "no-longer-kept")
    }

    /// A cache must revalidate before each use, so that it never serves an expired message.
    func testExpiringMessageRequiresCacheRevalidation() async throws {
        let expires = Timestamp(millisecondsSinceEpoch: Clocks.wallMilliseconds() + 60_000)
        let stamp = FakeReplica.stamp(of: 1)
        replica.update { state in
            state.messages = [
                Message(id: 1, sender: "a", recipient: "b", content: "c", hlc: stamp, expires: expires)
            ]
            state.status.appliedIndex = 1
        }
        let reply = try await ask(.get, "/messages/1")
        XCTAssertEqual(try reply.object()["expires"] as? String, expires.description)
        XCTAssertEqual(reply.header("Cache-Control"), "private, no-cache")
    }
}
