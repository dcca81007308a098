import TandemConsumers
import TandemRaft
import TandemReplica
import XCTest

@testable import TandemNodeRuntime

final class RequestGathererTests: XCTestCase {
    private var gatherer = RequestGatherer()
    private var now = Instant(nanoseconds: 1_000_000_000)
    private var added: UInt8 = 0

    /// Adds writes, and returns the numbers of those that are released.
    private func turn(adding count: Int, proposed: Int?) -> [UInt8] {
        for _ in 0..<count {
            added += 1
            gatherer.add(ClientWrite(MessageProposal([[added]], copies: 1), holdUntil: now) { _ in }, now: now)
        }
        var released: [UInt8] = []
        gatherer.release(proposed: proposed.map { ($0, 0) }, now: now) { input in
            if case .write(let write) = input { released += write.proposal.payloads[0] }
        }
        return released
    }

    func testWritesAreNotDelayedAtLowConcurrency() {
        XCTAssertEqual(turn(adding: 1, proposed: RequestGatherer.concurrencyMin - 2), [1])
        XCTAssertNil(gatherer.deadline)
    }

    func testGatheredWritesAreReleasedInOrderOnceTheyAreHalfOfAllConcurrentWrites() {
        XCTAssertEqual(turn(adding: 4, proposed: 60), [])
        XCTAssertEqual(turn(adding: 27, proposed: 0), [])
        XCTAssertEqual(turn(adding: 1, proposed: 0), Array(1...32))
    }

    func testDelayIsBoundedAndStopsWhenLoadDrops() {
        XCTAssertEqual(turn(adding: 1, proposed: 60), [])
        let deadline = now + RequestGatherer.delayMax
        now = now + .milliseconds(1)
        XCTAssertEqual(turn(adding: 1, proposed: 0), [])
        XCTAssertEqual(gatherer.deadline, deadline)
        now = deadline
        XCTAssertEqual(turn(adding: 0, proposed: 0), [1, 2])
        now = now + .milliseconds(50)
        XCTAssertEqual(turn(adding: 1, proposed: 0), [3])
    }

    func testReadsAreDelayedOnlyWhileManyOthersAreInProgress() {
        func released(adding count: Int, reading: Int) -> Int {
            for _ in 0..<count { gatherer.add(ClientRead(holdUntil: now) { _ in }, now: now) }
            var released: Int = 0
            gatherer.release(reading: reading, now: now) { _ in released += 1 }
            return released
        }
        XCTAssertEqual(released(adding: 1, reading: 14), 1)
        XCTAssertEqual(released(adding: 4, reading: 60), 0)
        XCTAssertEqual(released(adding: 28, reading: 0), 32)
        XCTAssertEqual(released(adding: 1, reading: 0), 0)
        now = now + RequestGatherer.delayMax
        XCTAssertEqual(released(adding: 0, reading: 0), 1)
    }

    func testRequestsOfSixteenWorkersAreReleasedInHalves() {
        var batches: [Int] = []
        for proposed in (0..<16).reversed() {
            gatherer.add(ConsumerCall(id: 1, request: .deleteMessage(1), now: now, hold: .zero) { _ in }, now: now)
            var count = 0
            gatherer.release(proposed: (0, proposed), now: now) { _ in count += 1 }
            if count > 0 { batches.append(count) }
        }
        XCTAssertEqual(batches, [8, 8])
    }

    func testLosingLeadershipReleasesAllGatheredWrites() {
        XCTAssertEqual(turn(adding: 2, proposed: 60), [])
        XCTAssertEqual(turn(adding: 0, proposed: nil), [1, 2])
    }
}
