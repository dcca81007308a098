import Raft
import Replica
import XCTest

/// What a node makes of its clock. Times in milliseconds.
final class WallClockTests: XCTestCase {
    private var clock = WallClock(offsetMax: .milliseconds(500))
    private var now: UInt64 = 1000
    /// How far the wall clock is ahead of the other one.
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

    func testAClockLikeMostOthersIsRight() {
        for offsets in [(0, 0), (499, 499), (-499, 10), (0, 90_000), (-90_000, 90_000)] as [(Int64, Int64)] {
            look(offsets.0, offsets.1)
            XCTAssertEqual(clock.standing, .agreed, "\(offsets)")
            XCTAssertEqual(clock.correction, 0)
        }
        look()
        XCTAssertTrue(clock.isAgreed, "alone")
    }

    func testMostOthersAreRight() {
        look(90_000, 90_200)
        XCTAssertEqual(clock.standing, .off(by: 90_000))
        XCTAssertEqual(clock.correction, 90_000)
        XCTAssertFalse(clock.isAgreed)
        XCTAssertTrue(clock.isInTime(offset: 90_200_000))
        XCTAssertFalse(clock.isInTime(offset: 0))
        look(-90_000, -600, -700, 0)
        XCTAssertEqual(clock.standing, .off(by: -600))
        look(-90_000, -600, 0)
        XCTAssertEqual(clock.standing, .agreed, "two say so, and two do not")
    }

    func testOfTwoClocksNobodyCanTell() {
        look(-700)
        XCTAssertEqual(clock.standing, .disputed(by: -700))
        XCTAssertEqual(clock.correction, 0)
        look(300)
        XCTAssertEqual(clock.standing, .agreed)
    }

    /// Messages must not be dated by it before anybody knows whether it is right now.
    func testTimeGoesOnWhereTheClockIsSet() {
        look(0, 0)
        ahead += 31_536_000_000
        XCTAssertTrue(look(0, 0), "what was measured before is void")
        XCTAssertEqual(clock.standing, .justSet)
        XCTAssertEqual(clock.correction, -31_536_000_000)
        XCTAssertFalse(look(after: 1900))
        XCTAssertEqual(clock.correction, -31_536_000_000)
        ahead += 5000
        XCTAssertTrue(look(after: 50), "set again")
        XCTAssertEqual(clock.correction, -31_536_005_000)
        XCTAssertFalse(look(after: 2000, -31_536_005_000, -31_536_005_000))
        XCTAssertEqual(clock.standing, .off(by: -31_536_005_000))

        // Set right, by the others.
        ahead -= 31_536_005_000
        XCTAssertTrue(look())
        XCTAssertEqual(clock.correction, 0)
        look(after: 2000, 0, 0)
        XCTAssertEqual(clock.standing, .agreed)
    }

    /// With a majority of the clocks unknown, the one that was set would count.
    func testABusyMachineHasLongerToAskTheOthers() {
        look(0, 0)
        ahead += 31_536_000_000
        look(others: 2)
        look(after: 9000, others: 2, -31_536_000_000)
        XCTAssertEqual(clock.correction, -31_536_000_000)
        look(after: 1, others: 2, -31_536_000_000, -31_536_000_000)
        XCTAssertEqual(clock.standing, .off(by: -31_536_000_000))
        ahead += 5000
        look(others: 2)
        look(after: 10_000, others: 2)
        XCTAssertEqual(clock.standing, .agreed, "they are gone")
    }

    /// A machine that slept, and one that is alone, go by their clocks in the end.
    func testAClockThatNobodyContradictsCounts() {
        look()
        ahead += 3_600_000
        look()
        XCTAssertEqual(clock.correction, -3_600_000)
        look(after: 2000)
        XCTAssertEqual(clock.standing, .agreed)
        XCTAssertEqual(clock.correction, 0)
    }
}
