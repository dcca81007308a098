import TandemBroker
import TandemConsumers
import TandemRaft
import XCTest

@testable import TandemReplica
@testable import TandemRetention

// The ids of deleted messages, beside a history that is too large for their garbage to begin a pass.
extension CompactionTests {
    private var deletedCount: Int { replica.core.applier.consumers.deleted.count }
    private var carriedBytes: Int { replica.core.retention.status.carriedBytes }

    /// Returns the history. Compaction is due at 10 deleted messages, and deletions stop at 20.
    private func startWithHistory() throws -> [Message] {
        try start {
            $0.writeBytes = 2000...2000
            $0.deletions.compactionCount = 10
            $0.deletions.stateBytesMax = ConsumerState().encodedSize + 20 * 8
        }
        try send(200, to: "history")
        return try stored()
    }

    private func delete(_ messages: some Sequence<Message>) throws {
        let request = ConsumerRequest.deleteMessages(messages.map { MessageDeletion($0) }, readAt: .max)
        XCTAssertNotNil(try perform(request, settles: false))
    }

    private func deleteSession(of count: Int) throws {
        try send(count, to: "session")
        try delete(stored("session").suffix(count))
    }

    func testDeletedIDsAreFreedFromTheirLimitOnWithoutAnErasure() throws {
        let history = try startWithHistory()
        try deleteSession(of: 9)
        try run(for: 30)
        XCTAssertEqual([deletedCount, carriedBytes], [9, 0])

        try deleteSession(of: 1)
        try run(for: 4)
        XCTAssertLessThanOrEqual(deletedCount, 5)
        XCTAssertEqual(try stored("session").count, deletedCount)
        XCTAssertEqual(try stored("history"), history)
        XCTAssertEqual(broker.compaction.erasureIndex, 0)
        XCTAssertFalse(replica.core.retention.status.isCleaning)
    }

    func testLaterDeletionsDoNotCopyTheHistoryAgain() throws {
        let history = try startWithHistory()
        try deleteSession(of: 10)
        try run(for: 4)
        let firstCopy = carriedBytes
        try deleteSession(of: 10)
        try delete([history[100]])
        try run(for: 4)
        XCTAssertLessThanOrEqual(deletedCount, 5)
        XCTAssertEqual(try stored("history"), history.filter { $0 != history[100] })
        XCTAssertLessThan(carriedBytes - firstCopy, firstCopy / 10)
    }

    func testOnlyALogBeyondHalfOfMaxBytesIsCopiedAgain() throws {
        for (maxBytes, isCopiedAgain): (UInt64, Bool) in [(1_000_000, false), (120_000, true)] {
            let history = try startWithHistory()
            try change(.policy(RetentionPolicy(maxBytes: maxBytes)))
            try deleteSession(of: 10)
            try run(for: 4)
            let firstCopy = carriedBytes
            try deleteSession(of: 10)
            try run(for: 4)
            XCTAssertLessThanOrEqual(deletedCount, 5)
            XCTAssertEqual(try stored("history"), history)
            let secondCopy = carriedBytes - firstCopy
            XCTAssertEqual(secondCopy > firstCopy / 10, isCopiedAgain, "\(secondCopy) after \(firstCopy) bytes")
        }
    }

    func testCompactionForDeletionsStopsAtHalfOfTheLimit() throws {
        let history = try startWithHistory()
        try delete(stride(from: 0, to: 200, by: 20).map { history[$0] })
        try run(for: 30)
        XCTAssertEqual(deletedCount, 5)
        XCTAssertLessThan(broker.floor, history[100].id)
    }

    func testWithLittleSpaceAPassFreesDeletedIDsWithoutGrowingTheLog() throws {
        let history = try startWithHistory()
        try deleteSession(of: 10)
        try run(for: 4)
        limitDisk(toSpare: 1 << 20)
        let firstCarry = try XCTUnwrap(broker.directory.oldestIndex)
        try deleteSession(of: 10)
        try run(for: 4)
        XCTAssertLessThanOrEqual(deletedCount, 5)
        XCTAssertGreaterThan(LogContents(broker).cutThrough, firstCarry)
        XCTAssertEqual(try stored("history"), history)
    }

    func testDeletionsThatOutrunCompactionWaitAndLeaveSpaceForQueues() throws {
        let history = try startWithHistory()
        try delete(history.suffix(20))
        let told = Told<ConsumerOutcome>()
        let request = ConsumerRequest.deleteMessage(history[0].id)
        let call = ConsumerCall(id: 1000, request: request, now: replica.now, hold: .zero, completion: told.record)
        replica.turn(.consumers(.call(call)))
        try replica.writeAll()
        guard case .failure(.tooManyDeletions)? = told.all.first else { return XCTFail("\(told.all)") }
        XCTAssertNotNil(try perform(.consumer("new", .put(ConsumerSettings(recipient: "new"))), settles: false))

        try run(for: 4)
        XCTAssertEqual(try perform(request), .done)
    }
}
