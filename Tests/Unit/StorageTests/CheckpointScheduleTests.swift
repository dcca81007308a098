import TandemRaft
import XCTest

@testable import TandemStorage

final class CheckpointScheduleTests: XCTestCase {
    private func entry(_ index: LogIndex, _ kind: Entry.Kind, bytes: Int = 1) -> Entry {
        let payload = [UInt8](repeating: 0, count: bytes)
        return Entry(id: EntryID(term: 1, index: index), kind: kind, payload: payload, after: .empty)
    }

    func testCheckpointIsDueAtEntryOrByteLimit() {
        var pace = CheckpointSchedule()
        for index in UInt64(1)..<50_000 { pace.add(entry(LogIndex(index), .command)) }
        XCTAssertFalse(pace.isDue)
        pace.add(entry(50_000, .command))
        XCTAssertTrue(pace.isDue)
        pace.begin()
        XCTAssertFalse(pace.isDue)
        pace.add(entry(50_001, .command, bytes: 32 << 20))
        XCTAssertTrue(pace.isDue)
    }

    func testOneWriteASecondPaysForItsCheckpoints() {
        for stateBytes in [50, 5000, 4_000_000] {
            var schedule = CheckpointSchedule()
            schedule.stateBytes = stateBytes
            var savedBytes = 0
            for second in 1...3600 as ClosedRange<UInt64> {
                schedule.add(entry(LogIndex(second), .command, bytes: 136))
                guard schedule.isDue || schedule.claimIdleCheckpoint(now: .zero + .seconds(second)) else { continue }
                savedBytes += CheckpointFile.fixedBytes + stateBytes
                schedule.begin()
            }
            XCTAssertLessThan(savedBytes, 3600 * 200 / 6, "\(stateBytes)")
            XCTAssertEqual(savedBytes > 0, stateBytes <= 5000)
        }
    }

    func testReplayIsBoundedByEightTimesTheState() {
        var schedule = CheckpointSchedule()
        schedule.stateBytes = 10 << 20
        for index in 1...80 as ClosedRange<UInt64> {
            XCTAssertFalse(schedule.isDue)
            schedule.add(entry(LogIndex(index), .command, bytes: 1 << 20))
        }
        XCTAssertTrue(schedule.isDue)
    }

    /// Otherwise, a restarted node might not know that the change is committed, and wait for a removed member.
    func testCheckpointIsDueAfterMembershipChange() {
        var pace = CheckpointSchedule()
        pace.add(entry(1, .noop))
        XCTAssertFalse(pace.isDue)
        pace.add(entry(2, .membership))
        pace.add(entry(3, .command))
        XCTAssertTrue(pace.isDue)
        XCTAssertEqual(pace.last?.id.index, 3)
        pace.begin()
        XCTAssertFalse(pace.isDue)
    }
}
