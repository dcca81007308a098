import TandemRaft
import XCTest

@testable import TandemReplica

final class ReachabilityTests: XCTestCase {
    func testRefusedConnectionMarksPeerDownForOneSecond() {
        let reachability = Reachability()
        reachability.recordRefused("b", now: at(0))
        XCTAssertTrue(reachability.isGone("b", now: at(999)))
        XCTAssertFalse(reachability.isGone("b", now: at(1000)))
    }

    func testPeerIsDownAfterOneSecondWithoutReplies() {
        let reachability = Reachability()
        reachability.recordUnanswered("b", now: at(0))
        reachability.recordUnanswered("b", now: at(900))
        XCTAssertFalse(reachability.isGone("b", now: at(999)))
        XCTAssertTrue(reachability.isGone("b", now: at(1000)))
        XCTAssertFalse(reachability.isGone("c", now: at(1000)))
    }

    func testFailuresExpireWhenNoMoreRequestsAreSent() {
        let reachability = Reachability()
        reachability.recordUnanswered("b", now: at(0))
        reachability.recordUnanswered("b", now: at(900))
        XCTAssertTrue(reachability.isGone("b", now: at(1899)))
        XCTAssertFalse(reachability.isGone("b", now: at(1900)))
        reachability.recordUnanswered("b", now: at(9000))
        XCTAssertFalse(reachability.isGone("b", now: at(9001)), "the earlier failures have expired")
    }

    func testContactWithAPeerClearsItsEarlierFailures() {
        let reachability = Reachability()
        reachability.recordRefused("b", now: at(0))
        reachability.recordUnanswered("b", now: at(0))
        reachability.recordContact("b", now: at(10))
        XCTAssertFalse(reachability.isGone("b", now: at(11)))
        XCTAssertFalse(reachability.isGone("b", now: at(5000)))
    }

    /// A witness rejects votes until its former leader times out, but it is still running.
    func testPeerThatIsNotReadyIsNotDown() {
        let reachability = Reachability()
        reachability.recordUnanswered("b", now: at(0))
        reachability.recordUnanswered("b", now: at(900))
        reachability.recordNotReady("b")
        XCTAssertFalse(reachability.isGone("b", now: at(1000)))
        reachability.recordUnanswered("b", now: at(1800))
        XCTAssertFalse(reachability.isGone("b", now: at(1801)), "the silence has only begun")
    }

    func testLosingTheLeaderClearsRefusedConnectionsOfOtherPeers() {
        let reachability = Reachability()
        reachability.recordRefused("a", now: at(0))
        reachability.recordRefused("b", now: at(10))
        reachability.recordLeaderLost("b")
        XCTAssertFalse(reachability.isGone("a", now: at(11)), "it may have started again since")
        XCTAssertTrue(reachability.isGone("b", now: at(11)))
        reachability.recordRefused("a", now: at(20))
        XCTAssertTrue(reachability.isGone("a", now: at(21)))
    }

    /// Otherwise the peer's next process would be rejected as a duplicate.
    func testForgettingARefusalDoesNotReviveTheProcessThatEnded() {
        let ways: [(Reachability) -> Void] = [{ $0.recordLeaderLost("b") }, { $0.recordNotReady("a") }]
        for forget in ways {
            let reachability = Reachability()
            reachability.recordContact("a", now: at(0))
            forget(reachability)
            XCTAssertTrue(reachability.isAlive("a", within: .seconds(1), now: at(5)), "it has refused nothing")
            reachability.recordRefused("a", now: at(10))
            forget(reachability)
            XCTAssertFalse(reachability.isAlive("a", within: .seconds(1), now: at(20)))
        }
    }

    func testPeerCountsAsHavingDiskSpaceOnlyIfRecentlyHeardFromAndNotFull() {
        let reachability = Reachability()
        XCTAssertFalse(reachability.hasSpace("b", for: 10, heardWithin: .seconds(1), now: at(0)))
        reachability.recordContact("b", now: at(0))
        XCTAssertTrue(reachability.hasSpace("b", for: 10, heardWithin: .seconds(1), now: at(10)))
        reachability.recordDisk(of: "b", isFull: true)
        XCTAssertFalse(reachability.hasSpace("b", for: 10, heardWithin: .seconds(1), now: at(10)))
        XCTAssertTrue(reachability.lacksSpace("b", for: 0))
        reachability.recordDisk(of: "b", isFull: false)
        XCTAssertTrue(reachability.hasSpace("b", for: 10, heardWithin: .seconds(1), now: at(10)))
        XCTAssertFalse(reachability.hasSpace("b", for: 10, heardWithin: .seconds(1), now: at(5000)))
        reachability.recordDisk(of: "b", isFull: false, roomBytes: 9)
        XCTAssertFalse(reachability.hasSpace("b", for: 10, heardWithin: .seconds(1), now: at(10)))
        XCTAssertTrue(reachability.hasSpace("b", for: 9, heardWithin: .seconds(1), now: at(10)))
    }

    private func at(_ milliseconds: UInt64) -> Instant { Instant(nanoseconds: milliseconds * 1_000_000) }
}
