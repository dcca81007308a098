import TandemBroker
import TandemCollections
import TandemRaft
import XCTest

@testable import TandemConsumers
@testable import TandemReplica
@testable import TandemRetention

/// The operations that only the SQS API uses: deduplication and move tasks.
final class QueueOperationTests: XCTestCase {
    private func sendOnce(_ keys: UInt128...) -> ConsumerOperation {
        let drafts: [Draft] = keys.map { Draft(sender: "s", recipient: "q", content: "\($0)") }
        return .sendOnce(zip(keys, drafts).map { ($0, Command.unstampedPayload(of: $1)) })
    }

    private func state(of queue: ConsumerFixture) -> ConsumerState { queue.replica.core.consumers.snapshot.state }

    private func task(of queue: ConsumerFixture) throws -> MoveTask {
        try XCTUnwrap(queue.replica.core.consumers.snapshot.moveTasks(of: "q").first)
    }

    private func limit(_ recipient: ExactText, to count: UInt64, in queue: ConsumerFixture) throws {
        var rule = RetentionRule(name: recipient, recipient: recipient, isPrefix: false)
        (rule.limits, rule.whenFull) = (RetentionPolicy(maxMessages: count), .refuse)
        queue.replica.turn(.retain(.setRule(rule)) { _ in })
        try queue.settle()
    }

    private func assertSurvivesItsEncoding(_ state: ConsumerState, line: UInt = #line) throws {
        XCTAssertEqual(try ConsumerState(decoding: state.encoded[...]), state, line: line)
        XCTAssertLessThanOrEqual(state.encoded.count, state.encodedSize, line: line)
    }

    func testDuplicateGetsTheIDOfItsOriginalUntilTheWindowEnds() throws {
        let queue = try ConsumerFixture()
        let (first, second) = (queue.start(sendOnce(1, .max, 1)), queue.start(sendOnce(.max, 3)))
        try queue.settle()
        let ids: [UInt64] = try queue.messages(to: "q").map(\.id)
        XCTAssertEqual(first.results, [.success(.stored([ids[0], ids[1], ids[0]]))])
        XCTAssertEqual(second.results, [.success(.stored([ids[1], ids[2]]))])
        try assertSurvivesItsEncoding(state(of: queue))

        try queue.run(.ack(queue.lease()))
        try queue.stall(for: .seconds(298))
        XCTAssertEqual(try queue.run(sendOnce(3)), .success(.stored([ids[2]])))
        try queue.settle(after: .seconds(4))
        XCTAssertEqual(state(of: queue).sentKeys.encodedSize, 0)
        try queue.run(sendOnce(3))
        XCTAssertEqual(try queue.messages(to: "q").count, 4)
        try queue.run(.remove)
        var remaining = state(of: queue)
        remaining.history.links = JobLinks()
        XCTAssertEqual(remaining, ConsumerState())
    }

    func testKeysOfOneTurnGetTheirOwnIDs() throws {
        let queue = try ConsumerFixture()
        let told = Told<ConsumerOutcome>()
        let inputs: [ReplicaInput] = [sendOnce(1), sendOnce(2, 1)].map { queue.call(.consumer("q", $0), told) }
        queue.replica.turn(inputs[0], inputs[1])
        try queue.settle()
        let ids: [UInt64] = try queue.messages(to: "q").map(\.id)
        XCTAssertEqual(told.results, [.success(.stored([ids[0]])), .success(.stored([ids[1], ids[0]]))])
    }

    func testKeysAloneSurviveASnapshot() throws {
        let queue = try ConsumerFixture()
        try queue.run(sendOnce(1))
        let restored = try ConsumerState(decoding: state(of: queue).encoded[...])
        XCTAssertEqual(restored.sentKeys.byConsumer["q"]?.ids[1], try queue.messages(to: "q")[0].id)
    }

    func testMoveTaskKeepsItsRateAndLeavesLeasedAndLaterMessages() throws {
        let queue = try ConsumerFixture()
        try queue.request(.consumer("other", .put(ConsumerSettings(recipient: "other"))))
        try queue.send(71)
        XCTAssertEqual(try queue.lease(1).count, 1)
        let start = ConsumerOperation.startMove(MoveTask.Definition(destination: "other", rate: 30))
        try queue.run(start)
        let later: [UInt64] = try queue.send(1)
        XCTAssertEqual(try task(of: queue).moved, 30)
        XCTAssertThrowsError(try queue.run(start).get())
        try queue.settle(after: .seconds(4))
        XCTAssertEqual(try task(of: queue).status, .completed)
        XCTAssertEqual(try queue.messages(to: "other").count, 70)
        XCTAssertEqual(try queue.lease().map(\.id), later)
    }

    func testMoveTaskThatFailsOrIsCancelledLeavesItsMessages() throws {
        let queue = try ConsumerFixture()
        try queue.send(3)
        try queue.run(.startMove(MoveTask.Definition()))
        try queue.run(.startMove(MoveTask.Definition(destination: "other")))
        try queue.request(.consumer("other", .put(ConsumerSettings(recipient: "other"))))
        try queue.run(.startMove(MoveTask.Definition(destination: "other", rate: 1)))
        try queue.run(.cancelMove(task(of: queue).id))
        XCTAssertEqual(try queue.run(.cancelMove(task(of: queue).id)), .failure(.noSuchMessage))
        try queue.settle(after: .seconds(3))
        let statuses: [MoveTask.Status] = queue.replica.core.consumers.snapshot.moveTasks(of: "q").map(\.status)
        XCTAssertEqual(statuses, [.cancelled, .destinationMissing, .originUnknown])
        XCTAssertEqual(try queue.lease().count, 2)
        try assertSurvivesItsEncoding(state(of: queue))
    }

    func testMoveTaskOfAConfinedCallerStaysInsideItsPrefix() throws {
        let queue = try ConsumerFixture()
        try queue.request(.consumer("other", .put(ConsumerSettings(recipient: "other"))))
        try queue.send(1)
        try queue.run(.startMove(MoveTask.Definition(destination: "other", prefix: "q")))
        XCTAssertEqual(try task(of: queue).status, .destinationMissing)
        let restored = try ConsumerState(decoding: state(of: queue).encoded[...])
        XCTAssertEqual(restored.moveTasks.byConsumer["q"], [try task(of: queue)])
        try queue.run(.startMove(MoveTask.Definition(destination: "other", prefix: "o")))
        XCTAssertEqual(try queue.messages(to: "other").count, 1)
    }

    func testSendWithKeysIsRefusedBeyondTheQuota() throws {
        let queue = try ConsumerFixture()
        try limit("q", to: 2, in: queue)
        try queue.run(sendOnce(1, 2))
        let told = queue.start(sendOnce(3))
        try queue.settle()
        guard case .notAccepted(.recipientFull("q", _))? = told.all.first else { return XCTFail("\(told.all)") }
    }

    func testMoveTaskFailsAtTheQuotaOfItsDestination() throws {
        let queue = try ConsumerFixture()
        try queue.request(.consumer("other", .put(ConsumerSettings(recipient: "other"))))
        try limit("other", to: 50, in: queue)
        try queue.send(100)
        try queue.run(.startMove(MoveTask.Definition(destination: "other")))
        XCTAssertEqual(try task(of: queue).status, .destinationFull)
        XCTAssertEqual(try [queue.messages(to: "other").count, queue.lease(100).count], [40, 60])
    }

    func testMoveTaskWaitsWhileItsSourceIsPaused() throws {
        let queue = try ConsumerFixture { $0.paused = true }
        try queue.request(.consumer("other", .put(ConsumerSettings(recipient: "other"))))
        try queue.send(1)
        try queue.run(.startMove(MoveTask.Definition(destination: "other")))
        XCTAssertEqual(try task(of: queue).status, .running)
        try queue.run(.put(ConsumerSettings(recipient: "q")))
        try queue.settle(after: .seconds(2))
        XCTAssertEqual(try task(of: queue).moved, 1)
    }

    func testDeadLetterOfAnSQSQueueMovesOnlyAtTheNextLease() throws {
        let queue = try ConsumerFixture {
            ($0.attempts, $0.deadTo, $0.labels) = (1, "dead", [ConsumerSettings.retentionPeriodLabel: "600"])
        }
        let deadLetterQueue = ConsumerRequest.consumer("dead", .put(ConsumerSettings(recipient: "dead")))
        try queue.request(deadLetterQueue)
        let ids: [UInt64] = try queue.send(2)
        let leases: [Lease] = try queue.lease()
        try queue.settle(after: .seconds(35))
        XCTAssertEqual(try queue.run(.ack([leases[0]])), .success(.done))
        XCTAssertEqual(try queue.messages(to: "dead"), [])

        // It also waits while the dead-letter queue is missing.
        try queue.request(.consumer("dead", .retire))
        XCTAssertEqual(try queue.lease(), [])
        XCTAssertEqual(try queue.messages(to: "dead"), [])
        try queue.request(deadLetterQueue)
        XCTAssertEqual(try queue.lease(), [])
        XCTAssertEqual(try queue.messages(to: "dead").map(\.dead?.id), [ids[1]])
    }

    func testRetentionPeriodOfADeadLetterRestartsOnlyInAFIFOQueue() throws {
        for isFIFO in [false, true] {
            let queue = try ConsumerFixture { ($0.attempts, $0.deadTo, $0.lease) = (1, "dead", .seconds(5)) }
            var dead = ConsumerSettings(recipient: "dead")
            (dead.ordered, dead.labels) = (isFIFO, [ConsumerSettings.retentionPeriodLabel: "600"])
            try queue.request(.consumer("dead", .put(dead)))
            try queue.send(1, expires: .after(.seconds(60)))
            XCTAssertEqual(try queue.lease().count, 1)
            try queue.settle(after: .seconds(8))
            let original = try XCTUnwrap(queue.messages(to: "q").first)
            let copy = try XCTUnwrap(queue.messages(to: "dead").first)
            let start = isFIFO ? copy.timestamp : original.timestamp
            let period = try XCTUnwrap(copy.expires).duration(since: start)
            XCTAssertEqual(period / .seconds(1), 600, accuracy: 1)
        }
    }
}
