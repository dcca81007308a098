import Foundation
import Synchronization
import TandemRaft
import TandemReplica
import TandemStorage
import XCTest

@testable import TandemNodeRuntime

/// B18: a node whose data directory was restored from an older copy has lost votes and entries it acknowledged.
final class OlderDirectoryTests: XCTestCase {
    private var cluster: LocalCluster?

    override func tearDownWithError() throws {
        try cluster?.tearDown()
        cluster = nil
    }

    func testB18NodeOnAStaleCopyOfItsDirectoryStopsWithTheReason() throws {
        let cluster = try LocalCluster(3)
        self.cluster = cluster
        try cluster.startAll()
        let node = cluster.nodes[2]
        try send(in: cluster)
        try restart(node, in: cluster) {
            try FileManager.default.copyItem(atPath: node.path, toPath: node.path + ".copy")
        }
        try restart(node, in: cluster) {}
        try restart(node, in: cluster) {}
        node.mayFail = true
        try cluster.stop(node)
        try FileManager.default.removeItem(atPath: node.path)
        try FileManager.default.moveItem(atPath: node.path + ".copy", toPath: node.path)
        try cluster.start(node)
        let reason = try cluster.eventually("the node stops") { node.endpoint.failure.withLock { $0 } }
        XCTAssertTrue(reason.contains("this data directory is a stale copy"), reason)
        // The other nodes keep serving.
        try send(in: cluster)
        // Each restart increments the boot count, so after two more, the count alone would not reveal the stale copy.
        for _ in 1...3 {
            try cluster.stop(node)
            node.endpoint.failure.withLock { $0 = nil }
            try cluster.start(node)
            let reason = try cluster.eventually("the node stops again") { node.endpoint.failure.withLock { $0 } }
            XCTAssertTrue(reason.contains("is a stale copy"), reason)
        }
        try send(in: cluster)
    }

    /// Restarts the node, and waits until the primary has recorded the new boot.
    private func restart(
        _ node: LocalCluster.Node,
        in cluster: LocalCluster,
        whileDown body: () throws -> Void
    ) throws {
        try cluster.stop(node)
        try body()
        try cluster.start(node)
        let through = try send(in: cluster)
        try cluster.eventually("it has caught up") { () -> Bool? in
            (node.running?.replica.status.appliedIndex ?? 0) >= through ? true : nil
        }
        let directory = try XCTUnwrap(node.running?.directory)
        let start = directory.recovered.boots.latest
        let member = MemberIdentity(id: node.id, incarnation: directory.identity.incarnation)
        let primary = try cluster.primary()
        try cluster.eventually("its start is noted") { () -> Bool? in
            primary.running?.directory.recordedBoot(of: member) == start ? true : nil
        }
    }

    @discardableResult
    private func send(in cluster: LocalCluster) throws -> UInt64 {
        let outcome = try cluster.send("hello", to: cluster.primary())
        guard case .committed(let ids, _, _) = outcome else { throw LocalCluster.TimedOut(description: "\(outcome)") }
        return ids.upperBound
    }
}
