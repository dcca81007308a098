import APITestSupport
import HTTPTypes
import TandemBroker
import TandemHTTPServer
import TandemMessageQueries
import TandemRaft
import TandemReplica
import XCTest

@testable import TandemNodeRuntime

/// `GET /messages` and `GET /messages/{id}`.
class ReceiveTests: APITestCase {
    func testListIsOrderedAndLinksToNextPage() async throws {
        for content in ["one", "two", "three"] { replica.store(content) }
        let first = try await ask(.get, "/messages?limit=2")
        XCTAssertEqual(first.status, 200)
        XCTAssertEqual(try ids(first), [1, 2])
        XCTAssertEqual(try first.object()["more"] as? Bool, true)
        XCTAssertEqual(try first.object()["next"] as? String, "/messages?after=2&limit=2")
        XCTAssertEqual(first.header("Link"), #"</messages?after=2&limit=2>; rel="next""#)
        XCTAssertEqual(first.header("Consistency"), "linearizable")
        XCTAssertEqual(first.header("Cache-Control"), "no-store")

        let second = try await ask(.get, try XCTUnwrap(first.object()["next"] as? String))
        XCTAssertEqual(try ids(second), [3])
        XCTAssertEqual(try second.object()["more"] as? Bool, false)

        let next = try XCTUnwrap(second.object()["next"] as? String)
        XCTAssertEqual(next, "/messages?after=3&limit=2")
        let none = try await ask(.get, next)
        XCTAssertEqual(try ids(none), [])
        replica.store("four")
        let one = try await ask(.get, next)
        XCTAssertEqual(try ids(one), [4])
    }

    func testEmptyListHasTheSameFieldsAsANonEmptyOne() async throws {
        replica.update { $0.status.appliedIndex = 7 }
        let reply = try await ask(.get, "/messages?recipient=nobody&after=7")
        XCTAssertEqual(
            reply.text,
            #"{"messages":[],"next":"/messages?recipient=nobody&after=7","more":false}"#
        )
    }

    func testQueryFiltersAndLimitsArePassedToTheReader() async throws {
        for _ in 1...5 { replica.store("x") }
        _ = try await ask(.get, "/messages?recipient=b+b&sender=%C3%A4&after=5&limit=1000")
        _ = try await ask(.get, "/messages")
        var resumed = MessageQuery(MessageFilter(recipient: "b b", sender: "ä"), after: 5, through: 5, limit: 1000)
        resumed.endsBeforeGap = true
        var plain = MessageQuery(after: 0, through: 5, limit: 100)
        (resumed.allowsEncoded, plain.allowsEncoded) = (true, true)
        (resumed.readsEverything, plain.readsEverything) = (true, true)
        (resumed.excess, plain.excess) = (.reportedAsGap, .hidden)
        (resumed.latestThrough, plain.latestThrough) = (.max, .max)
        XCTAssertEqual(replica.read(\.pageReadings), [resumed, plain])
    }

    func testNextLinkIsPercentEncoded() async throws {
        replica.store(from: "é", to: "b&b=<x>; \"q\"/?#%+", "x")
        let reply = try await ask(
            .get,
            "/messages?recipient=b%26b%3D%3Cx%3E%3B+%22q%22%2F%3F%23%25%2B&sender=%C3%A9&consistency=linearizable"
        )
        let next = try XCTUnwrap(reply.object()["next"] as? String)
        XCTAssertEqual(
            next,
            "/messages?recipient=b%26b%3D%3Cx%3E%3B%20%22q%22%2F%3F%23%25%2B&sender=%C3%A9&after=1"
                + "&consistency=linearizable"
        )
        XCTAssertEqual(try ids(reply), [1])
        let again = try await ask(.get, next.replacing("after=1", with: "after=0"))
        XCTAssertEqual(try ids(again), [1])
    }

    func testNextLinkOfAPartialPageStartsAfterTheScannedRange() async throws {
        replica.update { state in
            state.status.appliedIndex = 100_000
            state.page = QueryResult(messages: [], more: true, scannedThrough: 100_000)
        }
        let reply = try await ask(.get, "/messages?recipient=rare&after=17")
        XCTAssertEqual(try reply.object()["next"] as? String, "/messages?recipient=rare&after=100000")
    }

    func testNextLinkNeverMovesBackwards() async throws {
        replica.update { $0.page = QueryResult(messages: [], more: false, scannedThrough: 3) }
        let reply = try await ask(.get, "/messages?after=17&consistency=stale")
        XCTAssertEqual(try reply.object()["next"] as? String, "/messages?after=17&consistency=stale")
    }

    /// A client whose last message was lost would wait for greater ids, and miss all new messages until then.
    func testAfterUnassignedIDReturns410() async throws {
        for content in ["one", "two"] { replica.store(content) }
        let last = try await ask(.get, "/messages?after=2")
        XCTAssertEqual(last.status, 200)
        let lost = try await ask(.get, "/messages?after=3")
        XCTAssertEqual(lost.status, 410)
        XCTAssertEqual(try lost.object()["firstId"] as? Int, 1)
        XCTAssertTrue(lost.text.contains("Resume with after=0"), lost.text)
        replica.update { ($0.status.epoch, $0.status.fork) = (1, 1) }
        let promoted = try await ask(.get, "/messages?after=3")
        XCTAssertTrue(promoted.text.contains("Resume with after=1"), promoted.text)
    }

    /// Many programs end a line at these characters, in the middle of a message.
    func testUnicodeLineSeparatorsAreEscaped() async throws {
        let content = "a\u{2028}b\u{2029}c\u{85}d \u{2027}\u{A0}é"
        replica.store(content)
        let reply = try await ask(.get, "/messages/1")
        XCTAssertEqual(try reply.object()["content"] as? String, content)
        XCTAssertTrue(reply.text.contains(#"a\u2028b\u2029c\u0085d"#), reply.text)
    }

    // MARK: Descending order and after=latest

    func testDescendingOrderPagesFromNewest() async throws {
        for number in 1...5 { replica.store(to: number == 3 ? "carol" : "bob", "\(number)") }
        let first = try await ask(.get, "/messages?order=desc&limit=2&recipient=bob&after=1&min_id=5")
        XCTAssertEqual(try ids(first), [5, 4])
        XCTAssertEqual(try first.object()["more"] as? Bool, true)
        let next = try XCTUnwrap(first.object()["next"] as? String)
        XCTAssertEqual(next, "/messages?recipient=bob&after=1&before=4&order=desc&limit=2&min_id=5")
        let second = try await ask(.get, next)
        XCTAssertEqual(try ids(second), [2])
        XCTAssertEqual(try second.object()["more"] as? Bool, false)
        let third = try await ask(.get, try XCTUnwrap(second.object()["next"] as? String))
        XCTAssertEqual(try ids(third), [])
    }

    func testAfterAndBeforeSelectRangeInEitherOrder() async throws {
        for number in 1...6 { replica.store("\(number)") }
        for (order, expected) in [("asc", [3, 4]), ("desc", [4, 3])] {
            let reply = try await ask(.get, "/messages?after=2&before=5&order=\(order)")
            XCTAssertEqual(try ids(reply), expected)
            XCTAssertEqual(try reply.object()["more"] as? Bool, false)
            let next = try await ask(.get, try XCTUnwrap(reply.object()["next"] as? String))
            XCTAssertEqual(try ids(next), [])
        }
    }

    func testAfterLatestReturnsOnlyLaterMessages() async throws {
        replica.store("before")
        let reply = try await ask(.get, "/messages?recipient=bob&after=latest&limit=5&consistency=linearizable")
        XCTAssertEqual(try ids(reply), [])
        XCTAssertEqual(try reply.object()["more"] as? Bool, false)
        let next = try XCTUnwrap(reply.object()["next"] as? String)
        XCTAssertEqual(next, "/messages?recipient=bob&after=1&limit=5&consistency=linearizable")
        replica.store("after")
        let later = try await ask(.get, next)
        XCTAssertEqual(try ids(later), [2])
    }

    func testConflictingParametersAreRejected() async throws {
        for (query, parameter) in [
            ("after=latest&order=desc", "order"), ("after=latest&before=7", "before"), ("after=7&before=7", "before"),
            ("after=7&before=3&order=desc", "before"), ("wait=1s&order=desc", "wait"), ("wait=1s&before=7", "wait"),
            ("wait=1s&since=10m&order=desc", "wait"),
        ] {
            let reply = try await ask(.get, "/messages?\(query)")
            try assertProblem(reply, 422, "conflicting-parameters")
            XCTAssertEqual(try reply.object()["parameter"] as? String, parameter)
        }
        for query in ["after=newest", "order=up", "before=0", "before=latest"] {
            try assertProblem(try await ask(.get, "/messages?\(query)"), 400, "invalid-parameter")
        }
    }

    func testBackupServesStaleReadLocallyAndReportsItsAge() async throws {
        replica.store("one")
        replica.follow(.b)
        replica.update { $0.status.sinceLeaderContactMilliseconds = 12 }
        let reply = try await ask(.get, "/messages?consistency=stale")
        XCTAssertEqual(try ids(reply), [1])
        XCTAssertEqual(reply.header("Consistency"), "stale; applied=1; age=12")
        XCTAssertEqual(sender.sent.count, 0)
        XCTAssertEqual(try reply.object()["next"] as? String, "/messages?after=1&consistency=stale")
    }

    func testStaleReadOmitsItsAgeIfNoPrimaryWasEverSeen() async throws {
        replica.update { $0.status.sinceLeaderContactMilliseconds = nil }
        let reply = try await ask(.get, "/messages?consistency=stale")
        XCTAssertEqual(reply.header("Consistency"), "stale; applied=0")
    }

    func testReadWithMinIDReturns503IfThatIDIsNotAppliedInTime() async throws {
        replica.store("one")
        for consistency in ["stale", "linearizable"] {
            let there = try await ask(.get, "/messages?consistency=\(consistency)&min_id=1")
            XCTAssertEqual(try ids(there), [1])
            let notThere = try await ask(.get, "/messages?consistency=\(consistency)&min_id=2")
            try assertProblem(notThere, 503, "not-caught-up")
        }
    }

    func testReadRejectedByClusterReturns503() async throws {
        let cases: [(NotAccepted, String)] = [
            (.noPrimary, "no-primary"), (.noQuorum, "no-quorum"), (.overloaded, "overloaded"), (.forming, "forming"),
            (.stopping, "stopping"), (.removed, "not-a-member"),
        ]
        for target in ["/messages", "/messages/7"] {
            for (reason, name) in cases {
                replica.update { $0.readOutcomes = [.notAccepted(reason)] }
                try assertProblem(try await ask(.get, target), 503, name)
            }
        }
    }

    func testLocalReadFailuresReturnTheMatchingProblemTypes() async throws {
        replica.store("one")
        for target in ["/messages", "/messages?consistency=stale", "/messages/1"] {
            replica.update { $0.readFailure = .overloaded }
            try assertProblem(try await ask(.get, target), 503, "overloaded")
            replica.update { $0.readFailure = .storage("segment 7 is damaged") }
            let reply = try await ask(.get, target)
            try assertProblem(reply, 500, "storage-failure")
            XCTAssertFalse(reply.text.contains("segment"), "what the disk says is for the log")
        }
    }

    // MARK: One message

    /// A forced promotion can reuse ids, so a cache must revalidate each time.
    func testMessageByIDIsReturnedWithNoCache() async throws {
        replica.store("hello")
        let reply = try await ask(.get, "/messages/1")
        XCTAssertEqual(reply.status, 200)
        XCTAssertEqual(reply.header("Cache-Control"), "private, no-cache")
        XCTAssertEqual(reply.header("Consistency"), "linearizable")
        XCTAssertEqual(try reply.object()["content"] as? String, "hello")
    }

    /// The node may have missed the message's deletion.
    func testOnlyAStaleLookupReturnsTheCopyOfANodeWithoutAPrimary() async throws {
        replica.store("hello")
        for target in ["/messages/1", "/messages/1?consistency=linearizable"] {
            replica.update { $0.readOutcomes = [.notAccepted(.noPrimary)] }
            try assertProblem(try await ask(.get, target), 503, "no-primary")
        }
        replica.update { $0.readOutcomes = [.notAccepted(.noPrimary)] }
        let reply = try await ask(.get, "/messages/1?consistency=stale")
        XCTAssertEqual(reply.status, 200)
        XCTAssertEqual(reply.header("Consistency")?.prefix(5), "stale")
    }

    func testMissingMessageReturns404() async throws {
        replica.store("hello")
        for target in ["/messages/2", "/messages/0", "/messages/18446744073709551615", "/messages/2?consistency=stale"]
        {
            let reply = try await ask(.get, target)
            try assertProblem(reply, 404, "no-such-message")
            XCTAssertEqual(
                reply.header("Consistency"),
                target.hasSuffix("stale") ? "stale; applied=1; age=0" : "linearizable"
            )
        }
    }

    func testUnappliedMessageReturns404() async throws {
        replica.store("one")
        replica.store("two")
        replica.update { $0.status.appliedIndex = 1 }
        for target in ["/messages/2", "/messages/2?consistency=stale"] {
            try assertProblem(try await ask(.get, target), 404, "no-such-message")
        }
    }

    func testLaggingNodeCatchesUpBeforeReturning404() async throws {
        replica.store("one")
        replica.update { state in
            state.status.appliedIndex = 0
            state.readOutcomes = [.readable(through: 1)]
        }
        let reply = try await ask(.get, "/messages/1")
        XCTAssertEqual(reply.status, 200)
    }

    private func ids(_ reply: Reply, file: StaticString = #filePath, line: UInt = #line) throws -> [Int] {
        XCTAssertEqual(reply.status, 200, reply.text, file: file, line: line)
        let messages = try XCTUnwrap(reply.object()["messages"] as? [[String: any Sendable]], file: file, line: line)
        return messages.compactMap { $0["id"] as? Int }
    }
}

/// Runs the same tests over a socket.
final class LiveReceiveTests: ReceiveTests {
    override class var isLive: Bool { true }

    // SwiftPM finds a subclass only if it declares a test.
    override func testListIsOrderedAndLinksToNextPage() async throws {
        try await super.testListIsOrderedAndLinksToNextPage()
    }
}
