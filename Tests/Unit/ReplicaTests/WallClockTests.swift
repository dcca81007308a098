import TandemRaft
import TandemReplica
import XCTest

/// How a node judges its wall clock. Times are in milliseconds.
final class WallClockTests: XCTestCase {
    private var clock = WallClock(offsetMax: .milliseconds(500))
    private var now: UInt64 = 1000
    /// How far the wall clock is ahead of the monotonic clock.
    private var ahead: Int64 = 1_700_000_000_000

    @discardableResult
    private func look(after passed: UInt64 = 50, others: Int? = nil, _ offsets: Int64...) -> Bool {
        now += passed
        return clock.check(
            at: (Int64(now) + ahead) * 1000,
            now: Instant(nanoseconds: now * 1_000_000),
            offsets: offsets.map { $0 * 1000 },
            others: others ?? offsets.count
        )
    }

    func testClockThatMatchesTheMajorityNeedsNoCorrection() {
        for offsets in [(0, 0), (499, 499), (-499, 10), (0, 90_000), (-90_000, 90_000)] as [(Int64, Int64)] {
            look(offsets.0, offsets.1)
            XCTAssertEqual(clock.status, .agreed, "\(offsets)")
            XCTAssertEqual(clock.correction, 0)
        }
        look()
        XCTAssertTrue(clock.isAgreed, "alone")
    }

    func testClockThatDiffersFromTheMajorityIsCorrected() {
        look(90_000, 90_200)
        XCTAssertEqual(clock.status, .off(by: 90_000))
        XCTAssertEqual(clock.correction, 90_000)
        XCTAssertFalse(clock.isAgreed)
        XCTAssertTrue(clock.isInTime(offset: 90_200_000))
        XCTAssertFalse(clock.isInTime(offset: 0))
        look(-90_000, -600, -700, 0)
        XCTAssertEqual(clock.status, .off(by: -600))
        look(-90_000, -600, 0)
        XCTAssertEqual(clock.status, .agreed, "two clocks against two")
    }

    func testTwoDisagreeingClocksAreDisputed() {
        look(-700)
        XCTAssertEqual(clock.status, .disputed(by: -700))
        XCTAssertEqual(clock.correction, 0)
        look(300)
        XCTAssertEqual(clock.status, .agreed)
    }

    /// A clock that was just set must not timestamp messages until it has been verified.
    func testTimeStaysContinuousWhenTheClockIsSet() {
        look(0, 0)
        ahead += 31_536_000_000
        XCTAssertTrue(look(0, 0), "earlier offsets are discarded")
        XCTAssertEqual(clock.status, .justSet)
        XCTAssertEqual(clock.correction, -31_536_000_000)
        XCTAssertFalse(look(after: 1900))
        XCTAssertEqual(clock.correction, -31_536_000_000)
        ahead += 5000
        XCTAssertTrue(look(after: 50), "set again")
        XCTAssertEqual(clock.correction, -31_536_005_000)
        XCTAssertFalse(look(after: 2000, -31_536_005_000, -31_536_005_000))
        XCTAssertEqual(clock.status, .off(by: -31_536_005_000))

        // The clock is set back to the peers' time.
        ahead -= 31_536_005_000
        XCTAssertTrue(look())
        XCTAssertEqual(clock.correction, 0)
        look(after: 2000, 0, 0)
        XCTAssertEqual(clock.status, .agreed)
    }

    /// With most offsets unknown, the clock that was set would be trusted too early.
    func testClockCheckWaitsLongerIfPeersHaveNotReplied() {
        look(0, 0)
        ahead += 31_536_000_000
        look(others: 2)
        look(after: 9000, others: 2, -31_536_000_000)
        XCTAssertEqual(clock.correction, -31_536_000_000)
        look(after: 1, others: 2, -31_536_000_000, -31_536_000_000)
        XCTAssertEqual(clock.status, .off(by: -31_536_000_000))
        ahead += 5000
        look(others: 2)
        look(after: 10_000, others: 2)
        XCTAssertEqual(clock.status, .agreed, "the peers did not reply")
    }

    /// A machine that was suspended, or has no peers, eventually trusts its own clock.
    func testClockStepIsAcceptedIfNoPeerContradictsIt() {
        look()
        ahead += 3_600_000
        look()
        XCTAssertEqual(clock.correction, -3_600_000)
        look(after: 2000)
        XCTAssertEqual(clock.status, .agreed)
        XCTAssertEqual(clock.correction, 0)
    }
}
