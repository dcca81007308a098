import APITestSupport
import HTTPTypes
import TandemHTTPServer
import XCTest

/// Where a reader resumes, and how long it waits.
final class NextLinkTests: APITestCase {
    func testNextLinkOfTheLastPageSkipsOtherRecipientsMessages() async throws {
        for recipient in ["bob", "carol", "carol"] { replica.store(to: recipient, "x") }
        let link = try await next("/messages?recipient=bob")
        XCTAssertEqual(link, "/messages?recipient=bob&after=3")
    }

    func testEveryNextLinkIsAccepted() async throws {
        for _ in 1...9 { replica.store("x") }
        for since in ["1ms", "2001-01-01", "2023-11-14T22:13:20.007Z", "2099-01-01"] {
            for rest in ["", "&before=1", "&before=5", "&order=desc", "&order=desc&before=5"] {
                var link = "/messages?limit=2&since=\(since)\(rest)"
                for _ in 1...4 { link = try await next(link) }
            }
        }
        _ = try await next(next("/messages?after=\(Int64.max)&order=desc&consistency=stale"))
    }

    func testFutureSinceAppliesToLaterPagesAndLongPolls() async throws {
        let link = try await next("/messages?since=2099-01-01")
        let poll = try exchange(.get, link + "&wait=5s")
        replica.store("too early")
        XCTAssertNil(poll.response)
        poll.hangUp()
        let reply = try await ask(.get, link)
        XCTAssertEqual(reply.text, #"{"messages":[],"next":"\#(link)","more":false}"#)
    }

    func testRelativeSinceAppliesOnlyToTheFirstPage() throws {
        let poll = try exchange(.get, "/messages?since=1s&wait=5s")
        replica.store("has an old timestamp")
        XCTAssertEqual(poll.response?.status, .ok)
    }

    func testLongPollIsCappedBelowCommonProxyTimeouts() throws {
        let poll = try exchange(.get, "/messages?wait=60s")
        XCTAssertLessThanOrEqual(try XCTUnwrap(poll.limit), .seconds(45))
        poll.expire()
        XCTAssertEqual(poll.response?.status, .ok)
    }

    private func next(_ target: String) async throws -> String {
        let reply = try await ask(.get, target)
        return try XCTUnwrap(reply.object()["next"] as? String, "\(target): \(reply.text)")
    }
}
