import Foundation
import TandemBroker
import TandemCollections
import TandemConsumers
import TandemRaft
import TandemSimulatedDisk
import TandemStorage
import XCTest

@testable import TandemReplica
@testable import TandemRetention

/// The usage ledger with more recipients than tallies, and the cost of keeping it.
extension CompactionTests {
    var search: (any RecipientSearch)? { hasSearch ? ScanningSearch(replica.directory.log) : nil }

    func propose(_ drafts: [Draft], key: IdempotencyKey? = nil) {
        let payloads = Command.unstampedPayloads(of: drafts, key: key)
        let proposal = MessageProposal(payloads, key: key, copies: 1)
        replica.turn(.write(.init(proposal, holdUntil: replica.now + holdTime) { _ in }))
    }

    private func fillInboxes(_ count: Int, prefix: String = "user.") throws {
        propose((0..<count).map { Draft(sender: "alice", recipient: "\(prefix)\($0)", content: "hello") })
        try run(for: 4)
    }

    private func assertLedgerIsExact(line: UInt = #line) throws {
        try run(for: 6)
        XCTAssertTrue(try ledger.recount.isIdle, line: line)
        XCTAssertNil(try ledger.differenceFromScan(of: replica.directory.log), line: line)
    }

    func testResultsDisplaceNoRecipientFromTheReport() throws {
        try start { $0.talliesMax = 100 }
        try fillInboxes(150, prefix: "emails.results.")
        try send(to: "audit")
        try assertLedgerIsExact()
        XCTAssertEqual(try ledger.tallies.count, 4)
        XCTAssertEqual(replica.core.cleaning.usage?.recipients.first?.name, "audit")
        XCTAssertEqual(replica.core.cleaning.usage?.total.messages, 151)
    }

    func testPolicyRefusesTheSendersOfANewQueueAmongManyRecipients() throws {
        for isPrefix in [false, true] {
            try start { $0.talliesMax = 2 }
            try fillInboxes(5)
            try createQueue("jobs") {
                $0.sender = "alice"
                if isPrefix { $0.recipientPrefix = "job" } else { $0.recipient = "jobs" }
            }
            try send(40, to: "jobs")
            try run(for: 4)
            var options = RetentionOptions()
            options.refusesWhenFull = true
            try change(.policy(RetentionPolicy(maxBytes: 20_000), options))
            try assertLedgerIsExact()
            try assertRefuses("jobs", .share)
        }
    }

    func testInboxesUnderAnAgeLimitShareATallyAndLeaveNothingBehind() throws {
        try start { $0.talliesMax = 2 }
        try setRule("user.") { ($0.isPrefix, $0.limits.maxAge) = (true, 20_000) }
        try fillInboxes(100)
        XCTAssertEqual(try ledger.tallies.count, 3)
        try run(for: 60, step: 10)
        XCTAssertEqual(try stored(), [])
        XCTAssertEqual(try ledger.tallies.count + ledger.deadlines.count, 0)
    }

    func testNewQueueAndUnchangedRuleNeedNoRecount() throws {
        try start { $0.talliesMax = 2 }
        try setRule("user.") { $0.isPrefix = true }
        try fillInboxes(10)
        let earlier = try ledger
        try setRule("user.") { $0.isPrefix = true }
        XCTAssertTrue(try advanced(earlier).recount.isIdle)
        hasSearch = true
        try createQueue("user.7")
        try setQuota("user.8", 1)
        let later = try advanced(earlier)
        XCTAssertTrue(later.recount.isIdle)
        XCTAssertEqual(later.tally(of: "user.7")?[.unhandled].messages, 1)
        XCTAssertEqual(later.tally(of: "user.8")?[.unclaimed].messages, 1)
        try assertLedgerIsExact()
    }

    func testRecountOfAPoolLeavesOtherQuotasInForce() throws {
        try start { $0.talliesMax = 2 }
        try setQuota("jobs", 2)
        try send(2, to: "jobs")
        try fillInboxes(10)
        let earlier = try ledger
        try setRule("user.") { ($0.isPrefix, $0.limits.maxMessages) = (true, 5) }
        let later = try advanced(earlier)
        XCTAssertTrue(later.recount.covers(.recipient("user.7")))
        XCTAssertFalse(later.recount.covers(.recipient("jobs")))
        XCTAssertEqual(later.tally(of: "jobs")?[.unclaimed].messages, 2)
        try assertLedgerIsExact()
    }

    func testDeletionDuringARecountIsLeftToTheScan() throws {
        try send(2, to: "chat")
        try run(for: 4)
        var earlier = try ledger
        earlier.reset(["chat"])
        try perform(.deleteMessage(stored("chat")[0].id))
        XCTAssertNil(try advanced(earlier).tally(of: "chat"))
    }

    func testUsageFollowsALongMaxAgeWithinSeconds() throws {
        let age = 7 * 86_400
        for talliesMax in [0, 100] {
            try start { $0.talliesMax = talliesMax }
            try setRule("user.") { ($0.isPrefix, $0.limits.maxAge) = (true, UInt64(age) * 1000) }
            try setRule("chat") { ($0.limits.maxMessages, $0.limits.maxAge) = (100, UInt64(age) * 1000 + 1) }
            // With this much live data, compaction does not pay.
            try send(100, to: "other")
            for _ in 0..<8 {
                try send(to: "user.1")
                try send(to: "chat")
                try run(for: 20)
            }
            try run(for: age - 174, step: age - 174)
            for left in (0..<8).reversed() {
                try run(for: 20)
                XCTAssertEqual(replica.core.cleaning.usage?.total.messages, 100 + 2 * left)
                let saved = try UsageLedger(decoding: ledger.encoded)
                XCTAssertEqual(saved.agedThrough, try ledger.agedThrough)
                XCTAssertNil(try saved.differenceFromScan(of: replica.directory.log))
            }
            try setRule("user.") { $0.isPrefix = true }
            try assertLedgerIsExact()
        }
    }

    func testScheduledMessageLeavesThePoolWithItsRecipient() throws {
        try start { $0.talliesMax = 0 }
        hasSearch = true
        let later = (Draft(sender: "alice", recipient: "jobs", content: ""), Expiry.after(.seconds(3600)))
        try perform(.schedule([later, later]))
        try run(for: 4)
        let earlier = try ledger
        try setQuota("jobs", 1)
        XCTAssertTrue(try advanced(earlier).recount.isIdle)
        try assertLedgerIsExact()
        XCTAssertEqual(replica.core.cleaning.overbookedRecipients, ["jobs"])
    }

    func testMessagesThatAQueueRejectsTakeNoneOfItsQuota() throws {
        try createQueue("jobs") { ($0.recipient, $0.sender) = ("jobs", "bob") }
        try update("jobs") { $0.removeHandled = .zero }
        try setQuota("jobs", 3)
        try send(3, to: "jobs")
        try run(for: 40, step: 10)
        XCTAssertEqual(try stored().count, 3, "they stay while there is space")

        let job = Draft(sender: "bob", recipient: "jobs", content: "job")
        propose([job])
        for _ in 0..<60 { try assertAccepts("jobs") }
        try run(for: 40, step: 10)
        XCTAssertLessThan(try stored().count, 8, "they don't fill the disk")
        propose([job, job])
        try assertLedgerIsExact()
        try assertRefuses("jobs", .unhandled(3))
        XCTAssertEqual(try lease(5, from: "jobs").count, 3)
    }

    func testLargeLedgerIsSavedAgainAfterATrim() throws {
        try start { $0.readBytes = 4000 }
        try send(60, to: "chat")
        try fillInboxes(200)
        try setRule("chat") { $0.limits.maxAge = 1000 }
        try run(for: 30)
        XCTAssertGreaterThan(replica.directory.log.summary.base.index.rawValue, 10)
        XCTAssertTrue(try ledgerAfterRestart().recount.isIdle)
    }

    func testRestartDoesNotRepeatARecount() throws {
        try start { $0.readBytes = 4000 }
        try fillInboxes(200)
        try setRule("user.") { ($0.isPrefix, $0.limits.maxAge) = (true, 3_600_000) }
        try run(for: 10)
        XCTAssertTrue(try ledgerAfterRestart().recount.isIdle)
    }

    func testWriteWaitsForItsQuotaWhileTheLedgerLoads() throws {
        try setQuota("jobs", 2)
        try send(2, to: "jobs")
        let old: TestReplica = replica
        try old.directory.close()
        let storage = StorageSettings(preparesInBackground: false)
        let directory = try DataDirectory.open(on: old.disk, node: "a", incarnation: Incarnation(1), settings: storage)
        replica = try TestReplica(directory, on: old.disk, settings: old.core.settings, now: old.now)
        replica.core.context.step(.campaign)
        var updates: [DiskWork] = []
        for second in 0..<12 {
            if second == 3 { propose([Draft(sender: "alice", recipient: "jobs", content: "third")]) }
            replica.turn(after: .seconds(1))
            try replica.writeAll()
            while let work = replica.shell.work.popLast() {
                if case .updateUsage = work {
                    updates.append(work)
                } else {
                    replica.turn(.diskWork(work.run(in: directory) {}))
                }
            }
        }
        replica.shell.work = updates
        try run(for: 2)
        XCTAssertEqual(try stored().count, 2)
        XCTAssertEqual(replica.core.retention.quotas.refusedWrites, 1)
    }

    func testMessagesOfOneBatchAndRecipientCanDifferInStanding() throws {
        try createQueue("jobs") { ($0.recipient, $0.sender) = ("jobs", "bob") }
        let chat = Draft(sender: "alice", recipient: "chat", content: "hello")
        var expiring = chat
        expiring.expires = .after(.seconds(3600))
        propose(
            ["alice", "bob"].map { Draft(sender: $0, recipient: "jobs", content: "") } + [chat, chat, expiring, chat]
        )
        try replica.writeAll()
        try perform(.deleteMessage(XCTUnwrap(broker.lastID)))
        try assertLedgerIsExact()
    }

    func testSampleSkipsTheContentOfLargeMessages() throws {
        for isCarried in [false, true] {
            try start(segmentBytes: 1 << 20)
            var draft = Draft(sender: "alice", recipient: "audit", content: String(repeating: "x", count: 200_000))
            draft.expires = .after(.seconds(3600))
            propose([draft], key: IdempotencyKey("key"))
            try send(to: "chat")
            try perform(.deleteMessage(stored("chat")[0].id))
            if isCarried { try change(.policy(RetentionPolicy(), RetentionOptions(eraseWithin: 86_400_000))) }
            try run(for: 8)
            XCTAssertEqual(broker.directory.messageCount, isCarried ? 1 : 0)
            // Reading the content would now fail.
            for name in try replica.disk.list("log") where try (replica.disk.size("log/" + name) ?? 0) > 200_000 {
                replica.disk.spoil(100_000..<101_000, of: "log/" + name)
            }
            func liveBytes(at time: Timestamp?) throws -> Int {
                let judge = RetentionJudge(replica.core.applier.state, now: time, cutoffs: Cutoffs(), tuning: .init())
                return try GarbageEstimate(replica.directory.log, judge: judge, sampleCount: 32).liveBytes
            }
            XCTAssertGreaterThan(try liveBytes(at: nil), 180_000)
            XCTAssertEqual(try liveBytes(at: .latest), 0)
        }
    }
}
