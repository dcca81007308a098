import TandemBroker
import XCTest

final class VisibilityTests: XCTestCase {
    private let now = Timestamp(millisecondsSinceEpoch: 1000)
    private let gap = Visibility.beyondLimit(isGap: true)

    /// A deleted or expired message must not be reported as a gap.
    func testDeletionAndExpiryTakePrecedenceOverLimits() {
        XCTAssertEqual(Visibility(isDeleted: true, expires: now, now: now) { gap }, .deleted)
        XCTAssertEqual(Visibility(isDeleted: false, expires: now, now: now) { gap }, .expired)
        XCTAssertEqual(Visibility(isDeleted: false, expires: .latest, now: now) { gap }, gap)
    }

    func testExpiryNeedsATime() {
        XCTAssertEqual(Visibility(isDeleted: false, expires: now, now: nil), .visible)
        XCTAssertEqual(Visibility(isDeleted: false, expires: nil, now: now), .visible)
    }
}
