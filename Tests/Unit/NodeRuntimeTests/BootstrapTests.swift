import Foundation
import Synchronization
import TandemAPI
import TandemBroker
import TandemMessageQueries
import TandemRaft
import TandemReplica
import TandemSimulatedDisk
import TestSelection
import XCTest

@testable import TandemNodeRuntime

/// Cluster bootstrap with failing disks.
final class BootstrapTests: XCTestCase {
    private var cluster: LocalCluster?

    override func tearDownWithError() throws {
        try cluster?.tearDown()
        cluster = nil
    }

    /// A node whose disk may have lost what it acknowledged is unsafe, so it must not keep waiting.
    func testDiskFailureDuringBootstrapStopsNode() throws {
        let cluster = try LocalCluster(2)
        self.cluster = cluster
        let (first, second) = (cluster.nodes[0], cluster.nodes[1])
        let disk = FaultyDisk(seed: 1)
        first.faultyDisk = disk
        first.mayFail = true
        try FileManager.default.createDirectory(atPath: first.path, withIntermediateDirectories: true)
        try cluster.start(first)
        disk.cutPower()
        try cluster.start(second)
        let reason = try cluster.eventually("the node ends") { first.endpoint.failure.withLock { $0 } }
        XCTAssertTrue(reason.contains("cluster bootstrap failed"), reason)
        try cluster.stopWithoutItsDisk(first)
    }

    /// A node that is waiting for its cluster gets no messages, while other nodes may have some.
    func testNodeWithoutClusterDisconnectsSubscribers() throws {
        try skipUnlessExhaustive()
        let cluster = try LocalCluster(2)
        self.cluster = cluster
        try cluster.start(cluster.nodes[0])
        let replica = try XCTUnwrap(cluster.nodes[0].running?.replica)
        let isCutOff = Mutex(false)
        let subscription = replica.subscribe(to: MessageFilter()) { news in
            if case .cutOff = news { isCutOff.withLock { $0 = true } }
        }
        defer { subscription.cancel() }
        try cluster.eventually("it is told so") { isCutOff.withLock { $0 } ? true : nil }
    }

    /// Any later write would be lost when the process exits.
    func testNodeStopsIfItsDirectoryIsDeleted() throws {
        let cluster = try LocalCluster(1)
        self.cluster = cluster
        let node = cluster.nodes[0]
        node.mayFail = true
        try cluster.startAll()
        _ = try cluster.send("before", to: cluster.primary())
        try FileManager.default.removeItem(atPath: node.path)
        node.running?.replica.propose(
            [Command.unstampedPayload(of: Draft(sender: "a", recipient: "b", content: "after"))],
            copies: 1,
            hold: .zero
        ) { outcome in
            if case .committed = outcome { XCTFail("it is nowhere") }
        }
        let reason = try cluster.eventually("the node ends") { node.endpoint.failure.withLock { $0 } }
        XCTAssertTrue(reason.contains("deleted"), reason)
        try cluster.stopWithoutItsDisk(node)
    }

    /// Otherwise backups would direct every client and write to an unreachable address.
    func testBootstrapWaitsWhileFirstVoterAdvertisesWrongURL() throws {
        let cluster = try LocalCluster(2)
        self.cluster = cluster
        let first = cluster.nodes[0]
        let rightURL = first.url
        first.url = "http://127.0.0.1:1"
        try cluster.startAll()
        let problem = try cluster.eventually("the first voter says what is wrong") {
            first.running?.replica.status.problems.first { $0.detail.contains("can't reach this node") }
        }
        XCTAssertEqual(problem.name, .forming)
        XCTAssert(problem.detail.contains("at http://127.0.0.1:1: b ("), problem.detail)
        XCTAssertNil(first.running?.replica.status.clusterID)

        try cluster.stopAll()
        first.url = rightURL
        try cluster.startAll()
        XCTAssertEqual(try cluster.primary().id, "a")
    }
}
