import TandemBroker
import TandemCollections
import TandemConsumers
import TandemRaft
import TandemStorage
import TestSelection
import XCTest

@testable import TandemReplica
@testable import TandemRetention

/// Limits that hold before compaction, and the size limits of queues.
extension CompactionTests {
    /// Stores so much live data that compaction does not pay.
    private func addBallast() throws { try send(150, to: "audit") }

    private func visible(_ recipient: String) throws -> [UInt64] {
        let limits = replica.core.applier.limits
        let live = try stored(recipient).filter { !replica.core.applier.consumers.deleted.contains($0.id) }
        return live.filter { limits?.visibility(of: $0, at: replica.core.clock.time).isVisible ?? true }.map(\.id)
    }

    private func departures(of name: ExactText) -> Departures { replica.core.consumers.snapshot.departures(of: name) }

    func testSizeLimitFollowsSendsDeletionsAndItsRule() throws {
        try addBallast()
        try setRule("room") { $0.limits.maxMessages = 3 }
        try send(6, to: "room")
        let ids = try stored("room").map(\.id)
        try run(for: 1, step: 1)
        XCTAssertEqual(try visible("room"), ids, "a subscriber has time for a burst")
        try run(for: 3, step: 1)
        XCTAssertEqual(try visible("room"), Array(ids[3...]))
        XCTAssertEqual(replica.core.cleaning.usage?.recipients.last?.amount.messages, 3)
        let saved = try UsageLedger(decoding: ledger.encoded)
        XCTAssertEqual(saved.windows.map(\.value.cutoff), [ids[2]])

        try setRule("room") { $0.limits.maxMessages = 2 }
        XCTAssertEqual(try visible("room"), Array(ids[4...]))
        try perform(.deleteMessage(ids[5]))
        try run(for: 2)
        XCTAssertEqual(try visible("room"), Array(ids[3...4]))
        try setRule("room") { $0.limits.maxBytes = 1024 }
        try run(for: 2)
        XCTAssertEqual(try visible("room"), Array(ids[1...4]))
        try createQueue("room", settles: false)
        XCTAssertEqual(try visible("room"), Array(ids[...4]), "keep protects at once")
        try change(.removeRule("room"))
        try run(for: 2)
        XCTAssertTrue(try ledger.windows.isEmpty && ledger.dirtyRecipients.isEmpty)
    }

    func testLeaseDropsAndCountsTheJobsBeyondALimit() throws {
        try addBallast()
        try createQueue("jobs")
        try send(6, to: "jobs")
        let ids = try stored("jobs").map(\.id)
        try perform(.consumer("jobs", .nack(lease(1, from: "jobs"))))
        try setRule("jobs") { ($0.limits.maxMessages, $0.whenFull) = (2, .drop) }
        try run(for: 4)
        XCTAssertEqual(try lease(10, from: "jobs").map(\.id), Array(ids[4...]))
        XCTAssertEqual(departures(of: "jobs").dropped, 4)
        XCTAssertEqual(replica.core.retention.unhandledRemovals.total, 4)
        XCTAssertEqual(replica.core.consumers.snapshot.outcome(of: ids[1], live: nil, in: "jobs"), .dropped)
        XCTAssertEqual(try stored("jobs").count, 6)

        try change(.policy(RetentionPolicy(), RetentionOptions(eraseWithin: 60_000)))
        try run(for: 60)
        XCTAssertEqual(try stored("jobs").count, 2)
        XCTAssertEqual(departures(of: "jobs").dropped, 4, "compaction does not count them again")
    }

    func testEmptyLeaseCountsTheJobsThatAreTooOld() throws {
        try addBallast()
        try createQueue("codes", keep: false)
        try setRule("codes") { $0.limits.maxAge = 1000 }
        try send(3, to: "codes")
        try run(for: 2)
        XCTAssertEqual(try lease(10, from: "codes"), [])
        XCTAssertEqual(departures(of: "codes").dropped, 3)
        XCTAssertEqual(replica.core.consumers.snapshot["codes"]?.gap, true)
    }

    func testQueueLimitCountsOnlyItsOwnUnhandledJobs() throws {
        for searches in [false, true] {
            try start { $0.talliesMax = 0 }
            hasSearch = searches
            try createQueue("slow") { $0.recipientPrefix = "shop." }
            try createQueue("shop") { $0.recipientPrefix = "shop." }
            try send(2, to: "shop.a")
            try run(for: 2)
            try update("shop") { $0.maxMessages = 3 }
            try assertAccepts("shop.b")
            try assertRefuses("shop.c", .queue(3))
            try assertAccepts("other")
            try handle(3, of: "shop")
            try send(3, to: "shop.c")
            try assertRefuses("shop.a", .queue(3))
            try update("shop") { ($0.maxMessages, $0.maxBytes) = (nil, 1400) }
            try assertAccepts("shop.a")
            try assertRefuses("shop.a", .queue(4))
        }
    }

    func testLedgerWaitsForThePeriodicCheckOnlyIfManyRecipientsRecur() throws {
        try skipUnlessExhaustive()
        try start(segmentBytes: 64 << 20)
        func sendToAll(bytes: Int) throws {
            let content = String(repeating: "x", count: bytes)
            for batch in 0..<6 {
                let drafts = (0..<1000).map { Draft(sender: "a", recipient: "u\(batch).\($0)", content: content) }
                let payloads = Command.unstampedPayloads(of: drafts)
                replica.turn(.write(.init(MessageProposal(payloads, copies: 1), holdUntil: replica.now) { _ in }))
                try settle()
            }
        }
        try sendToAll(bytes: 1000)
        XCTAssertFalse(try ledger.tallies.isEmpty, "new recipients are counted early")
        try run(for: 2)
        try sendToAll(bytes: 1)
        try run(for: 2)
        let basis = try ledger.basis
        try sendToAll(bytes: 1800)
        XCTAssertEqual(try ledger.basis, basis)
        try run(for: 1, step: 1)
        XCTAssertEqual(try ledger.tallies.map(\.value.stored.messages), Array(repeating: 3, count: 6000))
    }

    func testUsageOmitsAgedMessagesWhileTheClockIsNotTrusted() throws {
        replica = try TestReplica(["a"], isNewCluster: false)
        replica.shell.isClockSynchronized = false
        replica.core.context.step(.campaign)
        try run(for: 1)
        try addBallast()
        try setRule("codes") { $0.limits.maxAge = 20_000 }
        try setRule("room") { $0.limits = RetentionPolicy(maxAge: 20_000, maxMessages: 3) }
        func assertCounts(_ counts: [Int], line: UInt = #line) throws {
            let usage = try XCTUnwrap(replica.core.cleaning.usage)
            for (name, count) in zip(["codes", "room"], counts) {
                XCTAssertEqual(try visible(name).count, count, line: line)
                XCTAssertEqual(usage.recipients.first { $0.name.text == name }?.amount.messages ?? 0, count, line: line)
            }
        }
        for count in [4, 1] {
            for name in ["codes", "room"] { try send(count, to: name) }
            try run(for: 8)
        }
        try assertCounts([5, 3])
        try run(for: 8)
        try assertCounts([1, 1])
        try run(for: 8)
        try assertCounts([0, 0])
        XCTAssertNil(replica.core.clock.retentionTime)
        XCTAssertEqual(try ledger.finishedCount, 0, "no removal relies on this clock")
    }

    func testHiddenJobsTakeNoSpaceInAQueue() throws {
        func assertSpace(_ count: Int, line: UInt = #line) throws {
            try run(for: 4, step: 1)
            XCTAssertNil(try UsageLedger(decoding: ledger.encoded).differenceFromScan(of: replica.directory.log))
            for _ in 0..<count { try assertAccepts("shop.a", line: line) }
            try assertRefuses("shop.a", .queue(6), line: line)
        }
        for searches in [false, true] {
            try start()
            hasSearch = searches
            try addBallast()
            try createQueue("slow") { $0.recipientPrefix = "shop." }
            try createQueue("shop") { $0.recipientPrefix = "shop." }
            try setRule("shop.a") { ($0.limits.maxMessages, $0.whenFull) = (2, .drop) }
            try send(to: "shop.b")
            try send(4, to: "shop.a")
            try run(for: 6)
            try update("shop") { $0.maxMessages = 6 }
            try assertSpace(3)
            try assertSpace(3)
            try run(for: 6)
            try handle(10, of: "shop")
            try assertSpace(6)
            try run(for: 6)
            try setRule("shop.a") { ($0.limits.maxMessages, $0.whenFull) = (5, .drop) }
            try assertSpace(1)
            try change(.removeRule("shop.a"))
            try assertRefuses("shop.b", .queue(7))
            XCTAssertTrue(try ledger.droppedThrough.isEmpty)
        }
    }

    /// The cleaner counts from the log, and readers from the windows. An erasure shows what the cleaner keeps.
    func testReadersSeeWhatCompactionWouldKeepAfterRandomChanges() throws {
        try skipUnlessExhaustive()
        for seed in 1...UInt64(6) {
            var random = SplitMix64(seed: seed)
            try start { $0.talliesMax = [0, 100][Int(seed % 2)] }
            hasSearch = seed > 2
            try addBallast()
            for step in 0..<50 {
                try changeAtRandom(&random)
                if step % 7 == 0 { try update("jobs") { $0.maxMessages = $0.keep && step % 3 > 0 ? 20 : nil } }
                if step % 7 == 0 {
                    try setRule("jobs") {
                        ($0.limits.maxMessages, $0.whenFull) = (2 + seed % 3, seed > 4 ? .drop : nil)
                    }
                }
                if random.next(below: 2) == 0 { try run(for: 2) }
                guard try ledger.basis == broker.appliedIndex else { continue }
                XCTAssertNil(try ledger.differenceFromScan(of: replica.directory.log), "seed \(seed), step \(step)")
            }
            try run(for: 6)
            let shown = try visible("jobs")
            try change(.policy(RetentionPolicy(), RetentionOptions(eraseWithin: 60_000)))
            try run(for: 60, step: 4)
            XCTAssertEqual(try stored("jobs").map(\.id), shown, "seed \(seed)")
        }
    }
}
