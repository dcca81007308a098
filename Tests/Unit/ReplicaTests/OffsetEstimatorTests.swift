import TandemRaft
import XCTest

@testable import TandemReplica

final class OffsetEstimatorTests: XCTestCase {
    /// An exchange with a clock that is ahead by `offset`. `there` and `back` are the delays, in microseconds.
    private func exchange(offset: Int64, there: Int64, back: Int64, at sent: Int64 = 1_000_000) -> ClockExchange {
        let received = sent + there + offset
        return ClockExchange(
            sent: sent,
            received: received,
            answered: received + 50,
            returned: sent + there + 50 + back
        )
    }

    private func at(_ milliseconds: UInt64) -> Instant { Instant(nanoseconds: milliseconds * 1_000_000) }

    func testSymmetricExchangeGivesTheExactOffset() {
        for offset: Int64 in [0, 7000, -7000] {
            let exchange = exchange(offset: offset, there: 300, back: 300)
            XCTAssertEqual(exchange.offset, offset)
            XCTAssertEqual(exchange.roundTrip, 600)
            XCTAssertTrue(exchange.isPlausible)
        }
    }

    func testOffsetErrorIsAtMostHalfTheRoundTrip() {
        for (there, back): (Int64, Int64) in [(0, 1000), (1000, 0), (250, 750)] {
            let exchange = exchange(offset: 5000, there: there, back: back)
            XCTAssertLessThanOrEqual(abs(exchange.offset - 5000), exchange.roundTrip / 2)
        }
    }

    func testImpossibleExchangesAreIgnored() {
        var offset = OffsetEstimator()
        for exchange in [
            ClockExchange(sent: 10, received: 10, answered: 10, returned: 5),
            ClockExchange(sent: 10, received: 20, answered: 15, returned: 30),
            ClockExchange(sent: 10, received: 20, answered: 90, returned: 30),
            ClockExchange(sent: .min, received: .max, answered: .max, returned: .max),
            ClockExchange(sent: -1, received: 0, answered: 0, returned: 1),
        ] {
            offset.add(exchange, now: at(0))
        }
        XCTAssertNil(offset.estimate(now: at(0)))
    }

    func testEstimateUsesOnlyTheFastestExchanges() {
        var offset = OffsetEstimator()
        for number in 0..<UInt64(32) {
            // Most requests are delayed, which adds half the delay to the measured offset.
            let isFast = number % 4 == 0
            offset.add(exchange(offset: -2000, there: isFast ? 100 : 90_000, back: 100), now: at(number * 50))
        }
        XCTAssertEqual(offset.estimate(now: at(1600)), -2000)
    }

    func testOneOutlierAmongTheFastestExchangesIsIgnored() {
        var offset = OffsetEstimator()
        for number in 0..<UInt64(31) {
            offset.add(exchange(offset: 400, there: 200, back: 200), now: at(number))
        }
        offset.add(exchange(offset: 800_000, there: 0, back: 0), now: at(31))
        XCTAssertEqual(offset.estimate(now: at(31)), 400)
    }

    func testExchangeInitiatedByThePeerNegatesTheOffset() {
        var offset = OffsetEstimator()
        offset.add(exchange(offset: 400, there: 200, back: 200), mirrored: true, now: at(0))
        XCTAssertEqual(offset.estimate(now: at(0)), -400)
    }

    func testEstimateFollowsAClockStep() {
        var offset = OffsetEstimator()
        for number in 0..<UInt64(32) { offset.add(exchange(offset: 0, there: 200, back: 200), now: at(number * 50)) }
        for number in 32..<UInt64(64) {
            offset.add(exchange(offset: 3_600_000_000, there: 210, back: 210), now: at(number * 50))
        }
        XCTAssertEqual(offset.estimate(now: at(3200)), 3_600_000_000)
    }

    func testExchangesExpireAfterTenSeconds() {
        var offset = OffsetEstimator()
        offset.add(exchange(offset: 9, there: 1, back: 1), now: at(0))
        XCTAssertEqual(offset.estimate(now: at(10_000)), 9)
        XCTAssertNil(offset.estimate(now: at(10_001)))
        offset.add(exchange(offset: 50, there: 900, back: 900), now: at(11_000))
        XCTAssertEqual(offset.estimate(now: at(11_000)), 50)
    }

    // MARK: All members

    func testBothSidesOfAnExchangeLearnTheOffset() {
        var (primary, backup) = (ClockOffsets(), ClockOffsets())
        primary.record(exchange(offset: 700, there: 100, back: 100), with: "b", now: at(0))
        XCTAssertEqual(primary.offset(of: "b", now: at(0)), 700)
        backup.record(primary.takeNote(for: "b", others: ["b"], now: at(50)), from: "a", now: at(50))
        XCTAssertEqual(backup.offset(of: "a", now: at(50)), -700)
        XCTAssertNil(primary.takeNote(for: "b", others: ["b"], now: at(100)).exchange, "an exchange is told once")
    }

    func testBackupLearnsOtherMembersOffsetsFromThePrimary() {
        var (primary, backup) = (ClockOffsets(), ClockOffsets())
        primary.record(exchange(offset: 700, there: 100, back: 100), with: "b", now: at(0))
        primary.record(exchange(offset: -300, there: 100, back: 100), with: "c", now: at(0))
        backup.record(primary.takeNote(for: "b", others: ["a", "b", "c"], now: at(50)), from: "a", now: at(50))
        XCTAssertEqual(backup.offset(of: "c", now: at(50)), -1000)
        XCTAssertNil(backup.offset(of: "d", now: at(50)))
        XCTAssertNil(backup.offset(of: "c", now: at(10_100)))
    }

    /// The estimate of the primary's offset follows a clock change only after many exchanges.
    func testDerivedOffsetIsUnaffectedWhenThePrimarysClockIsSet() {
        for (before, after): (Int64, Int64) in [(0, 600_000_000), (600_000_000, 0), (0, -600_000_000)] {
            for reportsAfterwards in [true, false] {
                var backup = ClockOffsets()
                for number in 0..<UInt64(64) {
                    // Both backups have the true time, so the primary measures the same offset for each.
                    let offset: Int64 = number < 32 ? before : after
                    let note = PeerClock.RequestMetadata(
                        exchange: exchange(offset: offset, there: 100, back: 100, at: 1_000_000_000),
                        offsets: number < 32 || reportsAfterwards ? ["c": offset] : nil
                    )
                    backup.record(note, from: "a", now: at(number * 50))
                    let derived: Int64 = backup.offset(of: "c", now: at(number * 50)) ?? .max
                    XCTAssertLessThanOrEqual(abs(derived), 100, "from \(before) to \(after), note \(number)")
                }
                XCTAssertNil(backup.measuredOffset(of: "c", now: at(3200)))
            }
        }
    }

    func testImpossibleOffsetsAreIgnored() {
        var offsets = ClockOffsets()
        let note = PeerClock.RequestMetadata(
            exchange: exchange(offset: 0, there: 1, back: 1),
            offsets: ["c": .max, "d": .min]
        )
        offsets.record(note, from: "a", now: at(0))
        XCTAssertNil(offsets.offset(of: "c", now: at(0)))
        XCTAssertNil(offsets.offset(of: "d", now: at(0)))
    }
}
