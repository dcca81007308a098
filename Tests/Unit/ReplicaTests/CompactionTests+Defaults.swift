import TandemBroker
import TandemConsumers
import TandemRaft
import TandemStorage
import TestSelection
import XCTest

@testable import TandemReplica
@testable import TandemRetention

/// Under default settings, only an ack, an expiry or a request to drop it removes a job.
extension CompactionTests {
    private func createBilling(_ name: ExactText = "billing", matching kinds: [ExactText] = ["paid"]) throws {
        var settings = ConsumerSettings(recipient: "orders")
        settings.filter.match = ["kind": kinds]
        (settings.keep, settings.removeHandled) = (true, .zero)
        XCTAssertNotNil(try perform(.consumer(name, .put(settings))))
    }

    private func order(_ count: Int, kind: String) throws {
        var draft = Draft(sender: "shop", recipient: "orders", content: String(repeating: "x", count: 300))
        draft.attributes = ["kind": kind]
        for _ in 0..<count { propose([draft]) }
        try settle()
    }

    /// The kinds of the orders that an erasure leaves, which removes all that may be removed.
    private func remainingKinds() throws -> [String] {
        try change(.policy(broker.retention ?? RetentionPolicy(), RetentionOptions(eraseWithin: 86_400_000)))
        try run(for: 20)
        XCTAssertNil(try ledger.differenceFromScan(of: replica.directory.log))
        return try stored("orders").map { $0.attributes["kind"] ?? "" }
    }

    func testCleanupLeavesTheMessagesThatItsQueueRejectsWhateverHappensToTheQueue() throws {
        let changes: [(String, () throws -> Void)] = [
            ("no change", {}),
            ("removed", { try self.perform(.consumer("billing", .remove)) }),
            ("retired", { try self.perform(.consumer("billing", .retire)) }),
            ("other recipient", { try self.update("billing") { $0.recipient = "other" } }),
            ("wider match", { try self.update("billing") { $0.filter.match = [:] } }),
            ("other match", { try self.update("billing") { $0.filter.match = ["kind": ["open"]] } }),
        ]
        for (name, change) in changes {
            try start()
            try createBilling()
            try order(2, kind: "open")
            try order(3, kind: "paid")
            try handle(3, of: "billing")
            try change()
            XCTAssertEqual(try remainingKinds(), ["open", "open"], name)
        }
    }

    func testSuccessorOfARemovedQueueCleansUpOnlyItsOwnJobs() throws {
        for name in ["billing", "renamed"] as [ExactText] {
            try start()
            try createBilling()
            for kind in ["open", "refund", "paid"] { try order(2, kind: kind) }
            try handle(1, of: "billing")
            try perform(.consumer("billing", .remove))
            try createBilling(name, matching: ["paid", "refund"])
            let leases = try lease(10, from: name)
            XCTAssertEqual(leases.count, 3)
            try perform(.consumer(name, .ack(leases)))
            XCTAssertEqual(try remainingKinds(), ["open", "open"], name.text)
        }
    }

    func testPolicyCoversTheMessagesThatACleaningQueueRejects() throws {
        for (policy, left) in [(RetentionPolicy(maxAge: 1000), 0), (RetentionPolicy(maxMessages: 3), 3)] {
            try start()
            try createBilling()
            try change(.policy(policy))
            try order(5, kind: "paid")
            try order(20, kind: "open")
            try run(for: 20)
            XCTAssertEqual(try stored("orders").count, 5 + left)
            XCTAssertEqual(try lease(10, from: "billing").count, 5)
        }
    }

    func testSavedLedgerOfAnEarlierReleaseIsRejected() throws {
        try createBilling()
        try createQueue("jobs")
        try order(2, kind: "open")
        try send(2, to: "jobs")
        try run(for: 4)
        var bytes = try ledger.encoded
        XCTAssertTrue(try UsageLedger(decoding: bytes).recount.isIdle)
        // Version 0.15.0 had the same layout.
        bytes[0] = 6
        XCTAssertThrowsError(try UsageLedger(decoding: bytes))
    }

    /// Fills the disk with jobs that the queue `jobs` handles and cleans up. Returns how many were accepted.
    private func overwhelmWorker(of filter: MessageFilter, under policy: RetentionPolicy? = nil) throws -> Int {
        try startWithSmallBlocks()
        if let policy { try change(.policy(policy)) }
        try createQueue("jobs")
        try update("jobs") { $0.removeHandled = .zero }
        var settings = ConsumerSettings()
        settings.filter = filter
        try perform(.consumer("plain", .put(settings)))
        XCTAssertEqual(try lease(1, from: "plain"), [])
        // Most of it is the reserve for acks.
        limitDisk(toSpare: (16 << 20) + 300_000)
        for _ in 0..<45 {
            try send(20, to: "jobs")
            try perform(.consumer("jobs", .ack(lease(20, from: "jobs"))))
            try run(for: 2)
        }
        return Int(replica.core.consumers.snapshot.departures(of: "plain").dropped)
    }

    func testCleanupOnAFullDiskWaitsForAQueueWithoutKeepThatHasHadAWorker() throws {
        XCTAssertEqual(try overwhelmWorker(of: MessageFilter(recipient: "jobs")), 0)
        XCTAssertFalse(try accepts(20, to: "jobs"))
        try handle(1000, of: "plain")
        try run(for: 20)
        XCTAssertTrue(try accepts(20, to: "jobs"))
    }

    func testQueueWithoutKeepFillsNoDiskBeyondThePolicyOrIfItNamesNoRecipient() throws {
        try skipUnlessExhaustive()
        let named = MessageFilter(recipient: "jobs")
        let cases: [(MessageFilter, RetentionPolicy?)] = [
            (named, RetentionPolicy(maxAge: 10_000)), (named, RetentionPolicy(maxBytes: 100_000)),
            (MessageFilter(), nil),
        ]
        for (filter, policy) in cases {
            XCTAssertGreaterThan(try overwhelmWorker(of: filter, under: policy), 0)
            XCTAssertTrue(try accepts(20, to: "jobs"))
        }
    }

    private func moveDeadLetters(keep: Bool = true) throws {
        try start()
        try createQueue("jobs", keep: keep)
        try update("jobs") { $0.deadTo = "failed" }
        try send(3, to: "jobs")
        try perform(.consumer("jobs", .nack(lease(3, from: "jobs"), dead: true)))
        try send(to: "failed")
        try run(for: 2)
        XCTAssertEqual(try stored("failed").count, 4)
    }

    private func deadLettersAfterPolicy() throws -> Int {
        let policy = RetentionPolicy(maxAge: 1000)
        if broker.retention != policy { try change(.policy(policy)) }
        try run(for: 20)
        return try stored("failed").count
    }

    func testPolicyLeavesMovedDeadLettersForAsLongAsTheirQueueKeepsJobs() throws {
        try moveDeadLetters()
        XCTAssertEqual(try deadLettersAfterPolicy(), 3)
        try update("jobs") { $0.deadTo = "elsewhere" }
        XCTAssertEqual(try deadLettersAfterPolicy(), 3)

        try moveDeadLetters()
        try createQueue("renamed")
        try update("renamed") { $0.deadTo = "failed" }
        try perform(.consumer("jobs", .remove))
        XCTAssertEqual(try deadLettersAfterPolicy(), 3)
        try perform(.consumer("renamed", .remove))
        XCTAssertEqual(try deadLettersAfterPolicy(), 0)

        try moveDeadLetters(keep: false)
        XCTAssertEqual(try deadLettersAfterPolicy(), 0)
    }

    func testMovedDeadLettersLeaveByARuleOrAQueueOfTheirRecipientButNotByATap() throws {
        try moveDeadLetters()
        try createQueue("tap") { _ in }
        try handle(10, of: "tap")
        XCTAssertEqual(try deadLettersAfterPolicy(), 3)
        try setRule("failed") { $0.limits.maxAge = 1000 }
        XCTAssertEqual(try deadLettersAfterPolicy(), 0)

        for keep in [true, false] {
            try moveDeadLetters()
            try createQueue("failed", keep: keep)
            try handle(2, of: "failed")
            try run(for: 2)
            XCTAssertEqual(try deadLettersAfterPolicy(), keep ? 2 : 1)
        }
    }
}
