import Foundation
import TandemRaft
import TandemReplica
import XCTest

@testable import TandemNodeRuntime

final class TurnMonitorTests: XCTestCase {
    private var monitor = TurnMonitor(electionTimeout: .milliseconds(150))
    private var now = Instant.zero

    @discardableResult
    private func turn(_ steps: (TurnActivity, milliseconds: Int)...) -> TurnMonitor.SlowTurn? {
        monitor.beginTurn(at: now)
        for (activity, milliseconds) in steps {
            monitor.begin(activity, at: self.now)
            now = now + .milliseconds(milliseconds)
        }
        return monitor.endTurn(at: now)
    }

    func testSlowTurnIsBlamedOnTheActivityWithTheLargestTotal() {
        XCTAssertNil(turn((.applying, 74)))
        XCTAssertEqual(
            turn((.writes, 25), (.applying, 30), (.writes, 20)),
            TurnMonitor.SlowTurn(duration: .milliseconds(75), cause: .writes, causeDuration: .milliseconds(45))
        )
    }

    func testEverySlowTurnIsCountedButOnlySlowerOnesAreLoggedAtOnce() {
        XCTAssertEqual([100, 90, 200].map { turn((.consumers, $0)) != nil }, [true, false, true])
        now = now + .seconds(10)
        XCTAssertNotNil(turn((.consumers, 90)))
        XCTAssertEqual(monitor.slowCount, 4)
    }

    func testLongestTurnIsReportedForOneToTwoMinutes() {
        turn((.writes, 40))
        for longest in [40, 40, 1] {
            XCTAssertEqual(monitor.longest, .milliseconds(longest))
            now = now + .seconds(60)
            turn((.writes, 1))
        }
    }

    func testReplicaPublishesASlowTurn() throws {
        let cluster = try LocalCluster(1)
        defer { XCTAssertNoThrow(try cluster.tearDown()) }
        try cluster.startAll()
        let replica = try XCTUnwrap(cluster.primary().running?.replica)
        let timeout = replica.configuration.replica.raft.electionTimeout
        // The completion runs within a turn.
        replica.inbox.send(.replica(.consumers(.inspect { _ in Thread.sleep(forTimeInterval: timeout / .seconds(2)) })))
        try cluster.eventually("the status has the turn") { () -> Bool? in
            let status = replica.status
            return status.slowTurnCount > 0 && status.longestTurn >= timeout / 2 ? true : nil
        }
    }
}
