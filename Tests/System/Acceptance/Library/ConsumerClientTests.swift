import Foundation
import FoundationNetworking
import TandemURLSession
import XCTest

final class URLSessionConsumerClientTests: ConsumerClientTests {
    override func makeClient() -> TandemClient { TandemClient(urls: nodes.reversed().map(\.url), session: .ephemeral) }

    /// SwiftPM finds a subclass only if it has a test of its own.
    func testMissingConsumerIsReportedByName() async throws {
        do throws(TandemError) {
            _ = try await makeClient().consumer("missing-\(party)").status()
            XCTFail("the consumer exists")
        } catch {
            XCTAssertEqual(error.problem?.name, "no-such-consumer")
        }
    }
}

/// `TandemConsumer` against real nodes.
class ConsumerClientTests: AcceptanceTestCase {
    private lazy var client = makeClient()

    func makeClient() -> TandemClient {
        TandemClient(urls: nodes.map(\.url))
    }

    private func queue(_ json: [String], lease: Duration? = nil) async throws -> TandemConsumer {
        let queue = client.consumer("\(party)/../é ?")
        try await queue.set(.init(recipient: party, lease: lease, attempts: 2, backoff: []))
        addTeardownBlock { [client] in
            try await queue.remove()
            client.close()
        }
        var messages = json.map { OutgoingMessage(sender: "a", recipient: party, content: $0) }
        for index in messages.indices { messages[index].contentType = "application/json" }
        _ = try await client.send(messages)
        return queue
    }

    private func all<Item>(_ items: AsyncThrowingStream<Item, any Error>) async throws -> [Item] {
        try await items.reduce(into: []) { $0.append($1) }
    }

    func testLeasedContentIsUnchangedAndListingFetchesEveryPage() async throws {
        let json = [#"{"z":1.10,"message":{"content":[123456789012345678901234]}}"#] + (1...120).map { "\($0)" }
        let queue = try await queue(json + [#""7""#])
        let deliveries = try await queue.lease(max: 1000)
        XCTAssertEqual(deliveries.map(\.message.content), json + ["7"])
        XCTAssertEqual(try deliveries.last?.message.decodeContent(as: String.self), "7")
        try await queue.nack(deliveries, reason: "\n" + String(repeating: "é", count: 300), dead: true)
        let dead = try await all(queue.openMessages(.dead))
        XCTAssertEqual(dead.map(\.message), deliveries.map(\.message))
        XCTAssertEqual(dead.first?.reason?.utf8.count, 256)
        let counts = try await [
            queue.redrive(ids: []), all(client.consumers(prefix: party)).first?.dead, queue.redrive(),
        ]
        XCTAssertEqual(counts, [0, 122, 122])
    }

    func testAQueueIsCreatedOnceAndAccountsForEachJob() async throws {
        let queue = try await client.createQueue(party) { $0.match = ["a": ["1"], "b": ["1"], "c": ["1"]] }
        addTeardownBlock { try await queue.remove() }
        try await client.createQueue(party) { $0.removeHandled = .zero }
        let settings = try await queue.update { $0.match = ["a": ["1"], "b": ["1", "2"]] }.settings
        XCTAssertEqual(settings.match, ["a": ["1"], "b": ["1", "2"]])
        XCTAssertEqual(settings.removeHandled, .seconds(86_400))
        try await queue.update { $0.match = nil }

        let sent = try await client.send((1...2).map { try OutgoingMessage(sender: "a", recipient: party, json: [$0]) })
        async let awaited = queue.job(id: sent[0].id, wait: .seconds(20))
        for (delivery, reason) in zip(try await queue.lease(max: 2), ["Timeout & more", "invalid"]) {
            try await queue.nack([delivery], reason: reason, dead: true)
        }
        let job = try await awaited
        XCTAssertEqual(job.state, .dead)
        XCTAssertEqual(job.message, sent[0])
        let found = try await all(queue.openMessages(matching: .init(reason: "timeout &")))
        XCTAssertEqual(found.map(\.message), [sent[0]])
        try await queue.redrive(matching: .init(reason: "invalid"), discard: true)
        let status = try await queue.status()
        XCTAssertEqual(status.totals?.discarded, 1)
        XCTAssertEqual(status.attention, ["dead"])
    }

    func testRedriveByReasonThrowsIfOlderDeadLettersHaveLostTheirReasons() async throws {
        let queue = try await queue(Array(repeating: "1", count: 750))
        _ = try await client.send((1...750).map { OutgoingMessage(sender: "a", recipient: party, content: "\($0)") })
        while case let deliveries = try await queue.lease(max: 1000), !deliveries.isEmpty {
            try await queue.nack(deliveries, reason: "timeout", dead: true)
        }
        // The primary forgets the reasons in the background.
        let deadline = ContinuousClock.now + .seconds(20)
        var failure: TandemError?
        while failure == nil, ContinuousClock.now < deadline {
            do throws(TandemError) {
                try await queue.redrive(matching: .init(reason: "other"))
            } catch {
                failure = error
            }
        }
        XCTAssertEqual(failure?.code, .incomplete)
    }

    func testWorkerRetriesFailuresAndStoresOneResult() async throws {
        let queue = try await queue(["1", "2", "3", "4", "{}"])
        try await queue.workAndSend(.init(untilEmpty: true)) { [party] delivery in
            let number: Int = try delivery.message.decodeContent()
            if number == 2, delivery.attempt == 1 { throw CocoaError(.fileReadUnknown) }
            if number == 3 { throw TandemConsumer.Failure("hopeless", dead: true) }
            return [try OutgoingMessage(sender: party, recipient: number == 4 ? "" : "results", json: [number])]
        }
        let results = try await client.messages(sender: party).messages
        XCTAssertEqual(results.map(\.content).sorted(), ["[1]", "[2]"])
        let dead = try await all(queue.openMessages(.dead))
        XCTAssertEqual(dead.map { "\($0.message.content) \($0.attempt)" }, ["3 1", "4 2", "{} 2"])
    }

    func testWorkerExtendsItsLeaseAndCancelsAHandlerThatLostIt() async throws {
        let queue = try await queue(["1"], lease: .milliseconds(1500))
        try await queue.work(.init(untilEmpty: true)) { delivery in
            while try await queue.openMessages().contains(where: { $0.until == delivery.until }) {
                try await Task.sleep(for: .milliseconds(50))
            }
            let status = try await queue.status()
            XCTAssertEqual(status.leased, 1)
            try await queue.seek(to: .latest)
            try await Task.sleep(for: .seconds(20))
            XCTFail("the handler was not cancelled")
        }
    }

    func testCancelledWorkerReleasesItsMessagesAfterTheGracePeriod() async throws {
        let queue = try await queue(["1", "2", "3"])
        let started = expectation(description: "two handlers")
        started.expectedFulfillmentCount = 2
        let worker = Task {
            try await queue.work(.init(concurrency: 2, gracePeriod: .zero)) { _ in
                started.fulfill()
                try await Task.sleep(for: .seconds(20))
            }
        }
        await fulfillment(of: [started], timeout: 20)
        worker.cancel()
        try await worker.value
        let deliveries = try await queue.lease(max: 3)
        XCTAssertEqual(deliveries.map(\.attempt), [1, 1, 1])
    }

    func testHandlerThatThrowsReleaseDoesNotCountAnAttempt() async throws {
        let queue = try await queue(["1", "2"])
        try await queue.release(queue.lease(), delay: .seconds(600))
        let ran = expectation(description: "more runs than attempts")
        ran.expectedFulfillmentCount = 3
        ran.assertForOverFulfill = false
        let worker = Task {
            try await queue.work { delivery in
                XCTAssertEqual("\(delivery.message.content) \(delivery.attempt)", "2 1")
                ran.fulfill()
                throw TandemConsumer.Release("not now")
            }
        }
        await fulfillment(of: [ran], timeout: 20)
        worker.cancel()
        try await worker.value
        let deliveries = try await queue.lease(max: 2)
        XCTAssertEqual(deliveries.map { "\($0.message.content) \($0.attempt)" }, ["2 1"])
    }

    func testMailboxGetsAScheduledMessageButNoCancelledOrDeletedOnes() async throws {
        let mailbox = try await queue(["1"])
        for message in try await mailbox.unread() { try await client.deleteMessage(id: message.id) }
        let message = try OutgoingMessage(sender: "a", recipient: party, json: ["a": 1])
        let later = try await client.schedule([message], deliver: .after(.seconds(600)))
        let listed = try await all(client.scheduledMessages()).first { $0.id == later[0].id }
        XCTAssertEqual(listed?.message, message)
        try await client.cancelScheduled(id: later[0].id)
        let soon = try await client.schedule([message], deliver: .after(.milliseconds(100)))
        let unread = try await mailbox.unread(wait: .seconds(20))
        XCTAssertEqual(unread.map(\.scheduled), [soon[0].id])
        let sent = try await mailbox.ack(through: try XCTUnwrap(unread.last).id, from: 0, sending: [message])
        let next = try await mailbox.unread()
        XCTAssertEqual(next, sent)
    }
}
