import FoundationEssentials
import Synchronization
import TandemBroker
import TandemRaft
import TandemReplica
import TandemSimulatedDisk
import TandemStorage
import TestSelection
import XCTest

@testable import TandemNodeRuntime

/// A node whose disk is full still votes, so that there is a leader as soon as space is available.
final class FullDiskTests: XCTestCase {
    private var cluster: LocalCluster?

    override func tearDownWithError() throws {
        try cluster?.tearDown()
        cluster = nil
    }

    func testAVoterWithAFullDiskStillVotes() throws {
        try skipUnlessExhaustive()
        let cluster = try LocalCluster(3)
        self.cluster = cluster
        var disks: [NodeID: FaultyDisk] = [:]
        for node in cluster.nodes {
            let disk = FaultyDisk(seed: 1)
            (node.faultyDisk, disks[node.id]) = (disk, disk)
            try FileManager.default.createDirectory(atPath: node.path, withIntermediateDirectories: true)
        }
        try cluster.startAll()
        let former = try cluster.primary()
        let full = try XCTUnwrap(cluster.nodes.first { $0.id != former.id })
        let disk = try XCTUnwrap(disks[full.id])
        disk.setCapacity(disk.usedBytes)
        let text = String(repeating: "x", count: 20_000)
        for number in 0..<40 {
            try cluster.eventually("the others have room") {
                if case .committed = try? cluster.send("\(number) \(text)", to: cluster.primary()) { true } else { nil }
            }
        }
        // The current leader has all entries, and the node with the full disk does not.
        let primary = try cluster.primary()
        XCTAssertNotEqual(primary.id, full.id)
        let last = try XCTUnwrap(primary.running?.directory.log.summary.last)
        XCTAssertLessThan(try XCTUnwrap(full.running?.directory.log.summary.last), last)

        let other = try XCTUnwrap(cluster.nodes.first { $0.id != primary.id && $0.id != full.id })
        try cluster.eventually("the other has them too") {
            other.running?.directory.log.summary.last == last ? true : nil
        }
        try cluster.stop(primary)
        try cluster.eventually("a leader, by the vote of the full disk") {
            other.running?.replica.status.role == .leader ? true : nil
        }
        // The leader can't commit until the full node has space to catch up. Then it resumes automatically.
        disk.setCapacity(nil)
        XCTAssertNotEqual(try cluster.primary().id, primary.id)
    }

    /// Preallocation is retried while proposals are rejected. The new segment is still empty, so a disk error at that
    /// point loses no data.
    func testB13PreallocationIsRetriedAfterErrorOnFullDisk() throws {
        try skipUnlessExhaustive()
        // The next segment is preallocated once this one is half full.
        let (cluster, node, disk) = try startAlone { cluster, _ in cluster.lowWaterBytes = 1 << 14 }
        let directory = try XCTUnwrap(node.running).directory
        // One write must fill the segment, because the node refuses all others once it has seen the full disk.
        let filler = String(repeating: "x", count: directory.diskSpace.segmentBytes - (1 << 13))
        guard case .committed = try cluster.send(filler, to: node) else { return XCTFail("the filler was refused") }
        try cluster.eventually("preallocation has failed") { directory.diskSpace.acceptsProposals ? nil : true }
        let text = String(repeating: "x", count: 20_000)
        guard case .notAccepted(.diskFull) = try cluster.send(text, to: node) else { return XCTFail("not refused") }
        // Otherwise the node would seal the log at an unpredictable time, and a failed seal is fatal.
        try directory.seal()

        let failing = disk.operations + 1
        disk.inject(.error, at: failing)
        disk.setCapacity(nil)
        try cluster.eventually("messages are taken") {
            if case .committed = try? cluster.send(text, to: node) { true } else { nil }
        }
        XCTAssertGreaterThan(disk.operations, failing)
    }

    /// The rest of the segment could hold smaller writes, but not the waiting one. No write is accepted until that one
    /// has space.
    func testB13MessagesAreRejectedWhileAWriteWaitsForDiskSpace() throws {
        let (cluster, node, disk) = try startAlone { cluster, _ in cluster.lowWaterBytes = 1 << 10 }
        let replica = try XCTUnwrap(node.running?.replica)
        let waiting = expectation(description: "the message that has to wait")
        let draft = Draft(sender: "alice", recipient: "bob", content: String(repeating: "x", count: 300_000))
        replica.propose([Command.unstampedPayload(of: draft)], copies: 1, hold: .seconds(5)) { outcome in
            if case .committed = outcome { waiting.fulfill() }
        }
        try cluster.eventually("the disk is full") { replica.status.diskFull ? true : nil }
        let end = Clocks.monotonic() + .milliseconds(500)
        while Clocks.monotonic() < end {
            guard case .notAccepted(.diskFull) = try cluster.send("small", to: node) else {
                return XCTFail("taken, though the disk is full")
            }
            XCTAssertTrue(replica.status.diskFull, "a smaller write may fit, but it is not its turn")
        }
        disk.setCapacity(nil)
        wait(for: [waiting], timeout: 15)
    }

    /// Starts a single node, and then makes its disk full.
    private func startAlone(
        _ prepare: (LocalCluster, LocalCluster.Node) -> Void = { _, _ in }
    ) throws -> (LocalCluster, LocalCluster.Node, FaultyDisk) {
        let cluster = try LocalCluster(1)
        self.cluster = cluster
        let node = cluster.nodes[0]
        prepare(cluster, node)
        let disk = FaultyDisk(seed: 1)
        node.faultyDisk = disk
        try FileManager.default.createDirectory(atPath: node.path, withIntermediateDirectories: true)
        try cluster.startAll()
        _ = try cluster.primary()
        disk.setCapacity(disk.usedBytes)
        return (cluster, node, disk)
    }
}
