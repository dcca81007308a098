import TandemBroker
import TandemConsumers
import TandemRaft
import TandemStorage
import XCTest

@testable import TandemReplica
@testable import TandemRetention

final class ConsumerDecisionTests: XCTestCase {
    private let result = Draft(sender: "worker", recipient: "out", content: "done")

    func testEachMessageIsLeasedOnceInOrder() throws {
        let queue = try ConsumerFixture { $0.maxLeased = 4 }
        var ids = try queue.send(3)
        try queue.send(2, to: "other")
        ids += try queue.send(3)
        let first = try queue.lease(1) + queue.lease()
        XCTAssertEqual(first.map(\.id), Array(ids[..<4]))
        XCTAssertEqual(try queue.lease(), [])
        for _ in 1...2 { XCTAssertEqual(try queue.run(.ack(first)), .success(.done)) }
        for _ in 1...3 { try queue.settle(after: .seconds(60)) }
        XCTAssertEqual(try queue.lease().map(\.id), Array(ids[4...]))
    }

    func testMessageSentDuringALeaseRequestIsLeasedAfterOlderMessages() throws {
        let queue = try ConsumerFixture()
        var ids = try queue.send(2)
        let told = queue.start(.lease(max: 10))
        ids += try queue.send(1)
        XCTAssertEqual(try (XCTUnwrap(told.leased).map(\.lease) + queue.lease()).map(\.id), ids)
    }

    func testReadStartedBeforeASeekIsDiscarded() throws {
        let queue = try ConsumerFixture()
        let ids = try queue.send(3)
        try queue.run(.ackThrough(ids[1]))
        let told = queue.start(.lease(max: 10))
        // The first read discovers the lanes, and the second one gets the messages.
        XCTAssertTrue(try queue.completeRead())
        XCTAssertEqual(queue.replica.shell.reads.count, 1)
        try queue.run(.seek(.after(0)))
        XCTAssertEqual(told.leased?.map(\.lease.id), ids)
    }

    func testExpiredLeaseIsValidUntilTheMessageIsLeasedAgain() throws {
        let queue = try ConsumerFixture()
        try queue.send(3)
        let old = try queue.lease()
        try queue.run(.extend([old[2]], duration: .seconds(600)))
        try queue.settle(after: .seconds(30))
        XCTAssertEqual(try queue.lease(), [], "backoff applies")
        XCTAssertEqual(try queue.run(.ack([old[0]])), .success(.done))
        try queue.settle(after: .milliseconds(1200))
        XCTAssertEqual(try queue.lease().map(\.id), [old[1].id])
        XCTAssertEqual(try queue.run(.ack(old)), .failure(.leaseLost([old[1]])))
        XCTAssertEqual(queue.consumer?.counts.leased, 2)
    }

    func testExtendResumesAnExpiredLeaseIfThereIsAFreeSlot() throws {
        let queue = try ConsumerFixture { $0.maxLeased = 1 }
        try queue.send(2)
        let expired = try queue.lease()
        try queue.settle(after: .seconds(30))
        let other = try queue.lease()
        XCTAssertEqual(try queue.run(.extend(expired)), .failure(.leaseLost(expired)))
        try queue.run(.nack(other))
        XCTAssertEqual(try queue.run(.extend(other)), .failure(.leaseLost(other)))
        try queue.run(.extend(expired))
        XCTAssertEqual(queue.consumer?.counts.leased, 1)
    }

    func testAckReusingAnotherAcksIdempotencyKeyIsRejected() throws {
        let queue = try ConsumerFixture()
        try queue.send(2)
        let key = IdempotencyKey("k")
        let send = Command.unstampedPayloads(of: [result], key: key)
        let results = try queue.lease().map { try queue.request(.consumer("q", .ack([$0], send: send)), key: key) }
        guard case .failure(.invalid("Idempotency-Key", _)) = results.last else { return XCTFail("\(results)") }
    }

    func testMailboxAckClearsTheGapFlag() throws {
        let queue = try ConsumerFixture(retention: RetentionPolicy(maxMessages: 1))
        let ids = try queue.send(1)
        for _ in 1...4 {
            try queue.send(1, to: "other")
            try queue.settle(after: .seconds(1))
        }
        XCTAssertEqual(queue.consumer?.gap, true)
        try queue.run(.ackThrough(ids[0]))
        XCTAssertEqual(queue.consumer?.gap, false)
    }

    func testExhaustedMessagesBecomeDeadLettersAndCanBeRedriven() throws {
        let queue = try ConsumerFixture { ($0.attempts, $0.backoff) = (2, []) }
        let ids = try queue.send(2)
        for _ in 1...2 { try queue.run(.nack(queue.lease(), reason: "broken")) }
        XCTAssertEqual(try queue.lease(), [])
        let dead = queue.replica.core.consumers.snapshot.open("q", state: .dead, limit: 9)
        XCTAssertEqual(dead.map(\.reason), ["broken", "broken"])
        XCTAssertEqual(try queue.run(.redrive(ids: [ids[0], ids[0], 1], discard: true)), .success(.count(1)))
        XCTAssertEqual(try queue.run(.redrive(ids: nil)), .success(.count(1)))
        XCTAssertEqual(try queue.lease().map(\.id), [ids[1]])
    }

    func testDeadLettersMoveToTheDeadLetterRecipientIfOneIsSet() throws {
        let queue = try ConsumerFixture { ($0.attempts, $0.deadTo) = (1, "failed") }
        try queue.send(150)
        XCTAssertEqual(try queue.lease(1000).count, 150)
        for _ in 1...4 { try queue.settle(after: .seconds(10)) }
        XCTAssertEqual(try queue.messages(to: "failed").map(\.content), Array(repeating: "job", count: 150))
        let copied = queue.replica.core.metrics.copiedBytes.increase(since: CopiedBytes())
        XCTAssertGreaterThan(copied["q"] ?? 0, 150 * "job".utf8.count)
        XCTAssertEqual(queue.consumer?.counts.total, 0)
    }

    func testOrderedConsumerLeasesNoLaterMessageUntilTheRetriedOneIsAcknowledged() throws {
        let queue = try ConsumerFixture { $0.ordered = true }
        let ids = try queue.send(2)
        try queue.run(.nack(queue.lease(), delay: .seconds(5)))
        XCTAssertEqual(try queue.lease(), [])
        try queue.settle(after: .seconds(5))
        let retry = try queue.lease()
        XCTAssertEqual(retry.map(\.id), [ids[0]])
        let next = queue.start(.lease(max: 5, wait: .seconds(9)))
        try queue.run(.ack(retry))
        XCTAssertEqual(next.leased?.map(\.lease.id), [ids[1]])
    }

    func testRetriedAckWithMessagesStoresThemOnce() throws {
        let queue = try ConsumerFixture()
        try queue.send(1)
        let (leases, key, told) = (try queue.lease(), IdempotencyKey("k"), Told<ConsumerOutcome>())
        let request = ConsumerRequest.consumer(
            "q",
            .ack(leases, send: Command.unstampedPayloads(of: [result], key: key))
        )
        queue.replica.turn(queue.call(request, key: key, told), queue.call(request, key: key, told))
        XCTAssertEqual(queue.replica.shell.written.flatMap(\.entries).map(\.continues), [true, false])
        let again = try queue.run(.ack(leases, send: Command.unstampedPayloads(of: [result])))
        XCTAssertEqual(again, .failure(.leaseLost(leases)))
        let stored = try queue.messages(to: "out")
        let id = try XCTUnwrap(stored.first).id
        XCTAssertEqual(
            told.results,
            [.success(.sent(ids: id...id, stamps: stored.map(\.hlc))), .success(.repeated(ids: id...id))]
        )
    }

    func testConflictErrorWaitsUntilTheConflictingChangeCommits() throws {
        let queue = try ConsumerFixture()
        let ids = try queue.send(2)
        _ = queue.start(.ackThrough(ids[1], from: 0))
        let conflict = queue.start(.ackThrough(ids[0], from: 0))
        XCTAssertEqual(conflict.results, [])
        try queue.settle()
        XCTAssertEqual(conflict.results, [.failure(.positionDiffers(after: ids[1]))])
    }

    func testRequestsThatChangeNothingWriteNothing() throws {
        let queue = try ConsumerFixture()
        // The first lease request stores that the consumer has workers.
        XCTAssertEqual(try queue.lease(), [])
        let (last, settings) = (queue.replica.core.node.lastIndex, ConsumerSettings(recipient: "q"))
        XCTAssertEqual(try queue.lease(), [])
        XCTAssertEqual(try queue.run(.put(settings)), .success(.consumer(try XCTUnwrap(queue.consumer), isNew: false)))
        XCTAssertEqual(try queue.run(.put(.init())), .failure(.consumerDiffers(settings)))
        XCTAssertEqual(
            try queue.request(.consumer("q", .remove, visible: { $0.recipient == "x" })),
            .failure(.noSuchConsumer)
        )
        XCTAssertThrowsError(try queue.run(.ackThrough(99)).get())
        XCTAssertEqual(queue.replica.core.node.lastIndex, last)
    }

    func testLeaseRequestWaitsUntilNewMessageCancellationTimeoutOrConsumerRemoval() throws {
        let queue = try ConsumerFixture()
        let waiters = [5, 5, 5, 60].map { queue.start(.lease(max: 1, wait: .seconds($0))) }
        queue.replica.turn(.consumers(.cancelLease(queue.lastCall - 3)))
        try queue.send(1)
        XCTAssertEqual(waiters.map(\.leased?.count), [0, 1, nil, nil])
        try queue.settle(after: .seconds(5))
        XCTAssertEqual(waiters[2].leased, [])
        try queue.run(.remove)
        XCTAssertEqual(waiters[3].results, [.failure(.noSuchConsumer)])
    }

    func testAScheduledMessageIsStoredOnceWhenDue() throws {
        let queue = try ConsumerFixture()
        let request = ConsumerRequest.schedule(Array(repeating: (result, .after(.seconds(10))), count: 2))
        guard case .scheduled(let drafts) = try queue.request(request, key: IdempotencyKey("k")).get() else {
            return XCTFail("not scheduled")
        }
        let (first, second) = (drafts[0].number, drafts[1].number)
        XCTAssertEqual(try queue.request(.cancelScheduled(first)), .success(.done))
        try queue.settle(after: .seconds(9))
        XCTAssertEqual(try queue.messages(to: "out"), [])
        try queue.settle(after: .seconds(1))
        XCTAssertEqual(try queue.request(request, key: IdempotencyKey("k")), .success(.repeated(ids: first...second)))
        XCTAssertEqual(try queue.request(.cancelScheduled(second)), .failure(.noSuchMessage))
        XCTAssertEqual(try queue.messages(to: "out").map(\.scheduled), [second])
    }

    func testDeletedAndExpiredMessagesCountAsHandled() throws {
        let queue = try ConsumerFixture()
        let ids = try queue.send(2, expires: .after(.seconds(5))) + queue.send(3)
        try queue.run(.nack(queue.lease(1), dead: true))
        try queue.settle(after: .seconds(5))
        XCTAssertEqual(try queue.lease(1).map(\.id), [ids[2]])
        for id in ids[2...3] { try queue.request(.deleteMessage(id)) }
        XCTAssertEqual(queue.consumer?.counts.total, 0)
        XCTAssertEqual(try queue.lease().map(\.id), [ids[4]])
    }

    private func sendOneJobAmongOtherMessages(to queue: ConsumerFixture) throws -> [UInt64] {
        try queue.send(3, to: "other")
        let ids = try queue.send(1)
        for _ in 1...4 {
            try queue.send(1, to: "other")
            try queue.settle(after: .seconds(1))
        }
        return ids
    }

    func testKeepConsumerRetainsOnlyUnhandledMessages() throws {
        let queue = try ConsumerFixture(retention: RetentionPolicy(maxMessages: 1)) { $0.keep = true }
        let ids = try sendOneJobAmongOtherMessages(to: queue)
        XCTAssertEqual(queue.replica.core.applier.broker.firstID, ids[0])
        XCTAssertEqual(queue.replica.core.applier.broker.messageCount, 2)
        XCTAssertNil(queue.replica.shell.consumers.retentionHolder)
        XCTAssertEqual(queue.consumer?.after, 0)
        XCTAssertEqual(queue.consumer?.gap, false)
    }

    func testKeepConsumerHoldsTheLogAtItsFirstUnreadMessage() throws {
        let policy = RetentionPolicy(maxMessages: 1)
        let queue = try ConsumerFixture(retention: policy) { $0.keep = true }
        queue.replica.turn(.retain(.policy(policy, RetentionOptions(keepsPerMessage: false))) { _ in })
        let ids = try sendOneJobAmongOtherMessages(to: queue)
        XCTAssertEqual(queue.replica.core.applier.broker.firstID, ids[0])
        XCTAssertEqual(try queue.lease().map(\.id), ids)
    }

    func testRetentionSetsTheGapFlagUntilTheNextAck() throws {
        let queue = try ConsumerFixture(retention: RetentionPolicy(maxMessages: 1))
        try queue.send(2)
        XCTAssertEqual(try queue.lease(1).count, 1)
        let ids = try queue.send(1)
        for _ in 1...3 { try queue.settle(after: .seconds(1)) }
        let leases = try queue.lease()
        XCTAssertEqual(leases.map(\.id), ids)
        XCTAssertEqual(queue.consumer?.gap, true)
        try queue.run(.ack(leases))
        XCTAssertEqual(queue.consumer?.gap, false)
        XCTAssertEqual(queue.consumer?.counts.total, 0)
    }

    func testNewPrimaryServesNoConsumerRequestUntilItsFirstEntryIsApplied() throws {
        let queue = try ConsumerFixture()
        queue.replica = try TestReplica(["a"], hasMessage: true)
        queue.replica.core.context.step(.campaign)
        let told = queue.start(.put(.init(), start: .latest))
        try queue.settle()
        XCTAssertEqual(told.results.count, 1)
        XCTAssertEqual(queue.consumer?.after, 2)
    }

    func testLeasesRejectedByAFullDiskAreRolledBack() throws {
        let queue = try ConsumerFixture()
        let ids = try queue.send(100)
        let space = queue.replica.core.disk.diskSpace
        var scarce = space
        scarce.proposalBytes = 1000
        queue.replica.turn(.diskSpace(scarce))
        let told = queue.start(.lease(max: 100))
        try queue.settle()
        guard case .notAccepted(.diskFull) = told.all.first else { return XCTFail("\(told.all)") }
        queue.replica.turn(after: .seconds(1), .diskSpace(space))
        XCTAssertEqual(try queue.lease(100).map(\.id), ids)
    }
}
