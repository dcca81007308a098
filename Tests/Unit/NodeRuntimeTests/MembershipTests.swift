import Synchronization
import TandemAPI
import TandemBroker
import TandemRaft
import TandemReplica
import XCTest

@testable import TandemNodeRuntime

/// How nodes report membership changes.
final class MembershipTests: XCTestCase {
    private var cluster: LocalCluster?

    override func tearDownWithError() throws {
        try cluster?.tearDown()
        cluster = nil
    }

    private func makeCluster() throws -> (LocalCluster, primary: NodeRuntime) {
        let cluster = try LocalCluster(3)
        self.cluster = cluster
        try cluster.startAll()
        return (cluster, try XCTUnwrap(cluster.primary().running?.replica))
    }

    private func make(_ change: MembershipChange, on replica: NodeRuntime, in cluster: LocalCluster) throws {
        try cluster.eventually("\(change) is made") { () -> Bool? in
            guard case .changed = try? cluster.wait({ replica.changeMembership(change, completion: $0) }) else {
                return nil
            }
            return true
        }
    }

    /// The node's vote requests are rejected with a removal notice, which it then reports to its clients.
    func testC15NodeRemovedWhileDownLearnsOfItsRemoval() throws {
        let (cluster, primary) = try makeCluster()
        let away = try XCTUnwrap(cluster.nodes.first { $0.id == "c" })
        try cluster.stop(away)
        try make(.remove("c"), on: primary, in: cluster)
        try cluster.start(away)
        let removed = try XCTUnwrap(away.running?.replica)
        let detail = try cluster.eventually("it knows") {
            removed.status.problems.first { $0.name == .notAMember }?.detail
        }
        XCTAssertEqual([removed, primary].map(\.revocations.isRemoved), [true, false])
        XCTAssertTrue(detail.contains("while it was unreachable, according to"), detail)
        let outcome = try cluster.send("hello", to: away)
        guard case .notAccepted(.removed) = outcome else { return XCTFail("\(outcome)") }
    }

    /// A membership that is in effect but not committed may still be truncated.
    func testMembershipIsReportedAsSettledOnceCommitted() throws {
        let (cluster, _) = try makeCluster()
        var (primary, isUnderWay) = (try current(cluster), false)
        // The primary rejects the change if it has not heard from its peers recently, as on a busy machine.
        for _ in 1...50 where !isUnderWay {
            primary = try current(cluster)
            isUnderWay = try beginChange(on: primary, cuttingOffOthersOf: cluster)
            if !isUnderWay { connect(cluster.nodes) }
        }
        XCTAssertTrue(isUnderWay)
        XCTAssertFalse(primary.status.areMembersSettled)
        XCTAssertEqual(primary.status.members.count { $0.kind == .learner }, 1)
        connect(cluster.nodes)
        try cluster.eventually("the members are settled") { primary.status.areMembersSettled ? true : nil }
    }

    private func current(_ cluster: LocalCluster) throws -> NodeRuntime {
        try XCTUnwrap(cluster.primary().running?.replica)
    }

    /// Returns whether the change started. No other node receives it, because all RPCs to them are corrupted.
    private func beginChange(on primary: NodeRuntime, cuttingOffOthersOf cluster: LocalCluster) throws -> Bool {
        try cluster.eventually("the members are settled and heard") { () -> Bool? in
            let status = primary.status
            return status.areMembersSettled && status.members.allSatisfy { $0.reachable == true } ? true : nil
        }
        let others = cluster.nodes.filter { $0.id != primary.status.nodeID }
        for node in others { node.endpoint.corruption.withLock { corruption in corruption = { _ in [] } } }
        let refusal = Mutex<MembershipOutcome?>(nil)
        primary.changeMembership(.makeLearner(try XCTUnwrap(others.last).id)) { outcome in
            refusal.withLock { $0 = outcome }
        }
        return try cluster.eventually("it is begun, or refused") {
            if !primary.status.areMembersSettled { return true }
            return refusal.withLock { $0 } == nil ? nil : false
        }
    }

    private func connect(_ nodes: [LocalCluster.Node]) {
        for node in nodes { node.endpoint.corruption.withLock { corruption in corruption = { content in content } } }
    }
}
