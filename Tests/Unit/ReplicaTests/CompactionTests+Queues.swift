import TandemBroker
import TandemConsumers
import TandemRaft
import TestSelection
import XCTest

@testable import TandemReplica
@testable import TandemRetention

/// `removeHandled`, and the consumers that the removal of handled messages waits for.
extension CompactionTests {
    private var consumers: ConsumerSnapshot { replica.core.consumers.snapshot }

    @discardableResult
    func update(_ name: ExactText, _ edit: @escaping @Sendable (inout ConsumerSettings) -> Void) throws
        -> ConsumerResult?
    {
        let change = ConsumerOperation.change { current in
            var settings = current ?? ConsumerSettings()
            edit(&settings)
            return .success(settings)
        }
        return try perform(.consumer(name, change))
    }

    private func createSafeQueue(_ name: ExactText = "jobs", age: Duration = .zero, latest: Bool = false) throws {
        var settings = ConsumerSettings(recipient: "jobs")
        (settings.keep, settings.removeHandled) = (true, age)
        XCTAssertNotNil(try perform(.consumer(name, .put(settings, start: latest ? .latest : .after(0)))))
    }

    private func addReader() throws { try perform(.consumer("reader", .put(ConsumerSettings(recipient: "jobs")))) }

    private func storedAfterCleaning(_ recipient: String = "jobs") throws -> Int {
        try run(for: 80, step: 10)
        return try stored(recipient).count
    }

    func testQueueFreesHandledJobsAndKeepsTheOthersDespiteThePolicy() throws {
        try change(.policy(RetentionPolicy(maxAge: 1000, maxMessages: 1)))
        try createSafeQueue()
        try send(60, to: "jobs")
        try send(5, to: "other")
        try perform(.consumer("jobs", .nack(lease(1, from: "jobs"), dead: true)))
        try handle(55, of: "jobs")
        XCTAssertEqual(try storedAfterCleaning(), 5)
        XCTAssertEqual(try stored("other"), [])
        XCTAssertEqual(consumers["jobs"]?.gap, false)
    }

    func testLongestTimeCountsAndARuleOverridesIt() throws {
        try createSafeQueue()
        try createSafeQueue("slow", age: .seconds(100))
        try send(40, to: "jobs")
        for name in ["jobs", "slow"] { try handle(40, of: ExactText(name)) }
        XCTAssertEqual(try storedAfterCleaning(), 40)
        try setRule("jobs")
        XCTAssertEqual(try storedAfterCleaning(), 40)
        try change(.removeRule("jobs"))
        XCTAssertEqual(try storedAfterCleaning(), 0)
    }

    func testCleanupSparesMessagesFromBeforeTheQueuesStart() throws {
        try send(3, to: "jobs")
        try createSafeQueue(latest: true)
        try send(60, to: "jobs")
        try handle(60, of: "jobs")
        XCTAssertEqual(try storedAfterCleaning(), 3)
    }

    func testCleanupThatIsAddedLaterCoversEarlierJobs() throws {
        try send(40, to: "jobs")
        try createQueue("jobs", keep: false)
        try handle(40, of: "jobs")
        try update("jobs") { ($0.keep, $0.removeHandled) = (true, .zero) }
        XCTAssertEqual(try storedAfterCleaning(), 0)
    }

    func testCleanupSparesMovedDeadLettersThatItsFilterDoesNotMatch() throws {
        try createSafeQueue()
        try update("jobs") { $0.deadTo = "jobs.failed" }
        try createSafeQueue("billing")
        try update("billing") { ($0.recipient, $0.filter.recipientPrefix, $0.sender) = (nil, "jobs", "bob") }
        try send(60, to: "jobs")
        try perform(.consumer("jobs", .nack(lease(5, from: "jobs"), dead: true)))
        try handle(55, of: "jobs")
        XCTAssertEqual(try storedAfterCleaning(), 0)
        XCTAssertEqual(try stored("jobs.failed").count, 5)
    }

    func testRemovalWaitsForAConsumerWithoutKeep() throws {
        for usesRule in [false, true] {
            try start()
            if usesRule {
                try createQueue("jobs")
                try setRule("jobs") { $0.untilHandled = true }
            } else {
                try createSafeQueue()
            }
            try addReader()
            try send(40, to: "jobs")
            try handle(40, of: "jobs")
            XCTAssertEqual(try storedAfterCleaning(), 40)
            XCTAssertEqual(replica.core.retention.cleaner.status.usage?.total.heldMessages, 40)
            try handle(40, of: "reader")
            XCTAssertEqual(try storedAfterCleaning(), 0)
        }
    }

    func testConsumerWithoutKeepLosesItsOldestMessagesAtAQuota() throws {
        try createQueue("jobs")
        try addReader()
        try setRule("jobs") { ($0.untilHandled, $0.limits.maxMessages, $0.whenFull) = (true, 10, .refuse) }
        for _ in 0..<6 {
            XCTAssertTrue(try accepts(10, to: "jobs"))
            try handle(10, of: "jobs")
        }
        let left = try storedAfterCleaning()
        XCTAssertTrue((10..<20).contains(left), "\(left)")
        XCTAssertEqual(Int(consumers.departures(of: "reader").dropped), 60 - left)
        XCTAssertEqual(consumers["reader"]?.gap, true)
        XCTAssertTrue(consumers.departures(of: "jobs").isEmpty)
    }

    func testConsumerWithoutKeepOrWorkersDoesNotFillTheDisk() throws {
        try skipUnlessExhaustive()
        try startWithSmallBlocks()
        try createSafeQueue()
        try addReader()
        // Most of it is the reserve for acks.
        limitDisk(toSpare: (16 << 20) + 300_000)
        for round in 0..<60 {
            XCTAssertTrue(try accepts(20, to: "jobs"), "round \(round)")
            try handle(20, of: "jobs")
            try run(for: 2)
        }
        let dropped = consumers.departures(of: "reader").dropped
        XCTAssertGreaterThan(dropped, 0)
        XCTAssertEqual(Int(dropped) + (try stored("jobs").count), 1200)
    }

    func testPolicyReportsTheLossesOfAConsumerOnlyIfWorkersHaveUsedIt() throws {
        try createQueue("jobs", keep: false)
        try addReader()
        XCTAssertEqual(try lease(1, from: "jobs"), [])
        try send(20, to: "jobs")
        try change(.policy(RetentionPolicy(maxAge: 1000)))
        XCTAssertEqual(try storedAfterCleaning(), 0)
        XCTAssertEqual(consumers.withDepartures, ["jobs"])
        XCTAssertEqual(consumers.departures(of: "jobs").dropped, 20)
        XCTAssertEqual(replica.core.metrics.unhandledRemovals.recent, ["jobs": 20])
    }

    func testNewRecipientKeepsItsHistoryAndTheOldOneItsOpenJobs() throws {
        try send(2, to: "new")
        try createSafeQueue()
        try send(60, to: "jobs")
        try perform(.consumer("jobs", .nack(lease(1, from: "jobs"), dead: true)))
        try perform(.consumer("jobs", .ack(lease(59, from: "jobs"))), settles: false)
        try update("jobs") { $0.recipient = "new" }
        XCTAssertEqual(try storedAfterCleaning(), 1)
        XCTAssertEqual(try stored("new").count, 2)
        try perform(.consumer("jobs", .redrive(ids: nil)))
        try handle(1, of: "jobs")
        try run(for: 4)
        try send(60, to: "new")
        try handle(60, of: "jobs")
        XCTAssertEqual(try storedAfterCleaning(), 0)
        XCTAssertEqual(consumers.state.formerFilters(of: "jobs"), [])
        XCTAssertEqual(try stored("new").count, 2)
    }

    func testFormerRecipientFollowsTheCurrentSettingAndWaitsForOtherConsumers() throws {
        try skipUnlessExhaustive()
        for (age, left) in [(Duration.seconds(30), 0), (.seconds(9000), 40), (nil, 40)] {
            try start()
            try createSafeQueue(age: .seconds(20))
            try addReader()
            try send(40, to: "jobs")
            try handle(40, of: "jobs")
            try update("jobs") { $0.recipient = "new" }
            try update("jobs") { $0.removeHandled = age }
            try run(for: 40, step: 10)
            try send(200, to: "new")
            try perform(.consumer("jobs", .ack(lease(200, from: "jobs"))))
            XCTAssertEqual(try storedAfterCleaning(), 40)
            try handle(40, of: "reader")
            XCTAssertEqual(try storedAfterCleaning(), left)
        }
    }

    func testRetiredQueueFreesItsMessagesAndARemovedOneDoesNot() throws {
        for (operation, left) in [(ConsumerOperation.remove, 41), (.retire, 1)] {
            try start()
            try createSafeQueue()
            try send(40, to: "jobs")
            try perform(.consumer("jobs", operation))
            try send(1, to: "jobs")
            XCTAssertEqual(try storedAfterCleaning(), left)
        }
    }

    func testKeyOfAHookOutlivesItsMessageForThreeDays() throws {
        try skipUnlessExhaustive()
        for usesPolicy in [false, true] {
            try start()
            try createSafeQueue()
            let recipient = usesPolicy ? "other" : "jobs"
            try change(.policy(RetentionPolicy(maxAge: 1000)))
            let key = IdempotencyKey("delivery", scope: IdempotencyKey.hookScope)
            func deliverAndClean(after hours: Int) throws -> Bool {
                try run(for: hours * 3600, step: max(hours, 1) * 1800)
                try send(40, to: "jobs")
                try handle(100, of: "jobs")
                XCTAssertEqual(try storedAfterCleaning(recipient), 0)
                if case .committed = try send(to: recipient, under: key) { return true } else { return false }
            }
            XCTAssertEqual(try [0, 0, 70, 3].map(deliverAndClean), [true, false, false, true])
        }
    }
}
