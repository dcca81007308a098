import TandemRaft
import XCTest

@testable import TandemReplica

final class RepairBackoffTests: XCTestCase {
    func testMissingEntriesAreRequestedWithGrowingBackoff() {
        var pace = RepairBackoff()
        var now = Instant(nanoseconds: 1)
        XCTAssertTrue(pace.isDue([4...5], now: now))
        for seconds in [0.5, 1, 2, 4, 8, 10, 10] {
            pace.asked(left: [4...5], now: now)
            now.nanoseconds += UInt64(seconds * 1e9) - 1
            XCTAssertFalse(pace.isDue([4...5], now: now), "\(seconds)")
            now.nanoseconds += 1
            XCTAssertTrue(pace.isDue([4...5], now: now), "\(seconds)")
        }
    }

    func testNewlyLostEntriesAreRequestedImmediately() {
        var pace = RepairBackoff()
        let now = Instant(nanoseconds: 1)
        pace.asked(left: [4...5], now: now)
        XCTAssertTrue(pace.isDue([4...5, 9...9], now: now))
        pace.asked(left: [9...9], now: now)
        XCTAssertEqual(pace.due, now + .milliseconds(500))
        pace.asked(left: [], now: now)
        XCTAssertTrue(pace.isDue([4...5], now: now))
    }
}
