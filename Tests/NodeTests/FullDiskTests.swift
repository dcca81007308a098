import FoundationEssentials
import Messaging
import Raft
import Replica
import SimulatedDisk
import Storage
import Synchronization
import XCTest

@testable import Node

/// A node whose disk is full still votes, so that there is a leader as soon as there is room.
final class FullDiskTests: XCTestCase {
    private var cluster: LocalCluster?

    override func tearDownWithError() throws {
        try cluster?.tearDown()
        cluster = nil
    }

    func testAVoterWithAFullDiskStillVotes() throws {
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
        // Whoever leads by now has them all, and the full disk has not.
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
        // It can't commit before there is room for what the full disk lacks; then it goes on by itself.
        disk.setCapacity(nil)
        XCTAssertNotEqual(try cluster.primary().id, primary.id)
    }

    /// Room made ahead is looked for again while proposals are refused. Nothing is in it yet that a disk which fails at
    /// that could lose.
    func testB13AFullDiskThatFailsWhileRoomIsMadeIsTriedAgain() throws {
        // The next segment is made once this one is half full.
        let (cluster, node, disk) = try startAlone { cluster, _ in cluster.lowWaterBytes = 1 << 14 }
        let text = String(repeating: "x", count: 20_000)
        try cluster.eventually("messages are refused") {
            if case .notAccepted(.diskFull) = try? cluster.send(text, to: node) { true } else { nil }
        }
        // The node would seal the log at an unknown time, and a failure of that is final.
        try XCTUnwrap(node.running).directory.seal()

        let failing = disk.operations + 1
        disk.inject(.error, at: failing)
        disk.setCapacity(nil)
        try cluster.eventually("messages are taken") {
            if case .committed = try? cluster.send(text, to: node) { true } else { nil }
        }
        XCTAssertGreaterThan(disk.operations, failing)
    }

    /// What is left of the segment is enough for other writes, and not for the one that waits: nothing is taken until
    /// that one has found room.
    func testB13MessagesAreRefusedAsLongAsAWriteWaitsForRoom() throws {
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

    /// One node alone, whose disk is full from now on.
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
