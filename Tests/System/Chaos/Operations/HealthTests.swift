import Foundation
import TandemClient
import TandemTesting
import XCTest

/// Every running node reports the cluster's `health` in `/status`.
final class HealthTests: ChaosTestCase {
    private var disk: SmallDisk?

    override func tearDown() async throws {
        try await super.tearDown()
        try disk?.remove()
    }

    func testThreeVotersAndALearner() async throws {
        let cluster = try await startCluster(nodes: 3, flags: Self.steady)
        try await cluster.makePrimary("a")
        try await expect("ok", "a is the primary; 3 of 3 copies are current", in: cluster)
        try await cluster.kill("c")
        try await expect("warning", "2 of 3 copies are current; a reports member-unreachable (c)", in: cluster)
        try await cluster.join("d", learner: true)
        try await cluster.kill("b")
        try await expect("unavailable", "", in: cluster)
        try await expect("unavailable", "no primary is known", in: cluster, on: ["a"])
        let status = try await cluster.client().status(of: cluster.url(of: "a"))
        let advice = try XCTUnwrap(status.problems.first { $0.name == "no-primary" }).detail
        XCTAssertTrue(advice.contains(/Start the stopped nodes.*--voter.*tandem doctor/), advice)
        try await cluster.restart("b")
        try await cluster.restart("c")
        try await expect("ok", "4 of 4 copies are current", in: cluster)
    }

    func testOneNode() async throws {
        try await expect("ok", "a is the primary; it has the only copy", in: startCluster(nodes: 1))
    }

    func testPair() async throws {
        let cluster = try await startCluster(nodes: 2, flags: Self.steady)
        try await expect("ok", "2 of 2 copies are current", in: cluster)
        try await cluster.kill("b")
        try await expect("unavailable", "2 of 2 voters", in: cluster)
    }

    func testPairWithAWitness() async throws {
        let cluster = try await startCluster(nodes: 2, witness: true, flags: Self.steady)
        try await expect("ok", "2 of 2 copies are current", in: cluster)
        try await cluster.kill("b")
        try await expect("warning", "a is the primary; 1 of 2 copies is current", in: cluster)
        // A primary that hangs closes no connection, and a witness starts no election.
        try cluster.pause("a")
        try await expect("unavailable", "", in: cluster, on: ["w"])
    }

    func testFewerCopiesThanRequired() async throws {
        let cluster = try await startCluster(nodes: 2, witness: true, flags: Self.steady + ["--min-copies", "2"])
        try await expect("ok", "2 of 2 copies are current", in: cluster)
        try await cluster.kill("b")
        try await expect("unavailable", "--min-copies", in: cluster)
    }

    func testFullDiskOfOneNode() async throws { try await assertReportsFullDisk(nodes: 1) }

    func testFullDisksOfAPair() async throws { try await assertReportsFullDisk(nodes: 2) }

    func testFullDisksOfAPairWithAWitness() async throws { try await assertReportsFullDisk(nodes: 2, witness: true) }

    func testFullDisksOfThreeVoters() async throws { try await assertReportsFullDisk(nodes: 3) }

    /// The reserve of this disk is more than a tenth of it.
    func testASmallDiskWarnsWhileItStillAcceptsMessages() async throws {
        let disk = try SmallDisk.make(mebibytes: 100)
        self.disk = disk
        let cluster = try await startCluster(nodes: 1, flags: ["--segment-size", "16MiB"], in: disk.path)
        try await expect("ok", "", in: cluster)
        let client = cluster.client()
        let content = String(repeating: "x", count: 500_000)
        while try await client.status(of: cluster.url(of: "a")).health == "ok" {
            try await client.send(from: "filler", to: "disk", content: content)
        }
        try await expect("warning", "disk-filling", in: cluster)
        for _ in 1...10 { try await client.send(from: "filler", to: "disk", content: content) }
    }

    private func assertReportsFullDisk(nodes: Int, witness: Bool = false) async throws {
        let disk = try SmallDisk.make(mebibytes: 16)
        self.disk = disk
        let flags = Self.steady + ["--segment-size", "1MiB", "--reserve", "256KiB"]
        let cluster = try await startCluster(nodes: nodes, witness: witness, flags: flags, in: disk.path)
        try await expect("warning", "disk-filling", in: cluster)
        let client = cluster.client()
        let content = String(repeating: "x", count: 100_000)
        do throws(TandemError) {
            for _ in 1...200 { _ = try await client.send(from: "filler", to: "disk", content: content) }
            XCTFail("the disk never filled")
        } catch {
            XCTAssertEqual(error.problem?.status, 507, "\(error)")
        }
        try await expect("unavailable", "refuses messages", in: cluster)
    }

    /// Waits until the given nodes, or all running ones, report this health and a summary that contains `text`.
    private func expect(
        _ health: String,
        _ text: String,
        in cluster: ThrowawayCluster,
        on nodes: [String]? = nil,
        line: UInt = #line
    ) async throws {
        let client = cluster.client()
        let deadline = ContinuousClock.now + .seconds(30)
        for node in nodes ?? cluster.nodes.filter({ cluster.processID(of: $0) != nil }) {
            while true {
                let status = try await client.status(of: cluster.url(of: node))
                let summary = try XCTUnwrap(status.summary)
                if status.health == health, text.isEmpty || summary.contains(text) { break }
                guard ContinuousClock.now < deadline else {
                    return XCTFail("\(node) reports \(status.health ?? ""): \(summary)", line: line)
                }
                try await Task.sleep(for: .milliseconds(20))
            }
        }
    }
}
