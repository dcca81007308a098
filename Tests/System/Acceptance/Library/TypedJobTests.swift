import Foundation
import InMemoryLogging
import Logging
import TandemClient
import TandemTesting
import XCTest

private struct Add: TandemJob {
    typealias Output = Double

    var left: Int
    var right: Int?
    var dates: [Date]?
}

private struct Ping: TandemJob {}

private enum Text: TandemJob {
    typealias Output = String

    case spaces(count: Int)
}

/// An application's own type of that name.
private struct Message: Codable, Equatable {
    let sent: Date
}

extension TandemClient {
    /// This would not compile if the class had a member named `Message`.
    fileprivate func post(_ message: Message, to recipient: String) async throws -> TandemMessage {
        try await send(from: "a", to: recipient, value: Message(sent: message.sent))
    }
}

/// Typed jobs and messages against real nodes.
final class TypedJobTests: AcceptanceTestCase {
    private lazy var client = TandemClient(urls: nodes.map(\.url))
    private let log = InMemoryLogHandler()

    private func makeQueue() async throws -> TandemConsumer {
        let queue = try await client.createQueue(party) { settings in
            settings.attempts = 2
            settings.backoff = []
        }
        addTeardownBlock { try await queue.remove() }
        return queue
    }

    private func worker(for queue: TandemConsumer, untilEmpty: Bool = true) -> TandemWorker {
        var worker = TandemWorker(queue: queue, options: .init(untilEmpty: untilEmpty))
        worker.options.logger = Logger(label: "test") { [log] _ in log }
        worker.register(Add.self) { job, _ in job.left < 0 ? .nan : Double(job.left + (job.right ?? 0)) }
        worker.register(Ping.self) { _, context in
            if context.attempt == 1 { throw TandemConsumer.Failure("no pong") }
        }
        worker.register(Text.self) { job, _ in
            switch job {
            case .spaces(let count): String(repeating: " ", count: count)
            }
        }
        return worker
    }

    private func assertThrows(
        _ code: TandemError.Code,
        _ text: String,
        line: UInt = #line,
        _ body: () async throws -> Any
    ) async {
        do {
            let value = try await body()
            XCTFail("returned \(value)", line: line)
        } catch {
            XCTAssertEqual((error as? TandemError)?.code, code, line: line)
            XCTAssertTrue("\(error)".contains(text), "\(error)", line: line)
        }
    }

    func testOneWorkerServesSeveralKindsAndLogsFailures() async throws {
        let queue = try await makeQueue()
        let running = Task { [worker = worker(for: queue, untilEmpty: false)] in try await worker.run() }
        let sum = try await queue.enqueue(Add(left: 1, right: 2), deliver: .after(.milliseconds(100))).result()
        XCTAssertEqual(sum, 3)
        let text = try await queue.enqueue(Text.spaces(count: 2), deliver: .after(.seconds(-1))).result()
        XCTAssertEqual(text, "  ")
        let ping = try await queue.enqueue(Ping(), deliver: .at(Timestamp(Date.now - 5)))
        try await ping.result()
        running.cancel()
        try await running.value
        let expected = [
            "tandem.queue": party, "tandem.job.id": "\(ping.id)", "tandem.job.name": "Ping", "tandem.job.attempt": "1",
            "error": "no pong",
        ]
        XCTAssertEqual(log.entries.map { $0.metadata.mapValues(\.description) }, [expected])
    }

    @MainActor func testTheMainActorCanConfigureAQueue() async throws {
        let queue = try await client.createQueue(party) { $0.attempts = 3 }
        let status = try await queue.update { $0.attempts? += 1 }
        XCTAssertEqual(status.settings.attempts, 4)
        try await queue.remove()
    }

    func testOptionsReachTheMessageAndAKeyStoresOneJob() async throws {
        let queue = try await makeQueue()
        for _ in 1...2 {
            try await queue.enqueue(
                Add(left: 1),
                group: "g",
                priority: 7,
                attributes: ["a": "b"],
                idempotencyKey: party
            )
        }
        let messages = try await queue.unread()
        XCTAssertEqual(messages.map(\.content), [#"{"kwargs":{"left":1},"task":"Add"}"#])
        XCTAssertEqual(messages.first?.group, "g")
        XCTAssertEqual(messages.first?.priority, 7)
        XCTAssertEqual(messages.first?.attributes, ["a": "b", "tandem-result": "1d"])
    }

    func testOnlyMalformedContentIsDeadAtOnceAndErrorsNameTheField() async throws {
        let cases: [(content: String, attempts: Int, reason: String)] = [
            ("hello", 1, "malformed task"),
            ("[]", 1, "malformed task"),
            (#"{"task":7}"#, 1, "field 'task'"),
            (#"{"task":"Add","arg":[]}"#, 1, "field 'arg': unknown"),
            (#"{"task":"Add","args":{}}"#, 1, "field 'args'"),
            (#"{"task":"Add","kwargs":null}"#, 1, "field 'kwargs'"),
            (#"{"task":"Sub"}"#, 2, "unknown task 'Sub'; this worker has: Add, Ping, Text"),
            (#"{"task":"Add"}"#, 2, "field 'left': missing"),
            (#"{"task":"Add","args":[null]}"#, 2, "field 'left': must not be null"),
            (#"{"task":"Add","args":[1,"2"]}"#, 2, "field 'right'"),
            (#"{"task":"Add","args":[1.5]}"#, 2, "field 'left'"),
            (#"{"task":"Add","args":[1,null,[0,"soon"]]}"#, 2, "field 'dates[1]': expected an RFC 3339"),
            (#"{"task":"Add","args":[1,2,[],4]}"#, 2, "too many values"),
            (#"{"task":"Add","args":[1],"kwargs":{"left":1}}"#, 2, "field 'left': also given in args"),
            (#"{"task":"Add","kwargs":{"left":1,"rihgt":2}}"#, 2, "field 'rihgt': unknown"),
        ]
        let queue = try await makeQueue()
        let sent = try await client.send(cases.map { OutgoingMessage(sender: "a", recipient: party, content: $0.0) })
        try await worker(for: queue).run()
        for (message, expected) in zip(sent, cases) {
            let job = try await queue.job(id: message.id)
            XCTAssertEqual(job.state, .dead, expected.content)
            XCTAssertEqual(job.attempt, expected.attempts, expected.content)
            XCTAssertEqual(job.reason?.contains(expected.reason), true, "\(expected.content): \(job.reason ?? "")")
        }
    }

    func testAResultThatCannotBeStoredIsNotRetried() async throws {
        let queue = try await makeQueue()
        let invalid = try await queue.enqueue(Add(left: -1))
        let large = try await queue.enqueue(Text.spaces(count: 1_100_000))
        try await worker(for: queue).run()
        await assertThrows(.jobFailed, "result is invalid") { try await invalid.result() }
        await assertThrows(.jobFailed, "dead letter") { try await large.result() }
        let attempts = try await [invalid.status().attempt, large.status().attempt]
        XCTAssertEqual(attempts, [1, 1])
    }

    func testAHandleExplainsAMissingResult() async throws {
        let queue = try await makeQueue()
        let deleted = try await queue.enqueue(Ping())
        await assertThrows(.resultTimeout, "waits for: worker") { try await deleted.result(timeout: .zero) }
        let waiting = Task { try await deleted.result() }
        waiting.cancel()
        await assertThrows(.cancelled, "cancelled") { try await waiting.value }
        try await client.deleteMessage(id: deleted.id)
        await assertThrows(.jobFailed, "deleted") { try await deleted.result() }

        let ping = try await queue.enqueue(Ping())
        let sum = try await queue.enqueue(Add(left: 1))
        try await worker(for: queue).run()
        let text = { TandemJobHandle<Text>(id: $0, queue: queue) }
        await assertThrows(.noResult, "succeeded") { try await text(ping.id).result() }
        await assertThrows(.undecodable, "field 'value'") { try await text(sum.id).result() }
        await assertThrows(.rejected, "has no message") { try await text(sum.id + 1_000_000).result() }
        try await ping.result(timeout: .seconds(Int.max))
        await assertThrows(.rejected, "register") { try await TandemWorker(queue: queue).run() }
    }

    func testAHandleCancelsItsJobInEveryState() async throws {
        let queue = try await makeQueue()
        let leased = try await queue.enqueue(Ping())
        let waiting = try await queue.enqueue(Ping())
        let done = try await queue.enqueue(Ping())
        let dead = try await queue.enqueue(Ping())
        let deliveries = try await queue.lease(max: 4)
        try await queue.cancel(ids: [dead.id])
        try await queue.nack([deliveries[1]], delay: .seconds(600))
        try await queue.ack([deliveries[2]])
        let due = try await queue.enqueue(Ping(), deliver: .after(.milliseconds(1)))
        let running = try await queue.lease(wait: .seconds(20))
        XCTAssertEqual(running.map(\.message.scheduled), [due.id])
        let unread = try await queue.enqueue(Ping())
        let delayed = try await queue.enqueue(Ping(), deliver: .after(.seconds(600)))

        for job in [leased, waiting, dead, due, unread, delayed] {
            let results = try await [job.cancel(), job.cancel()]
            XCTAssertEqual(results, [true, false], "\(job)")
            await assertThrows(.jobFailed, ": deleted") { try await job.result() }
        }
        let isCancelled = try await done.cancel()
        XCTAssertFalse(isCancelled)
        try await done.result()
    }

    func testAJobGoesToTheRecipientOfItsQueue() async throws {
        let recipient = party + ".emails"
        let creator = TandemClient(urls: nodes.map(\.url))
        await assertThrows(.rejected, "removeHandled = 1d") {
            try await creator.createQueue(party) { $0.recipient = recipient }
        }
        let created = try await creator.createQueue(party) {
            $0.recipient = recipient
            $0.removeHandled = .seconds(86_400)
        }
        try await creator.createQueue(party) { $0.recipient = recipient }
        addTeardownBlock { try await created.remove() }
        let job = try await client.consumer(party).enqueue(Add(left: 1))
        // No queue has this name, so the handle must find the queue that gets the recipient's messages.
        let byRecipient = try await client.consumer(recipient).enqueue(Add(left: 2))
        try await worker(for: created).run()
        let results = try await [job.result(), byRecipient.result()]
        XCTAssertEqual(results, [1, 2])

        let ambiguous = try await creator.createQueue(party + ".both") {
            $0.recipients = [recipient, recipient + "2"]
            $0.removeHandled = nil
        }
        addTeardownBlock { try await ambiguous.remove() }
        await assertThrows(.rejected, "can't choose a recipient") { try await ambiguous.enqueue(Ping()) }
    }

    func testAnUndecodableMessageDoesNotEndAStream() async throws {
        let value = Message(sent: .now)
        let first = try await client.post(value, to: party)
        let invalid = try await client.send(from: "a", to: party, value: ["sent": true])
        let old = try await client.send(OutgoingMessage(sender: "a", recipient: party, json: value))
        let skipped = expectation(description: "skipped")
        let stream = client.follow(Message.self, matching: ReadFilter(recipients: [party])) { message, error in
            XCTAssertEqual(message.id, invalid.id)
            XCTAssertTrue(error.message.contains("field 'sent'"), error.message)
            skipped.fulfill()
        }
        var received: [UInt64: Message] = [:]
        for try await message in stream.prefix(2) { received[message.id] = message.value }
        XCTAssertEqual(received, [first.id: value, old.id: value])
        await fulfillment(of: [skipped], timeout: 1)
    }

    func testAResultTimesOutInAnOutageAndTheScopeStopsItsCluster() async throws {
        var escaped: ThrowawayCluster?
        await assertThrows(.resultTimeout, "did not respond") {
            try await withThrowawayCluster(nodes: 1) { cluster in
                escaped = cluster
                let job = try await cluster.client().createQueue("jobs").enqueue(Ping())
                try cluster.pause("a")
                return try await job.result(timeout: .zero)
            }
        }
        let cluster = try XCTUnwrap(escaped)
        XCTAssertNil(cluster.processID(of: "a"))
        XCTAssertFalse(FileManager.default.fileExists(atPath: cluster.directory.path))
    }
}
