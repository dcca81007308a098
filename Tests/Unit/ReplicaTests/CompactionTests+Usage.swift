import TandemBroker
import TandemConsumers
import TandemRaft
import TandemSimulatedDisk
import TandemStorage
import TestSelection
import XCTest

@testable import TandemReplica
@testable import TandemRetention

/// The usage ledger and the quotas that rest on it.
extension CompactionTests {
    var ledger: UsageLedger { get throws { try XCTUnwrap(replica.core.retention.usage.ledger) } }

    func setQuota(_ recipient: ExactText, _ most: UInt64, untilHandled: Bool = true) throws {
        try setRule(recipient) {
            $0.untilHandled = untilHandled
            $0.limits.maxMessages = most
            $0.whenFull = .refuse
        }
    }

    func createQueue(_ name: ExactText, _ configure: (inout MessageFilter) -> Void) throws {
        var settings = ConsumerSettings()
        settings.keep = true
        configure(&settings.filter)
        try perform(.consumer(name, .put(settings)))
    }

    func assertAccepts(_ recipient: String, line: UInt = #line) throws {
        let outcome = try send(to: recipient)
        guard case .committed = outcome else { return XCTFail("\(outcome)", line: line) }
    }

    func assertRefuses(_ recipient: String, _ filling: QuotaRefusal, line: UInt = #line) throws {
        let outcome = try send(to: recipient)
        guard case .notAccepted(.recipientFull(recipient, filling)) = outcome else {
            return XCTFail("\(outcome)", line: line)
        }
    }

    private static let filters: [@Sendable (inout MessageFilter) -> Void] = [
        { ($0.recipient, $0.sender) = ("jobs", "alice") },
        { $0.recipients = ["jobs", "other"] },
        { $0.recipientPrefix = "job" },
    ]

    func testQuotaIsExactForEveryFilter() throws {
        holdTime = .zero
        for filter in Self.filters {
            try start()
            try createQueue("queue", filter)
            try setQuota("jobs", 3)
            for _ in 0..<8 {
                try assertAccepts("jobs")
                try perform(.consumer("queue", .ack(lease(1, from: "queue"))))
            }
            for _ in 0..<3 {
                try assertAccepts("jobs")
                try perform(.consumer("queue", .nack(lease(1, from: "queue"), dead: true)))
            }
            try assertRefuses("jobs", .unhandled(3))
        }
    }

    func testCollapsedAndExpiredMessagesLeaveTheLedgerWhenTheyArePassed() throws {
        var settings = ConsumerSettings(recipient: "jobs")
        (settings.keep, settings.collapse) = (true, true)
        try perform(.consumer("jobs", .put(settings)))
        try setQuota("jobs", 10)
        var draft = Draft(sender: "alice", recipient: "jobs", content: "job")
        draft.group = "key"
        var expiring = draft
        expiring.expires = .after(.seconds(1))
        let payloads = Command.unstampedPayloads(of: [expiring, draft, draft, draft])
        replica.turn(.write(.init(MessageProposal(payloads, copies: 1), holdUntil: replica.now) { _ in }))
        try replica.writeAll()
        // This ledger's time never reaches the expiry, as on a node whose retention does not trust the clock.
        let earlier = try advanced(ledger)
        XCTAssertEqual(earlier.tally(of: "jobs")?[.unhandled].messages, 4)
        try run(for: 4)
        XCTAssertEqual(try lease(5, from: "jobs").count, 1)
        XCTAssertEqual(try advanced(earlier).tally(of: "jobs")?[.unhandled].messages, 1)
    }

    func testLedgerFollowsMessagesThatAreStoredAndRemovedInOneAdvance() throws {
        try createQueue("jobs")
        try setRule("jobs") { $0.untilHandled = true }
        try run(for: 4)
        let earlier = try advanced(ledger)
        try send(60, to: "jobs")
        try perform(.consumer("jobs", .ack(lease(60, from: "jobs"))), settles: false)
        replica.turn(.diskWork(try delayedRun()))
        try replica.writeAll()
        XCTAssertLessThan(try stored("jobs").count, 60)
        XCTAssertNil(try advanced(earlier).differenceFromScan(of: replica.directory.log))
    }

    func advanced(_ ledger: UsageLedger) throws -> UsageLedger {
        let (state, log) = (replica.core.applier.state, replica.directory.log)
        return try LedgerAdvance(
            ledger,
            to: state,
            in: log,
            search: search,
            tuning: replica.core.settings.tuning.retention
        ).ledger
    }

    func testRefusalSaysWhatFillsTheQuota() throws {
        try createQueue("queue") { ($0.recipient, $0.sender) = ("unmatched", "bob") }
        try setQuota("unmatched", 2)
        try send(2, to: "unmatched")
        try assertRefuses("unmatched", .unclaimed(2))

        try createQueue("jobs")
        try setQuota("jobs", 2, untilHandled: false)
        try send(2, to: "jobs")
        try perform(.consumer("jobs", .ack(lease(2, from: "jobs"))))
        try assertRefuses("jobs", .handled(2))
        try setQuota("jobs", 2)
        try assertAccepts("jobs")
    }

    func testNewQuotaCountsTheExistingMessagesAtOnce() throws {
        try send(5, to: "jobs")
        var rule = RetentionRule(name: "jobs", recipient: "jobs", isPrefix: false)
        (rule.limits.maxMessages, rule.whenFull) = (5, .refuse)
        try change(.setRule(rule), settles: false)
        try assertRefuses("jobs", .unclaimed(5))
    }

    func testQuotaHoldsThroughConsecutiveRecounts() throws {
        try send(2, to: "jobs")
        try send(300, to: "audit")
        try setQuota("jobs", 2)
        for _ in 0..<2 {
            try createQueue("jobs")
            try assertRefuses("jobs", .unhandled(2))
            try perform(.consumer("jobs", .remove))
            try assertRefuses("jobs", .unclaimed(2))
        }
    }

    func testQuotaFreesSpaceAsMessagesAgeOrAreDeleted() throws {
        try setRule("chat") {
            $0.limits = RetentionPolicy(maxAge: 10_000, maxMessages: 2)
            $0.whenFull = .refuse
        }
        try send(2, to: "chat")
        try perform(.deleteMessage(stored("chat")[0].id))
        try run(for: 8)
        try assertAccepts("chat")
        try assertRefuses("chat", .unclaimed(2))
        replica.turn(after: .milliseconds(2200))
        try assertAccepts("chat")
        try assertRefuses("chat", .unclaimed(2))
    }

    func testQuotaIgnoresAgedMessagesWhileTheClockIsNotTrusted() throws {
        try setRule("chat") {
            $0.limits = RetentionPolicy(maxAge: 10_000, maxMessages: 2)
            $0.whenFull = .refuse
        }
        try send(2, to: "chat")
        try run(for: 8)
        replica.wallOffset = 3_600_000_000
        replica.turn(after: .seconds(1))
        try assertRefuses("chat", .unclaimed(2))
        replica.turn(after: .milliseconds(1200))
        XCTAssertNil(replica.core.clock.retentionTime)
        try assertAccepts("chat")
        XCTAssertEqual(try ledger.tally(of: "chat")?[.finished].messages, 0)
    }

    func testIdleNodeTakesNoSampleUntilItsClockIsTrusted() throws {
        var tuning = ReplicaSettings.Tuning()
        tuning.retention.sampleCount = 4
        replica = try TestReplica(["a"], tuning: tuning, isNewCluster: false)
        replica.shell.isClockSynchronized = false
        replica.core.context.step(.campaign)
        try run(for: 1)
        try send(20, to: "audit")
        try run(for: 200, step: 20)
        for _ in 0..<15 { replica.turn(after: .seconds(2)) }
        XCTAssertNil(replica.core.clock.retentionTime)
        XCTAssertEqual(replica.shell.work.count, 0)

        replica.shell.isClockSynchronized = true
        for _ in 0..<3 { replica.turn(after: .seconds(2)) }
        let isSampling = replica.shell.work.contains {
            if case .clean(let run) = $0 { run.steps.contains(.sample) } else { false }
        }
        XCTAssertTrue(isSampling)
    }

    func testScheduledMessagesBeyondAQuotaAreReported() throws {
        try setQuota("jobs", 2)
        let later = (Draft(sender: "alice", recipient: "jobs", content: ""), Expiry.after(.seconds(3600)))
        guard case .scheduled(let drafts)? = try perform(.schedule([later, later, later])) else { return XCTFail() }
        try run(for: 4)
        XCTAssertEqual(replica.core.cleaning.overbookedRecipients, ["jobs"])
        try perform(.cancelScheduled(drafts[0].number))
        try run(for: 4)
        XCTAssertEqual(replica.core.cleaning.overbookedRecipients, [])
    }

    func testIdleNodeReadsNothingAndAWriteUnderAQuotaReadsOnlyItself() throws {
        try createQueue("jobs")
        try setQuota("jobs", 100)
        try send(200, to: "audit")
        try run(for: 700, step: 100)
        let operations = replica.disk.operations
        for _ in 0..<30 { replica.turn(after: .seconds(2)) }
        XCTAssertEqual(replica.shell.work.count, 0)
        XCTAssertEqual(replica.disk.operations, operations)

        try send(to: "jobs")
        replica.turn(after: .seconds(2))
        for case .updateUsage(let update) in replica.shell.work {
            let ledger = try update.run(in: replica.directory).snapshot.ledger
            XCTAssertEqual(ledger.tally(of: "audit")?.version, try self.ledger.tally(of: "audit")?.version)
            return XCTAssertEqual(ledger.tally(of: "jobs")?[.unhandled].messages, 1)
        }
        XCTFail("the write was not counted")
    }

    /// The first update of a restarted node. It can count only one slice, so it is complete only if it uses the file.
    func ledgerAfterRestart() throws -> UsageLedger {
        let update = UsageUpdate(
            snapshot: nil,
            state: replica.core.applier.state,
            now: nil,
            tuning: replica.core.settings.tuning.retention,
            mayBeginRecount: true,
            maySave: false
        )
        return try update.run(in: replica.directory).snapshot.ledger
    }

    func testRestartedNodeContinuesFromTheSavedLedgerEvenAfterTrims() throws {
        try skipUnlessExhaustive()
        try start { $0.readBytes = 4000 }
        try createQueue("jobs")
        try setRule("jobs") { $0.untilHandled = true }
        try send(20, to: "audit")
        for _ in 0..<4 {
            try send(30, to: "jobs")
            try run(for: 2)
            try perform(.consumer("jobs", .ack(lease(29, from: "jobs"))))
            try run(for: 12)
        }
        XCTAssertGreaterThan(replica.directory.log.summary.base.index.rawValue, 50)
        try perform(.consumer("jobs", .ack(lease(1, from: "jobs"))))
        let restarted = try ledgerAfterRestart()
        XCTAssertTrue(restarted.recount.isIdle)
        XCTAssertEqual(restarted.tally(of: "jobs")?[.unhandled].messages, 3)
        XCTAssertNil(try restarted.differenceFromScan(of: replica.directory.log))

        replica.disk.flip(bit: 0, ofByte: 100, in: "usage")
        XCTAssertTrue(try ledgerAfterRestart().recount.isRebuilding)
    }

    func testErasureRemovesANameFromTheSavedLedger() throws {
        try start { $0.readBytes = 2000 }
        try change(.policy(RetentionPolicy(), RetentionOptions(eraseWithin: 60_000)))
        try send(to: "secret name")
        try send(20, to: "audit")
        try run(for: 4)
        func isSaved() -> Bool {
            String(decoding: replica.disk.bytes(of: "usage") ?? [], as: UTF8.self).contains("secret name")
        }
        XCTAssertTrue(isSaved())
        try perform(.deleteMessage(stored()[0].id))
        try run(for: 40)
        XCTAssertFalse(isSaved())
    }

    func testRecipientsBeyondTheLimitShareATallyUnlessTheyHaveARule() throws {
        try start { $0.talliesMax = 2 }
        for recipient in ["a", "b", "c", "d", "d"] { try send(to: recipient) }
        try run(for: 4)
        XCTAssertEqual(try ledger.tallies.map(\.key), [.pool(rule: ""), .recipient("a"), .recipient("b")])
        XCTAssertEqual(replica.core.cleaning.usage?.total.messages, 5)
        try setQuota("d", 2)
        try assertRefuses("d", .unclaimed(2))
    }

    func testLedgerEqualsAFullScanAfterRandomChanges() throws {
        try skipUnlessExhaustive()
        for seed in 1...UInt64(12) {
            var random = SplitMix64(seed: seed)
            try start {
                $0.readBytes = [1500, 20_000][Int(seed % 2)]
                $0.talliesMax = [0, 1, 100][Int(seed % 3)]
            }
            hasSearch = seed > 6
            for step in 0..<70 {
                try changeAtRandom(&random)
                if random.next(below: 3) == 0 { try run(for: 4, step: 4) }
                guard try ledger.basis == broker.appliedIndex else { continue }
                XCTAssertNil(try ledger.differenceFromScan(of: replica.directory.log), "seed \(seed), step \(step)")
            }
        }
    }

    private func removeRule(_ name: ExactText) throws {
        if broker.compaction.rules[name] != nil { try change(.removeRule(name)) }
    }

    func changeAtRandom(_ random: inout SplitMix64) throws {
        let name = ExactText(["jobs", "other"][Int(random.next(below: 2))])
        let id = 1 + random.next(below: broker.appliedIndex)
        let filter = Self.filters[Int(id % 3)]
        let age = [nil, Duration.zero, .seconds(6)][Int(random.next(below: 3))]
        switch random.next(below: 17) {
        case 12: try createQueue(name, keep: false)
        case 13, 14: try update(name) { ($0.keep, $0.removeHandled) = ($0.keep || age != nil, age) }
        case 15:
            try update(name) {
                $0.filter = MessageFilter()
                filter(&$0.filter)
            }
        case 16: if id % 2 == 0 { try perform(.consumer(name, .retire)) } else { try removeRule(name) }
        case 0: try createQueue(name, Self.filters[Int(random.next(below: 3))])
        case 1: try perform(.consumer(name, [.remove, .seek(.after(id)), .ackThrough(id)][Int(id % 3)]))
        case 2: try perform(.deleteMessage(id))
        case 3:
            try setRule(name) {
                $0.untilHandled = id % 2 == 0
                $0.limits = [RetentionPolicy(), RetentionPolicy(maxAge: 6000), .init(maxMessages: 3)][Int(id % 3)]
                $0.isPrefix = id % 5 == 0
            }
        case 4: try perform(.consumer(name, .nack(lease(1, from: name), dead: true)))
        case 5, 6, 7: try perform(.consumer(name, .ack(lease(3, from: name))))
        default: try send(3, to: name.text)
        }
    }
}
