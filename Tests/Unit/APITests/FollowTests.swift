import APITestSupport
import HTTPTypes
import TandemBroker
import TandemHTTPServer
import TandemHTTPTransport
import TandemMessageQueries
import TandemRaft
import TandemReplica
import XCTest

@testable import TandemNodeRuntime
@testable import TandemSharedAPI

/// Live delivery: event streams, line streams and long polls.
final class FollowTests: APITestCase {
    static let padding = ":" + String(repeating: " ", count: 510) + "\n"
    private static let events: HTTPFields = [.accept: "text/event-stream"]

    private func stream(_ target: String, _ headers: HTTPFields = events) throws -> FakeStream {
        let exchange = try exchange(.get, target, headers)
        XCTAssertEqual(exchange.response?.status, .ok, "\(String(describing: exchange.response))")
        return try XCTUnwrap(exchange.stream)
    }

    private func ids(_ stream: FakeStream) -> [String] {
        stream.text.split(separator: "\n\n").filter { $0.contains("event: message") }
            .map { String($0.split(separator: "\n")[0].dropFirst(4)) }
    }

    func testStreamDeliversStoredAndThenNewMessages() throws {
        replica.store("one")
        replica.store(to: "carol", "not for bob")
        let stream = try stream("/messages?recipient=bob")
        replica.store("two")
        replica.store(to: "carol", "nor this")
        replica.store("three")
        XCTAssertEqual(ids(stream), ["1", "3", "5"])
        XCTAssertTrue(
            stream.text.hasPrefix(Self.padding + "retry: 1000\nid: 0\n\nid: 1\nevent: message\ndata: {\"id\":1,"),
            stream.text
        )
        stream.end()
        XCTAssertEqual(replica.read(\.subscribers).count, 0)
    }

    func testOnlyAnEventStreamPreventsContentSniffing() throws {
        let events = try exchange(.get, "/messages", Self.events)
        XCTAssertEqual(events.response?.headers[.xContentTypeOptions], "nosniff")
        XCTAssertEqual(events.stream?.text.dropFirst(512), "retry: 1000\nid: 0\n\n")
        let lines = try exchange(.get, "/messages?follow=true", [:])
        XCTAssertNil(lines.response?.headers[.xContentTypeOptions])
        XCTAssertEqual(lines.stream?.text, "")
    }

    func testStreamUsesAndReportsThePreferredKeepAliveInterval() throws {
        let cases: [(prefer: String, seconds: Int?)] = [
            ("keep-alive=2", 2), ("return=minimal, Keep-Alive = \"60\"; x=1, keep-alive=5", 60), ("keep-alive=0", 1),
            ("keep-alive=18446744073709551615", 3600), ("keep-alive=-1", nil), ("keep-alive=1.5", nil),
            ("keep-alive=2s", nil), ("keep-alive=\"\"", nil), ("keep-alive", nil), ("", nil),
        ]
        for (prefer, seconds) in cases {
            for accept in ["text/event-stream", "application/x-ndjson"] {
                let exchange = try exchange(.get, "/messages?follow=true", [.accept: accept, .prefer: prefer])
                XCTAssertEqual(exchange.response?.headers[.cacheControl], "no-store, no-transform")
                XCTAssertEqual(exchange.stream?.heartbeatInterval, .seconds(seconds ?? 15), prefer)
                XCTAssertEqual(exchange.response?.headers[.preferenceApplied], seconds.map { "keep-alive=\($0)" })
            }
        }
    }

    func testStreamResumesAfterLastEventID() throws {
        for content in ["one", "two", "three"] { replica.store(content) }
        XCTAssertEqual(ids(try stream("/messages?after=1")), ["2", "3"])
        let lastEventID = try XCTUnwrap(HTTPField.Name("Last-Event-ID"))
        XCTAssertEqual(ids(try stream("/messages?after=0", Self.events + [lastEventID: "2"])), ["3"])
        let latest = try stream("/messages?after=latest")
        XCTAssertTrue(latest.text.contains("id: 3\n\n"), "a browser needs a place even before the first message")
        replica.store("four")
        XCTAssertEqual(ids(latest), ["4"])
        let odd = try exchange(.get, "/messages", Self.events + [lastEventID: "x"])
        XCTAssertEqual(odd.response?.status, .badRequest)
    }

    /// A forced promotion reuses ids, so an id after the fork now belongs to a different message.
    func testStreamFromEarlierEpochResumesAtFork() throws {
        for content in ["one", "two", "three", "four"] { replica.store(content) }
        replica.update { ($0.status.epoch, $0.status.fork) = (1, 2) }
        let lastEventID = try XCTUnwrap(HTTPField.Name("Last-Event-ID"))
        XCTAssertEqual(ids(try stream("/messages", Self.events + [lastEventID: "4"])), ["3.1", "4.1"])
        XCTAssertEqual(ids(try stream("/messages", Self.events + [lastEventID: "3.1"])), ["4.1"])
        let lines = try stream("/messages?follow=true", [lastEventID: "4"])
        XCTAssertEqual(lines.text, "", "lines have no epochs: each return would begin at the fork again")
    }

    /// The client's last message was lost, so it resumes from the last position that all nodes agree on.
    func testStreamAfterUnassignedIDRestartsWithGapEvent() throws {
        for content in ["one", "two"] { replica.store(content) }
        let gap = "id: 0\nevent: gap\ndata: {\"through\":0}\n\n"
        for lost in [try stream("/messages?after=9"), try stream("/messages", Self.events + [.lastEventID: "9"])] {
            XCTAssertTrue(lost.text.contains(gap), lost.text)
            XCTAssertEqual(ids(lost), ["1", "2"])
        }
        let lines = try stream("/messages?after=9&follow=true", [:])
        XCTAssertTrue(lines.text.hasPrefix("{\"gap\":{\"through\":0}}\n{\"id\":1,"), lines.text)
    }

    func testStreamReportsGapOnlyForMessagesDeletedAfterItsStart() throws {
        replica.update { ($0.status.forgottenThrough, $0.status.appliedIndex) = (5, 5) }
        let fresh = try stream("/messages")
        XCTAssertEqual(fresh.text, Self.padding + "retry: 1000\nid: 5\n\n", "it has missed nothing")
        replica.update { state in
            state.page = QueryResult(messages: [], more: false, scannedThrough: 9, forgottenThrough: 9)
        }
        replica.tell(.stored(through: 9))
        XCTAssertTrue(fresh.text.hasSuffix("id: 9\nevent: gap\ndata: {\"through\":9}\n\n"), fresh.text)
        let back = try stream("/messages", Self.events + [.lastEventID: "0"])
        XCTAssertTrue(back.text.contains("event: gap"), back.text)
    }

    /// Just after startup, few entries are applied, and the uncommitted end of the log may be replaced.
    func testStaleStreamFromLatestStartsAtTheCommitIndexIfThereIsNoPrimary() throws {
        replica.update { state in
            (state.status.appliedIndex, state.status.commitIndex, state.status.lastIndex) = (0, 7, 9)
            state.readOutcomes = [.notAccepted(.noPrimary)]
        }
        let stream = try stream("/messages?after=latest&consistency=stale")
        XCTAssertEqual(stream.text, Self.padding + "retry: 1000\nid: 7\n\n")
    }

    /// A node that is behind may lack deletions, even if it has the stream's position.
    func testStreamBeginsOnlyAfterAReadBarrier() async throws {
        replica.store("one")
        for target in ["/messages?follow=true", "/messages?follow=true&after=1"] {
            replica.update { $0.readOutcomes = [.notAccepted(.notPrimary(.b))] }
            try assertProblem(try await ask(.get, target), 503, "not-caught-up")
        }
        replica.update { $0.readOutcomes = [.notAccepted(.noPrimary)] }
        try assertProblem(try await ask(.get, "/messages?follow=true"), 503, "no-primary")
        replica.update { $0.readOutcomes = [.notAccepted(.noPrimary)] }
        XCTAssertEqual(try exchange(.get, "/messages", Self.events).text, Self.padding + "retry: 1000\n")
    }

    func testFollowStreamsOneMessagePerLine() throws {
        replica.store("one")
        let stream = try stream("/messages?follow=true", [:])
        replica.store("two")
        let lines = stream.text.split(separator: "\n")
        XCTAssertEqual(lines.count, 2)
        XCTAssertTrue(lines[1].hasPrefix("{\"id\":2,"), "\(lines[1])")
    }

    func testSlowClientGetsBoundedBufferAndAllMessages() throws {
        let stream = try stream("/messages")
        stream.stall()
        let content = String(repeating: "x", count: 100_000)
        for _ in 0..<10 { replica.store(content) }
        XCTAssertLessThan(stream.text.utf8.count, 600_000)
        stream.drain()
        stream.drain()
        XCTAssertEqual(ids(stream), (1...10).map(String.init))
    }

    func testANodeWithoutAPrimaryEndsItsStreams() throws {
        let stream = try stream("/messages")
        replica.tell(.cutOff)
        XCTAssertTrue(stream.isFinished)
        XCTAssertEqual(replica.read(\.subscribers).count, 0)
    }

    /// A witness has no messages, so the primary sends it the stream in chunks.
    func testStreamChunkSentToAWitnessIncludesItsLastEventID() throws {
        replica.store("one")
        let forwarded: HTTPFields = Self.events + [.forwardedBy: "w"]
        let beginning = try XCTUnwrap(try exchange(.get, "/messages", forwarded).response)
        XCTAssertEqual(beginning.body, [], "the client must know the place before it gets the first message")
        XCTAssertEqual(beginning.headers[.lastEventID], "0")
        let first = try XCTUnwrap(try exchange(.get, "/messages", forwarded + [.lastEventID: "0"]).response)
        XCTAssertTrue(String(decoding: first.body, as: UTF8.self).hasPrefix("id: 1\nevent: message\n"))
        XCTAssertEqual(first.headers[.lastEventID], "1")
        let second = try exchange(.get, "/messages", forwarded + [.lastEventID: "1"])
        XCTAssertNil(second.response)
        replica.store("two")
        XCTAssertEqual(second.response?.headers[.lastEventID], "2")
    }

    /// Otherwise a later chunk would start before other recipients' deleted messages, and report a false gap.
    func testForwardedStreamWithoutMatchesStillAdvancesLastEventID() throws {
        for number in 1...7 { replica.store("\(number)") }
        let forwarded: HTTPFields = Self.events + [.forwardedBy: "w", .lastEventID: "2"]
        let exchange = try exchange(.get, "/messages?recipient=nobody", forwarded)
        XCTAssertNil(exchange.response)
        exchange.expire()
        XCTAssertEqual(exchange.response?.headers[.lastEventID], "7")
        XCTAssertEqual(exchange.response?.body, [])
    }

    func testWitnessRelaysChunksAsStream() throws {
        replica.update { ($0.status.kind, $0.status.leader) = (.witness, nil) }
        XCTAssertTrue(try stream("/messages").isFinished, "browsers come back after an end, and not after a 503")
        replica.update { $0.primaries = [.b] }
        func piece(_ text: String, through id: String) -> Result<HTTPClientResponse, HTTPClientError> {
            .success(HTTPClientResponse(status: .ok, headers: [.lastEventID: id], body: Array(text.utf8)))
        }
        sender.answer(
            piece("", through: "3"),
            piece("id: 4\n\n", through: "4"),
            .failed(.timedOut, mayHaveBeenReceived: true)
        )
        XCTAssertEqual(try stream("/messages").text, Self.padding + "retry: 1000\nid: 3\n\nid: 4\n\n")
        XCTAssertEqual(sender.sent.map { $0.headers[.lastEventID] }, [nil, "3", "4"])

        replica.update { $0.primaries = [.b] }
        sender.answer(piece("id: 5\n\n", through: "5"), .failed(.timedOut, mayHaveBeenReceived: true))
        let back = try stream("/messages", Self.events + [.lastEventID: "4"])
        XCTAssertEqual(back.text, Self.padding + "retry: 1000\nid: 4\n\nid: 5\n\n")

        replica.update { $0.primaries = [.b] }
        sender.answer(piece("event: gap\n\n", through: "0"), .failed(.timedOut, mayHaveBeenReceived: true))
        let lost = try stream("/messages?after=9")
        XCTAssertEqual(lost.text, Self.padding + "retry: 1000\nid: 0\n\nevent: gap\n\n", "its last message was lost")
    }

    /// Otherwise a reconnecting client would get a gap event for other recipients' deleted messages.
    func testIdleStreamReportsEachNewPositionOnce() throws {
        let stream = try stream("/messages?recipient=bob")
        replica.tell(.passed(through: 700))
        XCTAssertTrue(stream.text.hasSuffix("id: 700\n\n"), stream.text)
        replica.tell(.passed(through: 700))
        XCTAssertEqual(stream.text, Self.padding + "retry: 1000\nid: 0\n\nid: 700\n\n")
    }

    func testStreamRejectsPagingParameters() async throws {
        for parameter in ["limit=5", "before=7", "order=desc", "wait=5s", "min_id=1"] {
            let reply = try await ask(.get, "/messages?follow=true&\(parameter)")
            try assertProblem(reply, 422, "conflicting-parameters")
        }
    }

    // MARK: Long polls

    func testLongPollWaitsForNextMatchingMessage() throws {
        replica.store("one")
        let exchange = try exchange(.get, "/messages?recipient=bob&after=1&wait=20s")
        XCTAssertNil(exchange.response)
        replica.store(to: "carol", "not for bob")
        XCTAssertNil(exchange.response)
        replica.store("two")
        let response = try XCTUnwrap(exchange.response)
        let text = String(decoding: response.body, as: UTF8.self)
        XCTAssertTrue(text.hasPrefix("{\"messages\":[{\"id\":3,"), text)
        XCTAssertTrue(text.hasSuffix("\"next\":\"/messages?recipient=bob&after=3&wait=20s\",\"more\":false}"), text)
        XCTAssertEqual(replica.read(\.subscribers).count, 0)
    }

    func testLongPollReturnsImmediatelyIfMessagesExist() async throws {
        replica.store("one")
        let reply = try await ask(.get, "/messages?wait=20s")
        XCTAssertTrue(reply.text.contains("\"id\":1"))
    }

    func testLongPollReturnsEmptyPageOnTimeout() throws {
        let exchange = try exchange(.get, "/messages?after=latest&wait=1s")
        XCTAssertNil(exchange.response)
        exchange.expire()
        XCTAssertEqual(exchange.response?.status, .ok)
        XCTAssertEqual(replica.read(\.subscribers).count, 0)
    }

    func testDisconnectCancelsLongPollSubscription() throws {
        let exchange = try exchange(.get, "/messages?wait=20s")
        XCTAssertEqual(replica.read(\.subscribers).count, 1)
        exchange.hangUp()
        XCTAssertEqual(replica.read(\.subscribers).count, 0)
    }

    // MARK: Times

    func testSinceStartsAtFirstMessageFromThatTime() async throws {
        for content in ["one", "two", "three"] { replica.store(content) }
        for time in ["2023-11-14T22:13:20.002Z", "2023-11-14T23:13:20.002%2B01:00", "2023-11-14T23:13:20.002+01:00"] {
            let reply = try await ask(.get, "/messages?since=\(time)")
            XCTAssertTrue(reply.text.hasPrefix("{\"messages\":[{\"id\":2,"), "\(time): \(reply.text)")
            XCTAssertTrue(reply.text.contains("\"next\":\"/messages?after=3\""), reply.text)
        }
        let day = try await ask(.get, "/messages?since=2023-11-14")
        XCTAssertTrue(day.text.hasPrefix("{\"messages\":[{\"id\":1,"), day.text)
        let recent = try await ask(.get, "/messages?since=10m")
        XCTAssertTrue(recent.text.hasPrefix("{\"messages\":[]"), recent.text)
        try assertProblem(try await ask(.get, "/messages?since=10m&after=1"), 422, "conflicting-parameters")
        replica.update { state in
            state.page = QueryResult(messages: [], more: false, scannedThrough: 9, forgottenThrough: 9)
        }
        let removed = try await ask(.get, "/messages?since=2023-11-14T22:13:20.002Z")
        XCTAssertEqual(removed.status, 200, "nobody has asked for what was removed while the node looked")
        for time in ["2026", "20261218", "2026-13-01", "2026-12-18T09:30:00%2B24:00"] {
            try assertProblem(try await ask(.get, "/messages?since=\(time)"), 400, "invalid-parameter")
        }
    }

    func testMatchingETagReturns304() async throws {
        replica.store("one")
        let first = try await ask(.get, "/messages/1")
        let again = try await ask(.get, "/messages/1", [.ifNoneMatch: try XCTUnwrap(first.header("ETag"))])
        XCTAssertEqual(again.status, 304)
        XCTAssertEqual(again.text, "")
    }
}
