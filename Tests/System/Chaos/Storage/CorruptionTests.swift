import Foundation
import TandemClient
import TandemTesting
import XCTest

/// B14, B15 with real processes: a node's log is corrupted on disk under load, and repaired from its peers.
final class CorruptionTests: ChaosTestCase {
    private static let scrub = ["--scrub-interval", "1s"]

    func testB14B15CorruptionOnARunningBackupIsRepaired() async throws {
        try await corruption { cluster in
            let primary = try await cluster.primary()
            let backup = try XCTUnwrap(cluster.nodes.last { $0 != primary })
            try self.flipBytes(of: backup, in: cluster)
            return backup
        }
    }

    func testB14B15CorruptionOnTheRunningPrimaryIsRepaired() async throws {
        try await corruption { cluster in
            let primary = try await cluster.primary()
            try self.flipBytes(of: primary, in: cluster)
            return primary
        }
    }

    func testB14B15CorruptionOnAStoppedNodeIsRepaired() async throws {
        try await corruption { cluster in
            let primary = try await cluster.primary()
            try await cluster.kill(primary)
            try self.flipBytes(of: primary, in: cluster)
            try await cluster.relaunch(primary)
            return primary
        }
    }

    /// A single node has no peer to repair from, so salvage discards the corrupt entries and keeps the rest.
    func testSalvageRecoversASingleNodeWithoutItsCorruptEntries() async throws {
        let cluster = try await startCluster(nodes: 1)
        let client = cluster.client()
        for number in 1...50 { _ = try await client.send(from: "alice", to: "bob", content: "all of \(number)") }
        let before = try await client.messages(recipient: "bob").messages
        let data = cluster.dataDirectory(of: "a").path
        XCTAssertEqual(try tandem("salvage", "--data", data).status, 1, "the node is running")
        try await cluster.kill("a")
        XCTAssertEqual(try tandem("salvage", "--data", data).status, 0, "nothing is lost yet")
        try flipBytes(of: "a", in: cluster)
        let look = try tandem("salvage", "--data", data)
        XCTAssertEqual(look.status, 1)
        XCTAssertTrue(look.errors.contains("--accept-loss"), look.errors)
        XCTAssertEqual(try tandem("salvage", "--data", data, "--accept-loss").status, 0)
        try await cluster.restart("a")
        let after = try await client.messages(recipient: "bob").messages
        XCTAssertEqual(after.count, 48)
        XCTAssertTrue(Set(after).isSubset(of: before))
        let status = try await client.status()
        XCTAssertEqual(status.messages, 48)
        XCTAssertEqual(status.problems.map(\.name), [])
        let next = try await client.send(from: "alice", to: "bob", content: "and on")
        XCTAssertEqual(next.id, (before.last?.id ?? 0) + 2, "a new term takes an id")
    }

    /// Its log lists the other node, which is permanently lost.
    func testSurvivorOfAPairIsSalvagedAndThenPromoted() async throws {
        let cluster = try await startCluster(nodes: 2)
        for number in 1...20 {
            _ = try await cluster.client().send(from: "alice", to: "bob", content: "all of \(number)")
        }
        try await cluster.killAll()
        try flipBytes(of: "b", in: cluster)
        let data = cluster.dataDirectory(of: "b").path
        let refused = try tandem("salvage", "--data", data, "--accept-loss")
        XCTAssertEqual(refused.status, 1)
        XCTAssertTrue(refused.errors.contains("a at http://"), refused.errors)
        XCTAssertEqual(try tandem("salvage", "--data", data, "--accept-loss", "--alone").status, 0)
        try await cluster.relaunch("b")
        let url = cluster.url(of: "b")
        let end = ContinuousClock.now + .seconds(60)
        while try tandem("promote", "--url", url).status != 0, ContinuousClock.now < end {
            // Promotion is rejected until no other node can have been elected.
            try await Task.sleep(for: .milliseconds(200))
        }
        let left = try await cluster.client(for: "b").messages(recipient: "bob").messages
        XCTAssertEqual(left.count, 18)
    }

    private func corruption(_ harm: (ThrowawayCluster) async throws -> String) async throws {
        let cluster = try await startCluster(nodes: 3, flags: Self.scrub)
        let load = Load(on: cluster.urls)
        var times: [Duration] = []
        for _ in 1...rounds {
            try await load.waitForAcknowledgements(200)
            let damaged = try await harm(cluster)
            let start = ContinuousClock.now
            try await waitForRepair(of: damaged, in: cluster)
            times.append(ContinuousClock.now - start)
            // Restart to reset the repair counters for the next round.
            try await cluster.kill(damaged)
            try await cluster.restart(damaged)
        }
        try await load.stop()
        report("bytes of a log flipped → put back", times, load)
        try await assertKeepsPromises(cluster, load.ledger)
    }

    private func waitForRepair(of node: String, in cluster: ThrowawayCluster) async throws {
        let client = cluster.client(for: node)
        let end = ContinuousClock.now + .seconds(30)
        var last = "no status"
        while ContinuousClock.now < end {
            // A starting node does not respond yet.
            if let status = try? await client.status() {
                last = "\(status.storage) \(status.problems)"
                if status.storage.repairedEntries >= 2, status.storage.damagedEntries == 0 { return }
            }
            try await Task.sleep(for: .milliseconds(20))
        }
        XCTFail("\(node) is not whole again: \(last)")
    }

    /// Flips a bit in each of two messages, in the first segment of a node's log.
    private func flipBytes(of node: String, in cluster: ThrowawayCluster) throws {
        let file = cluster.dataDirectory(of: node).appendingPathComponent("log/0000000001.log")
        let bytes = try Data(contentsOf: file)
        let written = bytes.range(of: Data(count: 4096))?.lowerBound ?? bytes.count
        let word = Data("all".utf8)
        let first = try XCTUnwrap(bytes.range(of: word, in: written / 2..<written))
        let second = try XCTUnwrap(bytes.range(of: word, in: first.upperBound..<written))
        var changed = bytes[first.lowerBound...second.lowerBound]
        changed[first.lowerBound] ^= 4
        changed[second.lowerBound] ^= 4
        // Use one write. Otherwise repairing the first message could also overwrite the second, uncounted.
        let handle = try FileHandle(forUpdating: file)
        try handle.seek(toOffset: UInt64(first.lowerBound))
        try handle.write(contentsOf: changed)
        try handle.close()
    }
}
