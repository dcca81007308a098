import APITestSupport
import HTTPTypes
import TandemBroker
import TandemHTTPServer
import TandemNodeRuntime
import TandemRaft
import TandemReplica
import TandemSecurity
import XCTest

@testable import TandemSharedAPI

final class SubjectLimitTests: SecuredTestCase {
    func testRateLimitAllowsATenSecondBurstAndRefills() throws {
        var limiter = RateLimiter()
        func retryAfter(_ cost: Int, at seconds: Double) -> String? {
            do { try limiter.charge(cost, to: "bob", rate: 2, now: .seconds(seconds)) } catch {
                return error.headers[.retryAfter]
            }
            return nil
        }
        for _ in 1...20 { XCTAssertNil(retryAfter(1, at: 0)) }
        XCTAssertEqual(retryAfter(1, at: 0), "1")
        XCTAssertEqual(retryAfter(100, at: 3), "7")
        XCTAssertNil(retryAfter(100, at: 10))
        XCTAssertEqual(retryAfter(1, at: 10), "41")
        for second in 0..<3000 { try limiter.charge(1, to: "\(second)", rate: 1, now: .seconds(second)) }
        XCTAssertLessThanOrEqual(limiter.fullAt.count, 1024)
    }

    func testRateLimitIsChargedOnTheNodeThatTheClientCalls() async throws {
        configuration.subjectLimits.rate = 1
        let alice = try user("alice")
        XCTAssertEqual(try post("/messages", alice, batch(100)).outcome, "201")
        let reply = try await send("", alice + [.forwardedBy: "b"])
        XCTAssertEqual(reply.status, 429)
        XCTAssertEqual(reply.header("RateLimit"), "\"rate\";r=0;t=\(reply.header("Retry-After") ?? "")")
        XCTAssertEqual(try get("/messages/1", user("bob")).outcome, "200")
        transport = .peer
        XCTAssertEqual(try post("/messages", alice + [.forwardedBy: "b"]).outcome, "201")
        try assertMetric(#"rate_limited_total{limit="rate"} 1"#)
    }

    func testBuiltInTokenIsRateLimitedOnlyIfItHasARateClaim() throws {
        configuration.subjectLimits.rate = 1
        for _ in 1...2 { XCTAssertEqual(try post("/messages", staff(.admin), batch(100)).outcome, "201") }
        let limited = try user("alice") { ($0.issuer, $0.rate) = ("tandem", 1) }
        XCTAssertEqual(
            try post("/messages", limited, String(repeating: "x", count: 800 << 10)).outcome,
            "malformed-json"
        )
        XCTAssertEqual(try post("/messages", limited).outcome, "rate-limited")
    }

    func testStreamSlotIsFreedOnCompletionDisconnectOrTimeout() throws {
        configuration.subjectLimits.streams = 1
        let (bob, target) = (try user("bob"), "/messages?recipient=bob&after=latest")
        let ends: [(String, (FakeExchange) -> Void)] = [
            ("&follow=true", { $0.stream?.end() }), ("&wait=9s", { $0.hangUp() }), ("&wait=9s", { $0.expire() }),
            ("&wait=9s", { _ in self.replica.store("hello") }),
        ]
        for (form, end) in ends {
            let read = try get(target + form, bob)
            XCTAssertEqual(try get(target + "&wait=1s", bob + [.forwardedBy: "b"]).outcome, "rate-limited")
            XCTAssertEqual(try get(target, bob).outcome, "200")
            end(read)
            XCTAssertEqual(router.authorizer?.openReads.count, 0)
            XCTAssertEqual(replica.read(\.subscribers.count), 0)
        }
        try assertMetric(#"rate_limited_total{limit="streams"} 4"#)
        let polls = try (1...2).map { _ in try get(target + "&wait=9s", staff(.admin)) }
        XCTAssertEqual(polls.map(\.outcome), ["waiting", "waiting"])
        for poll in polls { poll.hangUp() }
    }

    func testARejectedCompressedBodyIsChargedByItsInflatedSize() throws {
        configuration.subjectLimits.rate = 1
        let filler = Array(repeatElement(Gzip.filler, count: 100).joined())
        for (problem, body) in [
            ("malformed-json", filler), ("bad-request", filler + [1, 2]),
            ("body-too-large", Array(repeatElement(filler, count: 10).joined())),
            ("rate-limited", filler),
        ] {
            let headers = try user(problem) + Self.json + [.contentEncoding: "gzip"]
            if problem == "rate-limited" { for _ in 1...8 { _ = try get("/messages/1", headers) } }
            XCTAssertEqual(try exchange(.post, "/messages", headers, bytes: body).outcome, problem)
            let wait = try get("/messages/1", headers).response?.headers[.retryAfter].flatMap { Int($0) }
            XCTAssertGreaterThan(wait ?? 0, 60, problem)
        }
    }

    func testWitnessCancelsItsRequestToThePrimaryWhenTheClientsStreamEnds() throws {
        replica.update { ($0.status.kind, $0.primaries) = (.witness, [.b, .b]) }
        sender.hang()
        let read = try get("/messages?recipient=bob&follow=true&lastEventId=1", user("bob"))
        XCTAssertEqual(sender.cancelled, 0)
        read.stream?.end()
        XCTAssertEqual(sender.cancelled, 1)
        sender.hang()
        try get("/messages?recipient=bob&follow=true", user("bob")).hangUp()
        XCTAssertEqual(sender.cancelled, 2, "a new stream has no response before its first chunk")
    }
}
