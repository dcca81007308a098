import APITestSupport
import HTTPTypes
import TandemBroker
import TandemConsumers
import TandemFormat
import TandemHTTPServer
import TandemHTTPTransport
import TandemMessageQueries
import TandemRaft
import TandemReplica
import XCTest

@testable import TandemNodeRuntime
@testable import TandemSharedAPI

/// Reads that span a failover, a change of the filter or a loss.
final class OpenReadTests: APITestCase {
    private func page(_ headers: HTTPFields = [:], _ body: String = "") -> Result<HTTPClientResponse, HTTPClientError> {
        .success(HTTPClientResponse(status: .ok, headers: headers, body: Array(body.utf8)))
    }

    private func setRecipients(_ names: ExactText...) {
        var settings = ConsumerSettings(recipient: nil)
        settings.filter.recipients = names
        replica.update { $0.consumers.apply(.create("bob", settings)) }
    }

    func testAForwardedPollKeepsItsPositionOnTheNextPrimary() throws {
        replica.update { $0.readOutcomes = [.notAccepted(.notPrimary(.b)), .notAccepted(.notPrimary(.c))] }
        let position = page([:], #"{"messages":[],"next":"/messages?attribute=after=1&after=7","more":false}"#)
        sender.answer(position, .failed(.connectionLost, mayHaveBeenReceived: true), page())
        XCTAssertEqual(try exchange(.get, "/messages?after=latest&wait=20s").outcome, "200")
        XCTAssertEqual(
            sender.sent.map { $0.url.replacing(/\d+ms/, with: "") },
            ["6/messages?after=latest", "6/messages?after=7&wait=", "7/messages?after=7&wait="]
                .map { "http://127.0.0.1:1234" + $0 }
        )
        XCTAssertEqual(sender.sent.map { $0.headers[.clientWait] }, [nil, "20s", "20s"])
    }

    func testAForwardedReadOmitsPrettyForAReleasedPrimary() throws {
        replica.update { $0.readOutcomes = [.notAccepted(.notPrimary(.b))] }
        sender.answer(page())
        XCTAssertEqual(try exchange(.get, "/messages?pretty&limit=1").outcome, "200")
        XCTAssertEqual(sender.sent.map(\.url), ["http://127.0.0.1:12346/messages?limit=1"])
    }

    func testAForwardedPollKeepsItsPositionIfThisNodeTakesOver() throws {
        for content in ["old", "new"] { replica.store(content) }
        replica.update { $0.readOutcomes = [.notAccepted(.notPrimary(.b))] }
        sender.answer(page([.link: "</messages?after=1>"]), .failed(.connectionLost, mayHaveBeenReceived: true))
        let poll = try exchange(.get, "/messages?after=latest&wait=20s")
        XCTAssertTrue(poll.text.hasPrefix(#"{"messages":[{"id":2,"#), poll.text)
    }

    func testTheNextLinkOfAForwardedPollHasTheClientsWait() throws {
        replica.store("one")
        for remaining in ["0ms", "1500ms"] {
            let poll = try exchange(.get, "/messages?wait=\(remaining)", [.forwardedBy: "w", .clientWait: "20"])
            XCTAssertTrue(poll.text.contains(#""next":"/messages?after=1&wait=20s""#), poll.text)
        }
    }

    func testAWitnessStartsAStreamOnlyWithAPositionOrToEndIt() throws {
        replica.update { ($0.status.kind, $0.primaries) = (.witness, [.b, .b]) }
        sender.hang()
        let hung = try exchange(.get, "/messages?after=latest", [.accept: "text/event-stream"])
        XCTAssertNil(hung.response)
        hung.expire()
        XCTAssertEqual(hung.outcome, "200")
        sender.answer(.failed(.refused, mayHaveBeenReceived: false))
        let failed = try exchange(.get, "/messages?after=latest", [.accept: "text/event-stream"])
        XCTAssertEqual(failed.outcome, "200")
        XCTAssertEqual(failed.stream?.isFinished, true)
    }

    func testANewFilterEndsOpenReadsBeforeTheMessagesThatTheySkipped() throws {
        setRecipients("a", "b")
        let stream = try exchange(.get, "/messages?consumer=bob&follow=true")
        let poll = try exchange(.get, "/messages?recipient=a&recipient=b&via=bob&after=0&wait=20s")
        replica.tell(.filterChanged)
        XCTAssertEqual(replica.read(\.subscribers.count), 2, "that was another consumer")
        setRecipients("a", "b", "room")
        replica.store(to: "room", "skipped")
        replica.tell(.filterChanged)
        XCTAssertEqual(stream.stream?.isFinished, true)
        XCTAssertTrue(poll.text.contains("&after=0&"), poll.text)
    }

    func testTheLinkOfADrainingConsumerReportsItsRemoval() throws {
        XCTAssertEqual(try exchange(.get, "/messages?consumer=bob&after=1").response?.status, .notFound)
    }

    func testTheStaleStreamLinkOfARemovedConsumerNeedsNoPrimary() throws {
        replica.store(to: "a", "stored")
        replica.update { $0.readOutcomes = [.notAccepted(.noPrimary)] }
        let stream = try exchange(.get, "/messages?recipient=a&via=gone&follow=true&consistency=stale")
        XCTAssertTrue(stream.text.contains("stored"))
    }

    func testALinkWithAFormerFilterCanStartAtTheLatestMessage() throws {
        setRecipients("a", "b")
        XCTAssertEqual(try exchange(.get, "/messages?recipient=a&via=bob&after=latest").outcome, "200")
    }

    func testAPageThatOverlapsANewFilterIsReadAgain() throws {
        configuration.server.memoryWait = .seconds(60)
        setRecipients("a", "b")
        replica.store(to: "a", String(repeating: "x", count: 30_000))
        let memory = configuration.server.memory
        let held = memory.charge(memory.limit, to: .responses)
        let reads = try ["consumer=bob", "recipient=a&recipient=b&via=bob"].map {
            try exchange(.get, "/messages?\($0)")
        }
        setRecipients("a", "b", "room")
        replica.store(to: "room", "welcome")
        held.correct(to: 0)
        eventually { reads.allSatisfy { $0.text.contains("welcome") } }
    }

    /// `OverlappingReadTests` checks what a node makes of the origin.
    func testOnlyANewStreamAsksToIgnoreEarlierLosses() throws {
        for _ in 1...9 { replica.store("x") }
        replica.update { $0.page = QueryResult(messages: [], more: false, scannedThrough: 99, forgottenThrough: 5) }
        for (start, isNew) in [("", true), ("&after=1", false), ("&lastEventId=1", false)] {
            XCTAssertEqual(try exchange(.get, "/messages?follow=true\(start)").text, "{\"gap\":{\"through\":5}}\n")
            XCTAssertEqual(replica.read { $0.pageReadings.last?.origin != nil }, isNew, start)
        }
    }
}
