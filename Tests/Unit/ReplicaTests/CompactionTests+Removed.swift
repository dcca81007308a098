import TandemBroker
import XCTest

@testable import TandemConsumers
@testable import TandemReplica
@testable import TandemRetention

/// Queues that are removed, and those that continue them.
extension CompactionTests {
    private var state: ConsumerState { replica.core.consumers.snapshot.state }

    private func put(_ name: ExactText, for recipients: ExactText..., age: Duration? = .seconds(86400)) throws {
        var settings = ConsumerSettings()
        if recipients.count > 1 { settings.filter.recipients = recipients } else { settings.recipient = recipients[0] }
        (settings.keep, settings.removeHandled, settings.backoff) = (true, age, [])
        XCTAssertNotNil(try perform(.consumer(name, .put(settings))))
    }

    /// The caller may read only the recipient with the queue's name.
    private func putAsTenant(_ name: ExactText) throws {
        var settings = ConsumerSettings(recipient: name)
        (settings.keep, settings.removeHandled) = (true, .seconds(30))
        let operation = ConsumerOperation.set(
            start: .after(0),
            { [settings] _ in .success(settings) },
            readable: { $0.recipientNames == [name] }
        )
        XCTAssertNotNil(try perform(.consumer(name, operation)))
    }

    private func remove(_ name: ExactText) throws { XCTAssertNotNil(try perform(.consumer(name, .remove))) }

    /// Runs all jobs of a queue, and returns their number.
    private func runAll(of name: ExactText) throws -> Int {
        let leases = try lease(1000, from: name)
        if !leases.isEmpty { try perform(.consumer(name, .ack(leases))) }
        return leases.count
    }

    /// Leaves one dead letter, five handled jobs, one leased job and three unread ones.
    private func removeBusyQueue(age: Duration = .seconds(86400)) throws {
        try put("jobs", for: "jobs", age: age)
        try send(10, to: "jobs")
        try perform(.consumer("jobs", .nack(lease(1, from: "jobs"), dead: true)))
        try handle(5, of: "jobs")
        _ = try lease(1, from: "jobs")
        try remove("jobs")
    }

    func testAnyNameContinuesARemovedQueue() throws {
        for name: ExactText in ["jobs", "other"] {
            try start()
            try removeBusyQueue()
            XCTAssertEqual(state.consumerCount, 0)
            XCTAssertEqual(try ConsumerState(decoding: state.encoded[...]), state)
            XCTAssertLessThanOrEqual(state.encoded.count, state.encodedSize)
            try send(2, to: "jobs")
            try put(name, for: "jobs")
            XCTAssertEqual(state[name]?.counts, OpenCounts(leased: 0, waiting: 1, dead: 1))
            XCTAssertEqual(try runAll(of: name), 6)
            try perform(.consumer(name, .seek(.after(0))))
            XCTAssertEqual(try runAll(of: name), 12)
        }
    }

    func testAQueueStartsAgainWithoutCleanupOrAsASecondReader() throws {
        try put("audit", for: "jobs", age: nil)
        try removeBusyQueue()
        try put("second", for: "jobs")
        XCTAssertEqual(try [runAll(of: "second"), runAll(of: "audit")], [10, 10])
        try remove("audit")
        try put("audit", for: "jobs", age: nil)
        XCTAssertEqual(try runAll(of: "audit"), 10)
    }

    func testAReplacedQueueReturnsDrainingAndContinuesItsRemovedReplacement() throws {
        try removeBusyQueue()
        try put("other", for: "jobs")
        try put("jobs", for: "jobs")
        try send(2, to: "jobs")
        XCTAssertEqual(try [runAll(of: "jobs"), runAll(of: "other")], [0, 6])
        for name: ExactText in ["jobs", "other"] { try remove(name) }
        try send(3, to: "jobs")
        try put("jobs", for: "jobs")
        XCTAssertEqual(try runAll(of: "jobs"), 3)
        XCTAssertEqual(state["jobs"]?.counts.dead, 1)
    }

    func testRemovedQueuesAreMergedAndSplitAtTheirOwnPositions() throws {
        for name: ExactText in ["a", "b"] { try put(name, for: name) }
        for recipient in ["a", "b", "c", "a", "b"] { try send(2, to: recipient) }
        try handle(1, of: "a")
        try handle(3, of: "b")
        for name: ExactText in ["a", "b"] { try remove(name) }
        try put("all", for: "a", "b", "c")
        XCTAssertEqual(try runAll(of: "all"), 3 + 1 + 2)
        try remove("all")
        for recipient in ["a", "b", "c"] { try send(1, to: recipient) }
        for name: ExactText in ["a", "b", "c"] { try put(name, for: name) }
        XCTAssertEqual(try [runAll(of: "a"), runAll(of: "b"), runAll(of: "c")], [1, 1, 1])
    }

    func testANewNameRepeatsNoJobOfAQueueThatDrainedWithoutAReplacement() throws {
        try put("jobs", for: "jobs")
        try send(2, to: "jobs")
        try perform(.setup(SetupTransaction([.drain("jobs")])))
        XCTAssertEqual(try runAll(of: "jobs"), 2)
        try remove("jobs")
        try send(3, to: "jobs")
        try put("other", for: "jobs")
        XCTAssertEqual(try runAll(of: "other"), 3)
    }

    func testANarrowerQueueGetsNoOpenMessageOfOtherRecipients() throws {
        try put("a", for: "a", "secret")
        try send(1, to: "secret")
        try perform(.consumer("a", .release(lease(1, from: "a"))))
        for recipient in ["a", "secret"] { try send(1, to: recipient) }
        try remove("a")
        try putAsTenant("a")
        XCTAssertEqual(try runAll(of: "a"), 1)
        try put("secret", for: "secret")
        XCTAssertEqual(try runAll(of: "secret"), 2, "the retry and the unread job")
    }

    func testNoCleanupDeletesTheJobsThatStayWithARemovedQueue() throws {
        try put("a", for: "a", "secret", age: .seconds(30))
        try send(60, to: "a")
        try perform(.consumer("a", .nack(lease(1, from: "a"), dead: true)))
        try handle(58, of: "a")
        _ = try lease(1, from: "a")
        try remove("a")
        try putAsTenant("a")
        try run(for: 120, step: 10)
        XCTAssertEqual(try stored("a").count, 2)
    }

    func testAQueueWithoutCleanupThatContinuesARemovedOneIsRememberedToo() throws {
        try removeBusyQueue()
        try put("jobs", for: "jobs", age: nil)
        XCTAssertEqual(try runAll(of: "jobs"), 4)
        try remove("jobs")
        try send(1, to: "jobs")
        try put("jobs", for: "jobs")
        XCTAssertEqual(try runAll(of: "jobs"), 1)
        XCTAssertEqual(state["jobs"]?.counts.dead, 1)
    }

    func testCleanupOfARemovedQueueFreesOnlyItsHandledJobs() throws {
        try put("jobs", for: "jobs", age: .seconds(30))
        try send(60, to: "jobs")
        try perform(.consumer("jobs", .nack(lease(1, from: "jobs"), dead: true)))
        try handle(57, of: "jobs")
        try remove("jobs")
        try run(for: 120, step: 10)
        XCTAssertEqual(try stored("jobs").count, 3)
        try change(.policy(RetentionPolicy(maxAge: 1000)))
        try run(for: 80, step: 10)
        XCTAssertEqual(try stored("jobs"), [])
        try put("jobs", for: "jobs")
        XCTAssertEqual(state["jobs"]?.counts, OpenCounts())
    }

    func testCleanupOfARemovedQueueSparesJobsThatOnlyAnotherReaderHasHandled() throws {
        try put("audit", for: "jobs", age: nil)
        try put("jobs", for: "jobs", age: .seconds(30))
        try send(60, to: "jobs")
        for name: ExactText in ["jobs", "audit"] { try handle(60, of: name) }
        // The cleanup of the first removal extends beyond the position of the replay.
        try remove("jobs")
        try put("jobs", for: "jobs", age: .seconds(30))
        try perform(.consumer("jobs", .seek(.after(0))))
        try handle(57, of: "jobs")
        try remove("jobs")
        try run(for: 120, step: 10)
        XCTAssertEqual(try stored("jobs").count, 3)
    }

    func testARemovedQueueIsForgottenInTimeForAnErasure() throws {
        try removeBusyQueue()
        try change(.policy(RetentionPolicy(), RetentionOptions(eraseWithin: 800_000)))
        try run(for: 80, step: 10)
        XCTAssertFalse(state.isEmpty)
        try run(for: 40, step: 10)
        XCTAssertTrue(state.isEmpty)
    }

    func testADrainedQueueDisappearsOnceItHasNoJobAndNoWorker() throws {
        try put("jobs", for: "jobs")
        try send(1, to: "jobs")
        try send(1, to: "unrelated")
        let settings = try XCTUnwrap(state["jobs"]?.settings)
        try perform(.setup(SetupTransaction([.drain("jobs"), .cutOver("new", settings)])))
        try run(for: 9000, step: 600)
        for jobs in [1, 0, 0] {
            XCTAssertEqual(try runAll(of: "jobs"), jobs)
            try run(for: 3000, step: 600)
            XCTAssertNotNil(state["jobs"])
        }
        try run(for: 3000, step: 600)
        XCTAssertNil(state["jobs"])
        try put("jobs", for: "jobs")
        XCTAssertEqual(state["jobs"]?.isDraining, true)
    }
}
