import TandemBroker
import TandemConsumers
import TandemRaft
import TandemStateMachine
import TandemStorage
import XCTest

@testable import TandemReplica
@testable import TandemRetention

// The shell of these tests asks the cleaner to wait for the message index for ever.
extension CompactionTests {
    private var isErasing: Bool { LogContents(broker).isErasing }

    /// Begins an erasure that needs many runs, and has 300 seconds. Returns the messages that must survive.
    @discardableResult
    private func beginSlowErasure() throws -> [Message] {
        try start { $0.writeBytes = 2000...2000 }
        try change(.policy(RetentionPolicy(), RetentionOptions(eraseWithin: 600_000)))
        try send(200, to: "audit")
        guard case .committed(let ids, _, _) = try send(to: "secret") else { return try XCTUnwrap(nil, "refused") }
        replica.shell.isIndexBehind = true
        try perform(.deleteMessage(ids.lowerBound))
        for _ in 0..<100 where !isErasing { try run(for: 1, step: 1) }
        XCTAssertTrue(isErasing, "the pass waits after its first copy")
        return try stored("audit")
    }

    func testPassWaitsForTheIndexAndKeepsTheSameMessages() throws {
        let survivors = try beginSlowErasure()
        XCTAssertFalse(replica.core.retention.cleaner.isRunning, "a run in flight would postpone the ticks")
        let cutThrough = LogContents(broker).cutThrough
        try run(for: 1, step: 1)
        XCTAssertGreaterThan(LogContents(broker).cutThrough, cutThrough, "a tick does not wait")
        XCTAssertTrue(isErasing)

        replica.shell.isIndexBehind = false
        try settle()
        XCTAssertFalse(isErasing)
        XCTAssertEqual(try stored(), survivors)
    }

    func testQueuesThatAreCreatedDuringAWaitDiscardNoRun() throws {
        try beginSlowErasure()
        for number in 0..<100 where isErasing {
            try createQueue(ExactText("queue \(number)"))
            replica.shell.isIndexBehind = false
            replica.turn()
            replica.shell.isIndexBehind = true
            try settle()
        }
        XCTAssertFalse(isErasing)
    }

    func testErasureStopsWaitingAfterAThirdOfItsTime() throws {
        try beginSlowErasure()
        try run(for: 90, step: 90)
        XCTAssertTrue(isErasing)
        try run(for: 11, step: 11)
        XCTAssertFalse(isErasing)
    }

    func testPassDoesNotWaitWhileTheDiskIsShortOfSpace() throws {
        try beginSlowErasure()
        var short = replica.directory.diskSpace
        short.proposalBytes = replica.core.disk.segmentBytes
        replica.turn(.diskSpace(short))
        XCTAssertTrue(replica.core.disk.isShortOfSpace)
        XCTAssertTrue(replica.core.retention.cleaner.isRunning)
    }

    func testPassDoesNotWaitWhileTheLogExceedsMaxBytes() throws {
        try beginSlowErasure()
        let limit = UInt64(replica.directory.log.uncutBytes(of: broker) - 1)
        try change(.policy(RetentionPolicy(maxBytes: limit), RetentionOptions(eraseWithin: 600_000)), settles: false)
        XCTAssertTrue(replica.core.retention.cleaner.isRunning)
    }

    func testPassThatIsBehindDoesNotWait() throws {
        try beginSlowErasure()
        replica.core.retention.cleaner.term.pass?.isBehind = true
        replica.turn()
        XCTAssertTrue(replica.core.retention.cleaner.isRunning)
    }
}
