import TandemRaft
import XCTest

@testable import TandemReplica
@testable import TandemStorage

final class RepairBackoffTests: XCTestCase {
    private let lost = Corruption(file: "log/1", offset: 100, entries: 4...5)
    private let lostLater = Corruption(file: "log/1", offset: 900, entries: 9...9)
    private let withoutLoss = Corruption(file: "log/2", offset: 64, entries: nil)

    func testFailedRepairsAreRetriedWithGrowingBackoff() {
        for corruption in [lost, withoutLoss] {
            var pace = RepairBackoff()
            var now = Instant(nanoseconds: 1)
            XCTAssertTrue(pace.isDue([corruption], now: now))
            for seconds in [0.5, 1, 2, 4, 8, 10, 10] {
                pace.attempted(left: [corruption], now: now)
                now.nanoseconds += UInt64(seconds * 1e9) - 1
                XCTAssertFalse(pace.isDue([corruption], now: now), "\(seconds)")
                now.nanoseconds += 1
                XCTAssertTrue(pace.isDue([corruption], now: now), "\(seconds)")
            }
        }
    }

    func testNewCorruptionIsRepairedImmediately() {
        var pace = RepairBackoff()
        let now = Instant(nanoseconds: 1)
        pace.attempted(left: [lost], now: now)
        XCTAssertTrue(pace.isDue([lost, lostLater], now: now))
        XCTAssertTrue(pace.isDue([lost, withoutLoss], now: now))
        pace.attempted(left: [lostLater], now: now)
        XCTAssertEqual(pace.due, now + .milliseconds(500))
        pace.attempted(left: [], now: now)
        XCTAssertNil(pace.due)
        XCTAssertTrue(pace.isDue([lost], now: now))
    }
}
