import Foundation
import TandemClient
import TandemTesting
import XCTest

/// An operator changes the cluster from a shell: `tandem member` and `tandem transfer`.
final class MemberCommandTests: ChaosTestCase {
    func testCommandsChangeMembersAndTransferLeadership() async throws {
        let cluster = try await startCluster(nodes: 3, flags: Self.steady)
        let url = cluster.url(of: "a")
        func line(_ node: String, _ kind: String) -> String { "\(node) \(kind) \(cluster.url(of: node))\n" }
        func assertPrints(_ lines: String, _ arguments: String..., line: UInt = #line) throws {
            let result = try tandem(arguments + ["--url", url])
            XCTAssertEqual(result.status, 0, result.errors, line: line)
            XCTAssertEqual(result.output, lines, line: line)
        }
        // The queried node may learn of a change slightly later than the primary.
        func assertLists(_ lines: String, line: UInt = #line) async throws {
            try await cluster.waitUntil("a") { status in
                status.members.map { "\($0.id) \($0.kind) \($0.url)\n" }.joined() == lines
            }
            try assertPrints(lines, "member", "list", line: line)
        }
        let all = ["a", "b", "c"].map { line($0, "voter") }
        try assertPrints(all.joined(), "member")

        try assertPrints("b \(cluster.url(of: "b"))\n", "transfer", "b")
        let primary = try await cluster.primary()
        XCTAssertEqual(primary, "b")

        try assertPrints(line("c", "learner"), "member", "demote", "c")
        try await assertLists(all[0] + all[1] + line("c", "learner"))
        let unfit = try tandem("transfer", "c", "--url", url)
        XCTAssertEqual(unfit.status, 1, "\(unfit)")
        XCTAssertTrue(unfit.errors.contains("is a learner, not a voter"), unfit.errors)
        try assertPrints(line("c", "voter"), "member", "promote", "c")

        try assertPrints("c voter \(cluster.url(of: "c")) removed\n", "member", "remove", "c")
        try await assertLists(all[0] + all[1])
        let unknown = try tandem("member", "remove", "c", "--url", url)
        XCTAssertEqual(unknown.status, 1, "\(unknown)")
        XCTAssertTrue(unknown.errors.contains("member"), unknown.errors)
        try await cluster.kill("c")

        let member = try await startUnaskedNode("c", of: cluster)
        defer { member.send(SIGKILL) }
        let added = try tandem("member", "add", cluster.url(of: "c"), "--url", url)
        XCTAssertEqual(added.status, 0, added.errors)
        XCTAssertTrue([line("c", "learner"), line("c", "voter")].contains(added.output), added.output)
        try await cluster.waitUntil("c") { $0.leader?.id == "b" }
        // Adding it again, as after an attempt with an unknown outcome, does not change its kind.
        try assertPrints(line("c", "voter"), "member", "promote", "c")
        try assertPrints(line("c", "voter"), "member", "add", cluster.url(of: "c"))
        try await assertLists(all.joined())
    }

    func testAChangeThatNeedsAStoppedVoterNamesIt() async throws {
        let cluster = try await startCluster(nodes: 3, flags: Self.steady)
        try await cluster.makePrimary("a")
        try await cluster.kill("c")
        _ = try await cluster.client().send(from: "a", to: "b", content: "the cluster has a majority")
        try await cluster.waitUntil("a") { $0.members.map(\.reachable) == [true, true, false] }
        let members = cluster.url(of: "a") + "/members"
        for change in [["-X", "DELETE", members + "/b"], [members, "-d", #"{"id":"b","kind":"learner"}"#]] {
            let reply = try Shell.result(of: ["curl", "-s", "--max-time", "30"] + change).output
            for part in [#""status":503"#, "/problems/no-quorum", "can't reach c."] {
                XCTAssertTrue(reply.contains(part), reply)
            }
        }
        let removed = try tandem("member", "remove", "c", "--url", cluster.url(of: "a"))
        XCTAssertEqual(removed.status, 0, removed.errors)
    }

    /// The `--join` target can't admit the node, but its own cluster contacts it and may need its vote.
    func testAddedNodeVotesEvenIfItsJoinTargetHasNoPrimary() async throws {
        let cluster = try await startCluster(nodes: 3, flags: Self.steady)
        let other = try await ThrowawayCluster.start(nodes: 2)
        addTeardownBlock { await other.stop() }
        try await other.kill("b")
        try await other.waitUntil("a") { $0.leader == nil }
        let url = cluster.url(of: "a")
        let removed = try tandem("member", "remove", "c", "--url", url)
        XCTAssertEqual(removed.status, 0, removed.errors)
        try await cluster.kill("c")
        let member = try await startUnaskedNode("c", of: cluster, asking: other.url(of: "a"))
        defer { member.send(SIGKILL) }
        let added = try tandem("member", "add", cluster.url(of: "c"), "--url", url)
        XCTAssertEqual(added.status, 0, added.errors)
        try await cluster.waitUntil("c") { $0.leader != nil }
    }

    /// Starts an empty node whose `--join` target can't admit it, so that only an operator can add it.
    private func startUnaskedNode(
        _ node: String,
        of cluster: ThrowawayCluster,
        asking asked: String = "http://127.0.0.1:1"
    ) async throws -> NodeProcess {
        let directory = cluster.dataDirectory(of: node)
        try FileManager.default.removeItem(at: directory)
        let url = cluster.url(of: node)
        let process = try await NodeProcess.start(
            [
                try TandemBinary.locate(), "serve", "--id", node, "--listen", String(url.dropFirst("http://".count)),
                "--data", directory.path, "--join", asked,
            ],
            log: directory.path + ".log"
        )
        do {
            try await cluster.waitUntil(node) { $0.cluster.id == nil }
        } catch {
            process.send(SIGKILL)
            throw error
        }
        return process
    }
}
