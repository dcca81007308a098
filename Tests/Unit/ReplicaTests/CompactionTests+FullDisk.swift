import Foundation
import TandemBroker
import TandemConsumers
import TandemFormat
import TandemRaft
import TandemSimulatedDisk
import TandemStorage
import TestSelection
import XCTest

@testable import TandemReplica
@testable import TandemRetention

extension CompactionTests {
    /// Preallocated space that the log can still use does not count.
    private var usedBytes: Int { replica.disk.usedBytes - replica.directory.diskSpace.certainBytes }

    func reportSpace() {
        guard let peak = peakBytes else { return }
        peakBytes = max(peak, usedBytes)
        let space = replica.directory.diskSpace
        if space != replica.core.disk.diskSpace { replica.turn(.diskSpace(space)) }
    }

    /// As in a real node, a block and a run are much smaller than a segment.
    func startWithSmallBlocks(format: Format = .latest) throws {
        try start(format: format, segmentBytes: 32 << 10) {
            $0.blockBytes = 1200
            $0.writeBytes = 1000...8000
        }
    }

    /// Leaves this much space for the log, beyond the low-water mark.
    func limitDisk(toSpare bytes: Int) {
        peakBytes = 0
        replica.disk.setCapacity(usedBytes + StorageSettings().lowWaterBytes + bytes)
        reportSpace()
    }

    func accepts(_ count: Int, to recipient: String) throws -> Bool {
        if case .committed = try send(count, to: recipient) { true } else { false }
    }

    private func fillDisk(with recipients: String...) throws {
        limitDisk(toSpare: 200_000)
        while try recipients.allSatisfy({ try accepts(1, to: $0) }) {}
    }

    func testWorkersThatKeepFailingDoNotUseUpAFullDisk() throws {
        try skipUnlessExhaustive()
        try startWithSmallBlocks()
        try createQueue("jobs", keep: false)
        try setRule("jobs")
        try fillDisk(with: "jobs")
        let jobs = try stored()
        let reason = String(repeating: "x", count: 250)
        for round in 1...12 {
            let leases = try lease(4, from: "jobs")
            XCTAssertEqual(leases.count, 4, "round \(round)")
            XCTAssertEqual(try perform(.consumer("jobs", .release(leases, reason: reason))), .done, "round \(round)")
            // The periodic check starts the pass that restores the reserve.
            try run(for: 2)
        }
        XCTAssertEqual(try stored(), jobs)
        try run(for: 10)
        let last = broker.appliedIndex
        try run(for: 60, step: 10)
        XCTAssertEqual(broker.appliedIndex, last, "an idle cleaner writes nothing")
    }

    func testPassOverLiveMessagesGrowsTheLogByLessThanItsReserve() throws {
        try skipUnlessExhaustive()
        let seeds: UInt64 = ProcessInfo.processInfo.environment["TANDEM_LONG_TESTS"] == nil ? 12 : 96
        for seed in 1...seeds {
            var random = SplitMix64(seed: seed)
            let segmentBytes = 65536 << Int(random.next(below: 4))
            let largest = [600, segmentBytes / 8, segmentBytes * 2 / 3, segmentBytes * 3 / 2][Int(seed % 4)]
            let batch = 1 + Int(random.next(below: 8))
            try start(segmentBytes: segmentBytes) { $0 = RetentionTuning() }
            for number in 0..<min(300, 16 * segmentBytes / largest) {
                let size = largest - Int(random.next(below: UInt64(largest / 3)))
                let draft = Draft(sender: "alice", recipient: "audit", content: String(repeating: "x", count: size))
                propose([draft], key: seed % 12 > 5 ? IdempotencyKey("key-\(number)") : nil)
                if number.isMultiple(of: batch) { try settle() }
            }
            try send(to: "chat")
            try perform(.deleteMessage(XCTUnwrap(broker.lastID)))
            try run(for: 2)
            let before = usedBytes
            let growth = replica.core.disk.passGrowth
            // The disk is full, and the workers have used all the space for their records.
            let reserve = 2 * replica.core.disk.carryHeadroom
            limitDisk(toSpare: reserve)
            let last = broker.appliedIndex
            try change(.policy(RetentionPolicy(), RetentionOptions(eraseWithin: 86_400_000)))
            try run(for: 8)
            XCTAssertGreaterThanOrEqual(replica.directory.log.summary.base.index.rawValue, last, "seed \(seed)")
            XCTAssertLessThanOrEqual(try XCTUnwrap(peakBytes) - before, reserve, "seed \(seed)")
            XCTAssertLessThanOrEqual(usedBytes - before, growth, "seed \(seed)")
        }
    }

    func testFullDiskInFormat7IsRaisedAndThenFreed() throws {
        try startWithSmallBlocks(format: .seventh)
        try fillDisk(with: "chat")
        var settings = replica.core.settings
        settings.raft.reads = .latest
        replica = try replica.restarted(with: settings, segmentBytes: 32 << 10)
        replica.core.context.step(.campaign)
        try run(for: 2)
        XCTAssertEqual(replica.core.node.membership.format, .oldestWritten)
        XCTAssertFalse(try accepts(20, to: "chat"))
        try setRule("chat") { $0.limits.maxAge = 1000 }
        try run(for: 10)
        XCTAssertTrue(try accepts(20, to: "chat"))
    }

    func testFirstRuleFreesAFullDiskBehindLiveMessages() throws {
        try skipUnlessExhaustive()
        try startWithSmallBlocks()
        for _ in 1...10 { try send(10, to: "audit") }
        try fillDisk(with: "chat")
        try setRule("chat") { $0.limits.maxAge = 1000 }
        try run(for: 10)
        XCTAssertTrue(try accepts(20, to: "chat"))
        XCTAssertEqual(try stored("audit").count, 100)
    }

    func testFullDiskIsFreedAlthoughLessThanAnEighthIsGarbage() throws {
        try skipUnlessExhaustive()
        try start(segmentBytes: 16 << 10) { $0.sampleCount = 256 }
        for _ in 1...30 { try send(20, to: "audit") }
        for _ in 1...3 { try send(20, to: "chat") }
        try setRule("chat") { $0.limits.maxAge = 1000 }
        try run(for: 12, step: 6)
        XCTAssertEqual(broker.messageCount, 660)
        pretendDiskIsFull()
        XCTAssertFalse(replica.core.disk.isReserveLow)
        XCTAssertFalse(try accepts(1, to: "chat"))
        try run(for: 4)
        XCTAssertLessThan(broker.messageCount, 610)
    }

    func testFullDiskIsFreedAlthoughLessThanASegmentIsGarbage() throws {
        try skipUnlessExhaustive()
        try start(segmentBytes: 32 << 10) { $0.sampleCount = 256 }
        holdTime = .zero
        for _ in 1...30 { try send(20, to: "audit") }
        try send(40, to: "chat")
        try setRule("chat") { $0.limits.maxAge = 1000 }
        try run(for: 12, step: 6)
        XCTAssertEqual(broker.messageCount, 640)
        let last = broker.appliedIndex
        pretendDiskIsFull()
        try run(for: 20)
        XCTAssertEqual(broker.messageCount, 600)
        XCTAssertGreaterThanOrEqual(replica.directory.log.summary.base.index.rawValue, last)
        let rest = broker.appliedIndex
        try run(for: 60, step: 10)
        XCTAssertEqual(broker.appliedIndex, rest, "an idle cleaner writes nothing")
    }

    /// Reports too little space for messages, but all of the reserve.
    private func pretendDiskIsFull() {
        var space = replica.directory.diskSpace
        space.proposalBytes = replica.core.disk.carryHeadroom + replica.core.disk.recordHeadroom / 8 * 7
        replica.turn(.diskSpace(space))
    }

    /// The segments to free hold blocks, so carrying the messages in id order would only use up the reserve.
    func testPolicyFreesAFullDiskOfCarriedMessages() throws {
        try skipUnlessExhaustive()
        try startWithSmallBlocks()
        try setRule("audit")
        for _ in 1...120 {
            try send(2, to: "audit")
            try send(to: "chat")
        }
        try perform(.deleteMessage(stored()[2].id))
        try change(.policy(RetentionPolicy(), RetentionOptions(eraseWithin: 86_400_000)))
        try run(for: 4)
        XCTAssertEqual(broker.directory.messageCount, 359)
        limitDisk(toSpare: 60_000)
        holdTime = .zero
        XCTAssertFalse(try accepts(1, to: "audit"))
        let audit = try stored("audit")
        try change(.policy(RetentionPolicy(maxAge: 1000)))
        try run(for: 20)
        XCTAssertEqual(try stored(), audit)
    }

    func testCleanerLeavesTheLastSpaceToWorkersIfItCanNotFreeASegment() throws {
        try createQueue("jobs", keep: false)
        try send(40, to: "jobs")
        var space = replica.directory.diskSpace
        space.proposalBytes = 2500
        replica.turn(.diskSpace(space))
        try run(for: 4)
        XCTAssertEqual(replica.core.cleaning.obstacle, .diskFull)
        XCTAssertEqual(broker.directory.messageCount, 0)
        XCTAssertEqual(try lease(1, from: "jobs").count, 1)
    }

    func testMessagesOfAcksAndNewConsumersLeaveSpaceForPlainAcks() throws {
        try createQueue("jobs")
        try send(2, to: "jobs")
        let leases = try lease(2, from: "jobs")
        let next = Command.unstampedPayloads(of: [Draft(sender: "worker", recipient: "next", content: "job")])
        limitDisk(toSpare: 12 << 20)
        XCTAssertNotNil(try perform(.consumer("jobs", .ack([leases[0]], send: next))))
        limitDisk(toSpare: 4 << 20)
        XCTAssertNil(try perform(.consumer("jobs", .ack([leases[1]], send: next))))
        XCTAssertNil(try perform(.consumer("new", .put(ConsumerSettings(recipient: "new")))))
        XCTAssertEqual(try perform(.consumer("jobs", .ack([leases[1]]))), .done)
    }

    func testScheduledAndDeduplicatedSendsWaitWhileRetentionFreesSpace() throws {
        try createQueue("jobs", keep: false)
        try change(.policy(RetentionPolicy(maxBytes: 1 << 20)))
        let plenty = replica.directory.diskSpace
        var none = plenty
        (none.acceptsProposals, none.proposalBytes) = (false, 0)
        replica.turn(.diskSpace(none))
        let draft = Draft(sender: "alice", recipient: "jobs", content: "job")
        let requests: [ConsumerRequest] = [
            .schedule([(draft, .after(.seconds(60)))]),
            .consumer("jobs", .sendOnce([(UInt128(1), Command.unstampedPayload(of: draft))])),
        ]
        let told = Told<ConsumerOutcome>()
        for (id, request) in zip(UInt64(100)..., requests) {
            let call = ConsumerCall(
                id: id,
                request: request,
                now: replica.now,
                hold: .seconds(5),
                completion: told.record
            )
            replica.turn(.consumers(.call(call)))
        }
        XCTAssertTrue(told.all.isEmpty, "\(told.all)")
        replica.turn(.diskSpace(plenty))
        try replica.writeAll()
        XCTAssertEqual(told.all.count { if case .success = $0 { true } else { false } }, 2)
    }

    func testConsumerWithManyRetriesGetsNoNewMessagesOnAFullDisk() throws {
        let queue = try ConsumerFixture { $0.keep = true }
        try queue.send(1001)
        var leases: [Lease] = []
        while leases.count < 1000 { leases += try queue.lease(1000 - leases.count) }
        try queue.run(.nack(leases, delay: .seconds(60)))
        let plenty = queue.replica.core.disk.diskSpace
        var scarce = plenty
        scarce.proposalBytes = 8 << 20
        queue.replica.turn(.diskSpace(scarce))
        XCTAssertEqual(try queue.lease(), [])
        queue.replica.turn(.diskSpace(plenty))
        XCTAssertEqual(try queue.lease().count, 1)
    }

    func testPolicyCopiesNoSurvivorWhileCarryingIsForbidden() throws {
        try setRule("audit")
        for recipient in ["chat", "audit", "chat"] { try send(to: recipient) }
        try change(.policy(RetentionPolicy(maxAge: 60_000)))
        let later = Timestamp(millisecondsSinceEpoch: replica.core.clock.time.millisecondsSinceEpoch + 120_000)
        for mayCarry in [true, false] {
            let step = CleaningRun(
                steps: [.enforcePolicy],
                judge: RetentionJudge(replica.core.applier.state, now: later, cutoffs: Cutoffs(), tuning: .init()),
                tuning: RetentionTuning(),
                allowance: .init(mayCarry: mayCarry, writeBudget: 1 << 20)
            )
            let result = try step.run(in: replica.directory.log)
            XCTAssertEqual(result.carries.flatMap(\.items).count, mayCarry ? 1 : 0)
            XCTAssertEqual(result.isBlocked, !mayCarry)
        }
    }

    func testStorageErrorOfTheCleanerIsLoggedOnceAMinute() throws {
        try send(60, to: "audit")
        let paths = try replica.disk.list("log").map { "log/" + $0 }
        replica.disk.spoil(9000..<15000, of: try XCTUnwrap(paths.first { try (replica.disk.size($0) ?? 0) > 15000 }))
        try setRule("audit")
        try run(for: 50)
        XCTAssertEqual(replica.shell.warnings.filter { $0.contains("compact") }, ["can't compact the log; retrying"])
    }
}
