import TandemRaft
import XCTest

@testable import TandemReplica
@testable import TandemRetention

final class RetentionScheduleTests: XCTestCase {
    private var pace = RetentionSchedule()

    private func isDue(_ milliseconds: UInt64, isLeading: Bool = false, bytesMax: UInt64?, stored: Int) -> Bool {
        pace.isDue(
            now: Instant(nanoseconds: milliseconds * 1_000_000),
            pause: .seconds(1),
            isLeading: isLeading,
            bytesMax: bytesMax,
            storedBytes: { stored }
        )
    }

    func testRetentionCheckIsDueOncePerSecond() {
        XCTAssertTrue(isDue(0, bytesMax: nil, stored: 0))
        XCTAssertFalse(isDue(999, bytesMax: nil, stored: 1 << 40))
        XCTAssertTrue(isDue(1000, bytesMax: nil, stored: 0))
    }

    func testCheckIsDueImmediatelyAfterLimitOrRoleChange() {
        XCTAssertTrue(isDue(0, bytesMax: nil, stored: 5000))
        XCTAssertTrue(isDue(10, bytesMax: 8000, stored: 5000))
        XCTAssertFalse(isDue(11, bytesMax: 8000, stored: 5000))
        XCTAssertTrue(isDue(12, bytesMax: 4000, stored: 5000))
        XCTAssertTrue(isDue(13, isLeading: true, bytesMax: 4000, stored: 5000), "its first primary sets the limit")
        XCTAssertFalse(isDue(14, isLeading: true, bytesMax: 4000, stored: 5000))
    }

    func testRetentionCountsAsInProgressForAFewSecondsAfterItRemovesMessages() {
        XCTAssertFalse(pace.isRemoving(now: Instant(nanoseconds: 9_000_000_000)))
        pace.recordRemoval(now: Instant(nanoseconds: 9_000_000_000))
        XCTAssertTrue(pace.isRemoving(now: Instant(nanoseconds: 10_000_000_000)), "another node may be late")
        XCTAssertFalse(pace.isRemoving(now: Instant(nanoseconds: 14_000_000_000)))
    }

    func testCheckIsDueEarlierIfTheLogGrowsFast() {
        XCTAssertTrue(isDue(0, bytesMax: 8000, stored: 5000))
        XCTAssertFalse(isDue(10, bytesMax: 8000, stored: 5999))
        XCTAssertTrue(isDue(20, bytesMax: 8000, stored: 6000))
        XCTAssertFalse(isDue(30, bytesMax: 8000, stored: 6999))
        XCTAssertTrue(isDue(50, bytesMax: 8000, stored: 9000))
        pace.recordTrimmed(storedBytes: 6000)
        XCTAssertFalse(isDue(60, bytesMax: 8000, stored: 6999))
        XCTAssertTrue(isDue(70, bytesMax: 8000, stored: 7000))
    }
}
