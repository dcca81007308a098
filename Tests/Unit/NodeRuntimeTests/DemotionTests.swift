import FoundationEssentials
import TandemRaft
import TandemReplica
import TandemSimulatedDisk
import TandemStorage
import XCTest

@testable import TandemNodeRuntime

/// Two voters, one of which is demoted to a learner and then permanently lost.
final class DemotionTests: XCTestCase {
    private var cluster: LocalCluster?

    override func tearDownWithError() throws {
        try cluster?.tearDown()
        cluster = nil
    }

    /// The proof that the demotion is committed must be durable. The message index also implies a commit index, but it
    /// is never synced.
    func testRemainingVoterServesAloneAfterPowerFailure() throws {
        let cluster = try LocalCluster(2)
        self.cluster = cluster
        for (node, seed) in zip(cluster.nodes, 1...) {
            node.faultyDisk = FaultyDisk(seed: UInt64(seed))
            try FileManager.default.createDirectory(atPath: node.path, withIntermediateDirectories: true)
        }
        try cluster.startAll()
        let left = try cluster.primary()
        let gone = try XCTUnwrap(cluster.nodes.first { $0.id != left.id })
        let disk = try XCTUnwrap(left.faultyDisk)
        guard case .committed = try cluster.send("before", to: left) else { return XCTFail("two voters take it") }
        let earlier = disk.bytes(of: "checkpoint")
        let outcome: MembershipOutcome = try cluster.wait { done in
            left.running?.replica.changeMembership(.makeLearner(gone.id), completion: done)
        }
        guard case .changed = outcome else { return XCTFail("\(outcome)") }
        try cluster.eventually("a new checkpoint") { disk.bytes(of: "checkpoint") == earlier ? nil : true }

        left.mayFail = true
        disk.cutPower()
        try cluster.stop(gone)
        try cluster.stopAfterPowerCut(left)
        left.faultyDisk = disk.reboot(.lost)
        try cluster.start(left)
        guard case .committed(let ids, _, _) = try cluster.send("after", to: left) else {
            return XCTFail("one voter is left")
        }
        XCTAssertEqual(try cluster.contents(on: left, through: ids.upperBound), ["before", "after"])
    }
}

extension LocalCluster {
    /// Stops a node whose disk lost power, and removes its files outside that disk.
    fileprivate func stopAfterPowerCut(_ node: Node) throws {
        try stopWithoutItsDisk(node)
        try FileManager.default.removeItem(atPath: node.path)
        try FileManager.default.createDirectory(atPath: node.path, withIntermediateDirectories: true)
    }
}
