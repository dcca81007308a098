import ConsumerTestSupport
import TandemBroker
import TandemConsumers
import TandemFormat
import TandemRaft
import TandemSimulatedDisk
import TandemStateMachine
import TandemStorage
import XCTest

@testable import TandemReplica
@testable import TandemRetention

/// The cleaner on a single node, with the disk work run by hand.
final class CompactionTests: XCTestCase {
    var replica: TestReplica!
    /// The most space that was in use on a limited disk. Nil if the replica does not learn how much is left.
    var peakBytes: Int?
    /// How long a write may wait for a primary. It is zero for a forwarded one.
    var holdTime = Duration.seconds(5)
    /// Whether the usage ledger can find a recipient's messages, as with a message index.
    var hasSearch = false
    private var calls: UInt64 = 0

    override func setUpWithError() throws { try start() }

    /// - Parameter format: the latest format that the node reads, as if it ran an earlier release.
    func start(
        format: Format = .latest,
        segmentBytes: Int = 8192,
        _ configure: (inout RetentionTuning) -> Void = { _ in }
    ) throws {
        var tuning = ReplicaSettings.Tuning()
        tuning.retention.blockBytes = 2000
        tuning.retention.sampleCount = 32
        configure(&tuning.retention)
        let raft = RaftSettings(reads: format)
        replica = try TestReplica(["a"], format: format, tuning: tuning, raft: raft, segmentBytes: segmentBytes)
        replica.core.context.step(.campaign)
        try run(for: 1)
    }

    var broker: Broker { replica.core.applier.broker }

    /// Completes all writes, reads and disk work, and then the work that these cause.
    func settle() throws {
        replica.turn()
        while !replica.shell.written.isEmpty || !replica.shell.work.isEmpty || !replica.shell.reads.isEmpty {
            try replica.writeAll()
            reportSpace()
            if !replica.shell.reads.isEmpty {
                let (read, token) = replica.shell.reads.removeFirst()
                replica.turn(.consumers(.candidates(token: token, try candidates(read))))
            }
            guard !replica.shell.work.isEmpty else { continue }
            replica.turn(.diskWork(replica.shell.work.removeFirst().run(in: replica.directory, search: search) {}))
            XCTAssertNil(replica.core.retention.brokenInvariant)
            reportSpace()
        }
    }

    private func candidates(_ read: CandidateRead) throws -> Candidates {
        try Candidates(of: read, among: stored()) {
            try LogContents(broker).payload(of: $0, in: replica.directory.log)
        }
    }

    func run(for seconds: Int, step: Int = 2) throws {
        for _ in stride(from: 0, to: seconds, by: step) {
            replica.turn(after: .seconds(step))
            try settle()
        }
    }

    func stored(_ recipient: String? = nil) throws -> [Message] {
        var payloads = PayloadReader(LogContents(broker), in: replica.directory.log)
        // Leave out the ids that a restore has skipped.
        let blocks = try broker.directory.blocks.map { try LogContents(broker).read($0, in: replica.directory.log) }
        let carried: [UInt64] = blocks.flatMap(\.items).map(\.id)
        let ids: [UInt64] = carried + Array(broker.floor + 1..<broker.appliedIndex + 1)
        return try ids.compactMap { try Message(payloads.payload(of: $0), id: $0) }
            .filter { recipient == nil || $0.recipient == recipient }
    }

    @discardableResult
    func send(_ count: Int = 1, to recipient: String, key: String? = nil) throws -> WriteOutcome {
        try send(count, to: recipient, under: key.flatMap { IdempotencyKey($0) })
    }

    func send(_ count: Int = 1, to recipient: String, under key: IdempotencyKey?) throws -> WriteOutcome {
        let told = Told<WriteOutcome>()
        let draft = Draft(sender: "alice", recipient: recipient, content: String(repeating: "x", count: 300))
        let payloads = Command.unstampedPayloads(of: [draft], key: key)
        for _ in 0..<count {
            let deadline = replica.now + holdTime
            let proposal = MessageProposal(payloads, key: key, copies: 1)
            replica.turn(.write(.init(proposal, holdUntil: deadline, completion: told.record)))
        }
        try settle()
        return try XCTUnwrap(told.all.last)
    }

    @discardableResult
    func perform(_ request: ConsumerRequest, settles: Bool = true) throws -> ConsumerResult? {
        let told = Told<ConsumerOutcome>()
        calls += 1
        let call = ConsumerCall(
            id: calls,
            request: request,
            now: replica.now,
            hold: .seconds(5),
            completion: told.record
        )
        replica.turn(.consumers(.call(call)))
        if settles { try settle() } else { try replica.writeAll() }
        guard case .success(let result, _)? = told.all.first else { return nil }
        return result
    }

    func createQueue(_ name: ExactText, keep: Bool = true, settles: Bool = true) throws {
        var settings = ConsumerSettings(recipient: name)
        settings.keep = keep
        try perform(.consumer(name, .put(settings)), settles: settles)
    }

    func lease(_ count: Int, from name: ExactText) throws -> [Lease] {
        guard case .leased(let leased)? = try perform(.consumer(name, .lease(max: count))) else { return [] }
        return leased.map(\.lease)
    }

    func handle(_ count: Int, of name: ExactText) throws {
        XCTAssertEqual(try perform(.consumer(name, .ack(lease(count, from: name)))), .done)
    }

    func change(_ change: RetentionChange, settles: Bool = true) throws {
        let told = Told<DirectiveOutcome>()
        replica.turn(.retain(change, completion: told.record))
        if settles { try settle() } else { try replica.writeAll() }
        XCTAssertEqual(told.all, [.set])
    }

    func setRule(_ recipient: ExactText, _ configure: (inout RetentionRule) -> Void = { _ in }) throws {
        var rule = RetentionRule(name: recipient, recipient: recipient, isPrefix: false)
        configure(&rule)
        try change(.setRule(rule))
    }

    /// Returns the result of the next run that has carries, without giving it to the replica.
    func delayedRun() throws -> DiskWork.Outcome {
        for _ in 0..<100 {
            if replica.shell.work.isEmpty { replica.turn(after: .seconds(2)) }
            guard !replica.shell.work.isEmpty else { continue }
            let outcome = replica.shell.work.removeFirst().run(in: replica.directory) {}
            if case .cleaned(let result?) = outcome, !result.carries.isEmpty { return outcome }
            replica.turn(.diskWork(outcome))
        }
        return try XCTUnwrap(nil, "no run has carries")
    }

    func testHandledJobsAreRemovedDespiteAnOlderDeadLetterAndAnUnreadQueue() throws {
        try createQueue("jobs")
        try createQueue("unread")
        try setRule("jobs") { $0.untilHandled = true }
        try send(to: "jobs")
        try perform(.consumer("jobs", .nack(lease(1, from: "jobs"), dead: true)))
        try send(2, to: "unread")
        try send(2, to: "audit")
        let survivors = try stored()
        for _ in 0..<5 {
            try send(60, to: "jobs")
            try handle(60, of: "jobs")
            try run(for: 12)
        }
        XCTAssertEqual(try stored(), survivors)
        XCTAssertEqual(broker.messageCount, 5)
        XCTAssertLessThanOrEqual(replica.directory.log.storedBytes, 4 * 8192)
        XCTAssertEqual(LogContents(broker).lastRemoved(for: nil), 0, "handled jobs are no gap")
        XCTAssertEqual(try lease(5, from: "unread").count, 2)

        let last = broker.appliedIndex
        try perform(.consumer("unread", .remove))
        try run(for: 120, step: 10)
        XCTAssertLessThanOrEqual(broker.appliedIndex, last + 3, "an idle cleaner writes nothing")
    }

    func testHandledJobsAreRemovedOnAFullDisk() throws {
        try createQueue("jobs")
        try send(100, to: "jobs")
        try handle(100, of: "jobs")
        var full: DiskSpace = replica.directory.diskSpace
        (full.acceptsProposals, full.proposalBytes) = (false, 0)
        replica.turn(.diskSpace(full))
        try setRule("jobs") { $0.untilHandled = true }
        try run(for: 30)
        XCTAssertEqual(broker.messageCount, 0)
        XCTAssertLessThanOrEqual(replica.directory.log.storedBytes, 2 * 8192)
    }

    func testBusyQueueExceedingMaxBytesDoesNotEvictJobsOfOtherQueues() throws {
        try createQueue("busy")
        try createQueue("quiet")
        try change(.policy(RetentionPolicy(maxBytes: 40_000), RetentionOptions(refusesWhenFull: false)))
        try send(5, to: "quiet")
        for _ in 0..<10 {
            try send(30, to: "busy")
            try run(for: 4)
        }
        XCTAssertEqual(try stored("quiet").count, 5)
        XCTAssertLessThan(replica.directory.log.storedBytes, 40_000 + 3 * 8192)
        XCTAssertEqual(replica.core.metrics.unhandledRemovals.recent, ["busy": 300 - (try stored("busy").count)])
        XCTAssertEqual(["busy", "quiet"].map { replica.core.consumers.snapshot[$0]?.gap }, [true, false])
    }

    func testLargestQueueLosesNoJobBecauseThePolicyRefusesWritesByDefault() throws {
        try createQueue("busy")
        try change(.policy(RetentionPolicy(maxBytes: 40_000)))
        try send(90, to: "busy")
        try run(for: 14)
        guard case .notAccepted(.recipientFull("busy", .share)) = try send(to: "busy") else {
            return XCTFail("accepted")
        }
        guard case .committed = try send(to: "other") else { return XCTFail("refused") }
        try handle(90, of: "busy")
        try run(for: 4)
        guard case .committed = try send(to: "busy") else { return XCTFail("still refused") }
    }

    func testRetentionLimitIsAppliedExactlyToCompactedMessages() throws {
        try createQueue("jobs")
        try send(to: "jobs")
        try send(20, to: "chat")
        for id in 1...60 {
            guard case .committed(let ids, _, _) = try send(to: "noise") else { return XCTFail("\(id) was refused") }
            try perform(.deleteMessage(ids.lowerBound))
        }
        try run(for: 12)
        XCTAssertEqual(broker.directory.messageCount, 21)
        let chat = try stored("chat")
        // Deleted messages count until they are compacted.
        let deleted = broker.messageCount - 21
        try change(.policy(RetentionPolicy(maxMessages: 7 + deleted)))
        try run(for: 2)
        XCTAssertEqual(try stored("chat"), chat.suffix(7))
        XCTAssertEqual(try stored("jobs").count, 1)
        XCTAssertEqual(LogContents(broker).lastRemoved(for: "chat"), chat[12].id)
        XCTAssertLessThan(broker.forgottenThrough, try stored("jobs")[0].id)
    }

    func testMessageLimitRemovesUnhandledJobsOnlyIfTheRuleDropsWhenFull() throws {
        try createQueue("jobs")
        try send(30, to: "jobs")
        try setRule("jobs") { $0.limits.maxMessages = 4 }
        try run(for: 24)
        let jobs = try stored("jobs")
        XCTAssertEqual(jobs.count, 30)
        try setRule("jobs") {
            $0.limits.maxMessages = 4
            $0.whenFull = .drop
        }
        try run(for: 24)
        XCTAssertEqual(try stored("jobs"), jobs.suffix(4))
        XCTAssertEqual(LogContents(broker).lastRemoved(for: "audit"), 0)
        XCTAssertEqual(try lease(10, from: "jobs").map(\.id), jobs.suffix(4).map(\.id))
    }

    func testOnlyWritesToAFullRecipientAreRefusedUntilItsJobsAreHandled() throws {
        try createQueue("jobs")
        try setRule("jobs") {
            $0.untilHandled = true
            $0.limits.maxMessages = 3
            $0.whenFull = .refuse
        }
        try send(2, to: "jobs")
        try send(to: "jobs", key: "third")
        try assertRefuses("jobs", .unhandled(3))
        guard case .repeated = try send(to: "jobs", key: "third") else { return XCTFail("a retry was refused") }
        guard case .committed = try send(to: "other") else { return XCTFail("another recipient was refused") }
        let leases = try lease(2, from: "jobs")
        guard case .notAccepted = try send(to: "jobs") else { return XCTFail("leased jobs did not count") }
        try perform(.consumer("jobs", .ack(leases)))
        guard case .committed = try send(2, to: "jobs") else { return XCTFail("handled jobs still count") }
        guard case .notAccepted = try send(to: "jobs") else { return XCTFail("the quota was exceeded") }
    }

    func testSmallDeadLettersCountTowardsTheByteQuotaAtTheirActualSize() throws {
        try createQueue("jobs")
        let small = Draft(sender: "alice", recipient: "jobs", content: "")
        try perform(.schedule(Array(repeating: (small, .after(.zero)), count: 20)))
        try run(for: 4)
        let leases = try lease(20, from: "jobs")
        XCTAssertEqual(leases.count, 20)
        try perform(.consumer("jobs", .nack(leases, dead: true)))
        try setRule("jobs") {
            $0.untilHandled = true
            $0.limits.maxBytes = 2000
            $0.whenFull = .refuse
        }
        try run(for: 2)
        for number in 1...20 {
            guard case .committed = try send(to: "jobs") else { return XCTFail("job \(number) was refused") }
            try handle(1, of: "jobs")
        }
    }

    func testAgeLimitRemovesAMessageProtectedByAConsumerOnceItIsHandled() throws {
        try createQueue("jobs")
        try setRule("audit")
        try send(to: "jobs")
        try send(100, to: "audit")
        try change(.policy(RetentionPolicy(maxAge: 1000)))
        try run(for: 24)
        try handle(1, of: "jobs")
        try run(for: 14)
        XCTAssertEqual(try stored("jobs"), [])
    }

    func testIdempotencyKeyIsKeptForTenMinutesAfterItsJobIsRemoved() throws {
        try createQueue("jobs")
        try setRule("jobs") { $0.untilHandled = true }
        guard case .committed(let ids, _, _) = try send(to: "jobs", key: "k") else { return XCTFail("refused") }
        try send(20, to: "jobs")
        try handle(21, of: "jobs")
        try run(for: 12)
        XCTAssertEqual(try stored(), [])
        guard case .repeated(ids, _) = try send(to: "jobs", key: "k") else { return XCTFail("stored twice") }
        let reloaded = try KeyTable.read(
            from: replica.directory.log,
            LogContents(broker),
            through: .init(broker.appliedIndex)
        )
        XCTAssertEqual(reloaded[try XCTUnwrap(IdempotencyKey("k"))], ids)

        try run(for: 660, step: 20)
        try send(40, to: "jobs")
        try handle(40, of: "jobs")
        try run(for: 12)
        guard case .committed = try send(to: "jobs", key: "k") else { return XCTFail("the key was kept") }
    }

    func testCompactionRunIsDiscardedIfItsMessagesAreNeededAgain() throws {
        let revivals: [() throws -> Void] = [
            { try self.perform(.consumer("jobs", .seek(.after(0))), settles: false) },
            { try self.change(.removeRule("jobs"), settles: false) },
        ]
        for revive in revivals {
            try start()
            try createQueue("jobs")
            try setRule("jobs") { $0.untilHandled = true }
            try send(30, to: "jobs")
            try handle(30, of: "jobs")
            let outcome = try delayedRun()
            try revive()
            replica.turn(.diskWork(outcome))
            try run(for: 12)
            XCTAssertEqual(try stored().count, 30)
        }
    }

    func testDeletedMessageIsNotLeasedFromACacheAfterItsDeletionIsCompacted() throws {
        try createQueue("jobs", keep: false)
        try send(30, to: "jobs")
        let jobs = try stored()
        for job in jobs.dropFirst(2).dropLast() { try perform(.deleteMessage(job.id)) }
        let outcome = try delayedRun()
        XCTAssertEqual(try lease(1, from: "jobs").map(\.id), [jobs[0].id])
        replica.turn(.diskWork(outcome))
        try settle()
        XCTAssertTrue(replica.core.applier.consumers.deleted.isEmpty)
        XCTAssertEqual(try lease(30, from: "jobs").map(\.id), [jobs[1].id, jobs[29].id])
    }

    func testMessageDeletedDuringACompactionRunStaysDeleted() throws {
        try createQueue("jobs", keep: false)
        try send(30, to: "jobs")
        let jobs = try stored()
        for job in jobs.dropFirst(2).dropLast() { try perform(.deleteMessage(job.id)) }
        let outcome = try delayedRun()
        try perform(.deleteMessage(jobs[0].id))
        replica.turn(.diskWork(outcome))
        try replica.writeAll()
        XCTAssertEqual(try stored().prefix(2), jobs.prefix(2))
        XCTAssertTrue(replica.core.applier.consumers.deleted.contains(jobs[0].id))
        XCTAssertEqual(try lease(30, from: "jobs").map(\.id), [jobs[1].id, jobs[29].id])
    }

    func testInvariantsDetectADirectiveThatBypassesTheRemovalFence() throws {
        let directive = Directive.retain(RetentionPolicy(maxMessages: 5))
        replica.core.retention.propose(directive, for: ReplicaContext.ownTicket)
        XCTAssertNil(replica.core.retention.brokenInvariant)
        let proposal = Proposal(ticket: ReplicaContext.ownTicket, payloads: [directive.payload], kind: .directive)
        replica.core.context.step(.propose(proposal))
        XCTAssertEqual(
            replica.core.retention.brokenInvariant,
            "entry \(replica.core.node.lastIndex) has bypassed the removal fence"
        )
    }
}
