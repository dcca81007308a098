import APITestSupport
import HTTPTypes
import TandemHTTPServer
import TandemHTTPTransport
import TandemMessageQueries
import TandemRaft
import TandemReplica
import XCTest

@testable import TandemNodeRuntime
@testable import TandemSharedAPI

/// The positions that subscribers receive, and the memory that they hold.
final class SubscriberTests: APITestCase {
    private let events: HTTPFields = [.accept: "text/event-stream"]
    private let large = String(repeating: "x", count: 30_000)
    private var memory: MemoryBudget { configuration.server.memory }

    private func storeForOthers() { for _ in 1...40 { replica.store(to: "other", "x") } }

    func testTimedOutWaitAdvancesPastOtherRecipientsMessages() throws {
        let poll = try exchange(.get, "/messages?recipient=quiet&wait=5s")
        let piece = try exchange(
            .get,
            "/messages?recipient=quiet",
            events + [.forwardedBy: "w", .lastEventID: "0"]
        )
        storeForOthers()
        poll.expire()
        piece.expire()
        XCTAssertTrue(poll.text.contains(#""next":"/messages?recipient=quiet&after=40&wait=5s""#), poll.text)
        XCTAssertEqual(piece.response?.headers[.lastEventID], "40")
    }

    func testIdleStreamDoesNotRereadSkippedMessages() throws {
        let stream = try exchange(.get, "/messages?recipient=quiet", events)
        storeForOthers()
        withExtendedLifetime(stream) { replica.tell(.stored(through: 41)) }
        XCTAssertEqual(replica.read(\.pageReadings).map(\.after), [40])
    }

    func testNDJSONStreamIncludesPositionsOnlyIfRequested() throws {
        let plain = try exchange(.get, "/messages?recipient=quiet&follow=true")
        let asked = try exchange(.get, "/messages?recipient=quiet&follow=true&positions=true")
        storeForOthers()
        replica.tell(.cutOff)
        XCTAssertEqual(plain.stream?.text, "")
        XCTAssertEqual(plain.response?.headers[.lastEventID], "0")
        XCTAssertEqual(asked.stream?.text, "{\"position\":{\"through\":0}}\n{\"position\":{\"through\":40}}\n")
    }

    func testLastEventIDParameterResumesAStreamUnlessTheHeaderOverridesIt() throws {
        storeForOthers()
        for (headers, start) in [(events, "38"), (events + [.lastEventID: "39"], "39")] {
            XCTAssertEqual(
                try exchange(.get, "/messages?lastEventId=38", headers).response?.headers[.lastEventID],
                start
            )
        }
    }

    func testConcurrentLongPollsShareOneEncodedBody() throws {
        let polls = try (1...20).map { _ in try exchange(.get, "/messages?after=latest&wait=20s") }
        replica.store(large)
        let used = memory.usedBytes(for: .streams)
        XCTAssertGreaterThan(used, large.utf8.count)
        for poll in polls { XCTAssertEqual(poll.response?.body.count, used) }
    }

    func testAStreamWaitsForMemoryAndMissesNothing() throws {
        let stream = try XCTUnwrap(exchange(.get, "/messages?follow=true").stream)
        let held = memory.charge(memory.limit, to: .streams)
        for content in ["first", large, "last"] { replica.store(content) }
        XCTAssertEqual(stream.text.split(separator: "\n").count, 1)
        held.correct(to: 0)
        eventually { stream.text.contains("last") }
        XCTAssertEqual(stream.text.split(separator: "\n").map { $0.prefix(7) }, (1...3).map { "{\"id\":\($0)" })
    }

    func testWriteThatExpandsWhenParsedWaitsForMemory() throws {
        configuration.server.memoryWait = .seconds(60)
        let held = memory.charge(memory.limit, to: .requests)
        let (target, lines) = ("/messages?sender=a&recipient=b", String(repeating: "1\n", count: 1000))
        let write = try exchange(.post, target, [.contentType: "application/x-ndjson"], bytes: Array(lines.utf8))
        XCTAssertEqual(replica.read(\.proposals).count, 0)
        held.correct(to: 0)
        eventually { write.response?.status == .created }
    }

    func testWitnessOmitsLastEventIDAndPositionsParametersWhenForwarding() throws {
        replica.update { ($0.status.kind, $0.primaries) = (.witness, [.b]) }
        sender.answer(.failed(.timedOut, mayHaveBeenReceived: true))
        _ = try exchange(.get, "/messages?lastEventId=1&follow=true&positions=true")
        XCTAssertEqual(sender.sent.map(\.url), ["http://127.0.0.1:12346/messages?follow=true"])
    }

    func testOnlyLargeReadsWaitForMemory() throws {
        configuration.server.memoryWait = .seconds(60)
        for content in ["small", large] { replica.store(content) }
        let held = memory.charge(memory.limit, to: .responses)
        XCTAssertEqual(try exchange(.get, "/messages?limit=1").response?.status, .ok)
        let reads = try ["/messages", "/messages/2"].map { try exchange(.get, $0) }
        XCTAssertEqual(memory.waiterCount, 2)
        held.correct(to: 0)
        eventually { reads.allSatisfy { $0.response?.status == .ok } }
    }
}

/// Requests that the HTTP server refuses before the router sees them.
final class EarlyRefusalTests: APITestCase {
    override class var isLive: Bool { true }
    /// openapi.yaml does not list CORS headers.
    override class var passesOn: Bool { true }

    func testOversizedBodyErrorHasCORSHeaders() async throws {
        (configuration.corsOrigins, configuration.contentBytesMax) = (["http://a.test", "http://b.test"], 10)
        for (origin, allowed) in [("http://b.test", "http://b.test"), ("http://c.test", nil)] {
            let reply = try await ask(
                .post,
                "/messages",
                Self.json + [.origin: origin],
                String(repeating: " ", count: 20_000)
            )
            XCTAssertEqual(reply.status, 413)
            XCTAssertEqual(reply.header("Access-Control-Allow-Origin"), allowed)
        }
    }

    func testNodeAtItsConnectionLimitTellsEventSourceToReconnect() async throws {
        configuration.server.connectionsMax = 0
        let stream = try await ask(.get, "/messages", [.accept: "text/event-stream"])
        XCTAssertEqual(stream.status, 200)
        XCTAssertEqual(stream.text, FollowTests.padding + "retry: 1000\n")
        let write = try await send("", [.accept: "text/event-stream"])
        XCTAssertEqual(write.status, 503)
    }
}
