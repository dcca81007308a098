import TandemRaft
import XCTest

@testable import TandemReplica

final class TrustedTimeTests: XCTestCase {
    private static let day: Int64 = 86_400_000_000
    private static let wall = 20_000 * day

    /// How many days the trusted time is ahead of this node's clock.
    private func trustedDays(offsets: [Int64], derived: [Int64] = [], members: Int) -> Int64? {
        var clock = WallClock(offsetMax: .milliseconds(500))
        _ = clock.check(
            at: Self.wall,
            now: .zero,
            offsets: (offsets + derived).map { $0 * Self.day },
            measured: offsets.map { $0 * Self.day },
            others: members - 1,
            quorum: members / 2 + 1
        )
        return clock.trustedTime(at: .zero).map { ($0 - Self.wall) / Self.day }
    }

    func testSingleNodeTrustsItsClockAtOnce() { XCTAssertEqual(trustedDays(offsets: [], members: 1), 0) }

    func testTimeIsUnknownWithoutAQuorumOfClocks() {
        XCTAssertNil(trustedDays(offsets: [], members: 3))
        XCTAssertNil(trustedDays(offsets: [0], members: 5))
    }

    func testOffsetsDerivedFromAWrongClockDoNotCount() {
        XCTAssertEqual(trustedDays(offsets: [1, 0], derived: [1, 1], members: 5), 0)
        XCTAssertNil(trustedDays(offsets: [1], derived: [1, 1, 1], members: 5))
    }

    /// Otherwise a schedule would be delivered with a timestamp before its due time.
    func testTrustedTimeIsNeverAheadOfTheTimeThatStampsMessages() {
        XCTAssertEqual(trustedDays(offsets: [1, 1], derived: [0, 0], members: 5), 0)
    }

    func testExchangeFromBeforeTheProcessStartedIsIgnored() throws {
        let replica = try TestReplica(["a", "b", "c"])
        let wall: Int64 = replica.core.context.wall
        for (peer, time) in [(NodeID("b"), wall - Self.day), (NodeID("c"), wall)] {
            replica.core.clock.record(
                ClockExchange(sent: time, received: time, answered: time, returned: time),
                with: peer
            )
        }
        XCTAssertNil(replica.core.clock.state.offsets.offset(of: "b", now: replica.now))
        XCTAssertEqual(replica.core.clock.state.offsets.offset(of: "c", now: replica.now), 0)
    }

    func testTrustedTimeFollowsTheMajorityOrTheEarlierClockOnATie() {
        XCTAssertEqual(trustedDays(offsets: [1, 1], members: 3), 1)
        XCTAssertEqual(trustedDays(offsets: [0, -1], members: 3), 0)
        XCTAssertEqual(trustedDays(offsets: [-1], members: 2), -1)
        XCTAssertEqual(trustedDays(offsets: [1], members: 2), 0)
        XCTAssertEqual(trustedDays(offsets: [0, -1, -1], members: 5), -1)
    }
}
