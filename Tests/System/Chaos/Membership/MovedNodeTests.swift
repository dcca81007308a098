import Foundation
import TandemClient
import TandemTesting
import XCTest

/// Nodes that restart at new addresses, copies of their directories, and other nodes with the same names.
final class MovedNodeTests: ChaosTestCase {
    private var nodes: WanderingNodes?

    private func makeNodes(ports: Int) throws -> WanderingNodes {
        let made = try WanderingNodes(ports: ports)
        nodes = made
        return made
    }

    override func tearDown() async throws {
        await nodes?.stopAll(printingLogs: testRun?.totalFailureCount != 0)
    }

    private func startThree(_ nodes: WanderingNodes) async throws {
        let places = ["a": 0, "b": 1, "c": 2]
        for (id, place) in places { try await nodes.start(id, at: place, nodes.voters(places)) }
        _ = try await nodes.client(0).send(from: "x", to: "y", content: "first", copies: 3)
    }

    func testCopyOfANodeExitsWithoutAffectingTheOriginal() async throws {
        let nodes = try makeNodes(ports: 4)
        try await startThree(nodes)
        let flags = nodes.voters(["a": 0, "b": 1, "c": 2])
        try await nodes.stop("b")
        try await nodes.copy("b", to: "copy")
        let original = try await nodes.start("b", at: 1, flags)
        let client = nodes.client(0)
        _ = try await client.send(from: "x", to: "y", content: "second", copies: 3)
        for start in 1...3 {
            let copy = try await nodes.start("b", at: 3, flags, data: "copy")
            let end = try await nodes.end(of: copy)
            XCTAssertEqual(end, .exited(1), "start \(start)")
        }
        XCTAssertTrue(nodes.log("copy").contains("copy"), nodes.log("copy"))
        XCTAssertNil(original.ended)
        let sent = try await client.send(from: "x", to: "y", content: "third", copies: 3)
        let read = try await nodes.client(1).message(id: sent.id)
        XCTAssertEqual(read?.content, "third")
    }

    /// A single node moves, and then a second node joins it.
    func testSingleNodeAcceptsAJoinAfterMoving() async throws {
        let nodes = try makeNodes(ports: 3)
        try await nodes.start("a", at: 0)
        let sent = try await nodes.client(0).send(from: "x", to: "y", content: "before")
        try await nodes.stop("a")
        try await nodes.start("a", at: 1)
        try await nodes.waitForMembers(["a": 1], at: 1)
        // The new address is listed before it is durable. Acknowledging a later message proves that it is.
        _ = try await nodes.client(1).send(from: "x", to: "y", content: "moved")
        // Start a copy while the original is running.
        try await nodes.copy("a", to: "copy")
        let copy = try await nodes.start("a", at: 2, data: "copy")
        let end = try await nodes.end(of: copy)
        XCTAssertEqual(end, .exited(1))
        XCTAssertTrue(nodes.log("copy").contains("already running at \(nodes.url(1))"), nodes.log("copy"))

        try await nodes.start("b", at: 2, ["--join", nodes.url(1)])
        let client = nodes.client(1)
        try await nodes.eventually("b votes") {
            try await client.members().first { $0.id == "b" }?.kind == "voter" ? true : nil
        }
        _ = try await client.send(from: "x", to: "y", content: "after", copies: 2)
        let read = try await nodes.client(2).message(id: sent.id)
        XCTAssertEqual(read?.content, "before")
    }

    /// The log arrives in several batches, and the first ones have memberships without the new node.
    func testJoiningNodeDoesNotReportItselfRemovedWhileItReplaysALongLog() async throws {
        let nodes = try makeNodes(ports: 2)
        try await nodes.start("a", at: 0)
        let large = String(repeating: "x", count: 900_000)
        let client = nodes.client(0)
        for _ in 0..<20 { _ = try await client.send(from: "x", to: "y", content: large) }
        try await nodes.start("b", at: 1, ["--join", nodes.url(0)])
        try await nodes.eventually("b votes") {
            let problems = try? await client.status(of: nodes.url(1)).problems.map(\.name)
            XCTAssertNotEqual(problems?.contains("not-a-member"), true)
            return try await client.members().first { $0.id == "b" }?.kind == "voter" ? true : nil
        }
        XCTAssertFalse(nodes.log("b").contains("not-a-member"), nodes.log("b"))
    }

    func testMemberAtANewAddressIsFoundAndCanLead() async throws {
        let nodes = try makeNodes(ports: 4)
        try await startThree(nodes)
        try await nodes.stop("b")
        // Only its own flags change.
        try await nodes.start("b", at: 3, nodes.voters(["a": 0, "b": 3, "c": 2]))
        let places = ["a": 0, "b": 3, "c": 2]
        for place in [0, 2, 3] { try await nodes.waitForMembers(places, at: place) }
        let client = nodes.client(0)
        let primary = try await client.transferPrimary(to: "b")
        XCTAssertEqual(primary.url, nodes.url(3))
        let sent = try await client.send(from: "x", to: "y", content: "through b", copies: 3)
        XCTAssertGreaterThan(sent.id, 0)
    }

    func testClusterRecoversAfterTwoMembersSwapAddresses() async throws {
        let nodes = try makeNodes(ports: 3)
        try await startThree(nodes)
        let places = ["a": 0, "b": 2, "c": 1]
        for id in ["b", "c"] { try await nodes.stop(id) }
        for id in ["b", "c"] { try await nodes.start(id, at: places[id] ?? 0, nodes.voters(places)) }
        for place in 0...2 { try await nodes.waitForMembers(places, at: place) }
        _ = try await nodes.client(0).send(from: "x", to: "y", content: "after", copies: 3)
    }

    /// The network is renumbered, so every stored address is wrong.
    func testClusterRecoversAfterAllMembersMove() async throws {
        let nodes = try makeNodes(ports: 6)
        try await startThree(nodes)
        for id in ["a", "b", "c"] { try await nodes.stop(id) }
        let places = ["a": 3, "b": 4, "c": 5]
        for (id, place) in places { try await nodes.start(id, at: place, nodes.voters(places)) }
        for place in 3...5 { try await nodes.waitForMembers(places, at: place) }
        let client = nodes.client(3, 4, 5)
        _ = try await client.send(from: "x", to: "y", content: "after", copies: 3)
        let page = try await client.messages(recipient: "y")
        XCTAssertEqual(page.messages.map(\.content), ["first", "after"])
    }

    /// While it was down, the only other node that it knows was replaced.
    func testMemberThatKnowsOnlyARemovedNodeRejoinsTheCluster() async throws {
        let nodes = try makeNodes(ports: 4)
        let pair = nodes.voters(["a": 0, "b": 1])
        for (id, place) in ["a": 0, "b": 1] { try await nodes.start(id, at: place, pair) }
        _ = try await nodes.client(0, 1).send(from: "x", to: "y", content: "before", copies: 2)
        try await nodes.stop("a")
        try await nodes.eventually("b is promoted") {
            let promoted = try Shell.result(of: [try TandemBinary.locate(), "promote", "--url", nodes.url(1)])
            return promoted.status == 0 ? true : nil
        }
        try await nodes.start("c", at: 2, ["--join", nodes.url(1)])
        let client = nodes.client(1, 2)
        try await nodes.eventually("c votes") {
            try await client.members().first { $0.id == "c" }?.kind == "voter" ? true : nil
        }
        try await client.removeMember("b")
        try await nodes.start("a", at: 3, nodes.voters(["a": 3, "b": 1]))
        try await nodes.waitForMembers(["a": 3, "c": 2], at: 2)
        let remaining = nodes.client(2)
        try await nodes.eventually("a votes again") {
            try await remaining.members().first { $0.id == "a" }?.kind == "voter" ? true : nil
        }
        _ = try await remaining.send(from: "x", to: "y", content: "after", copies: 2)
    }

    /// The node lost its directory, and is restarted without its member flags.
    func testWipedMemberDoesNotFormItsOwnCluster() async throws {
        let nodes = try makeNodes(ports: 3)
        try await startThree(nodes)
        try await nodes.stop("b")
        try FileManager.default.removeItem(at: nodes.data("b"))
        try await nodes.start("b", at: 1)
        let client = nodes.client(1)
        let status = try await nodes.eventually("it says why") { () -> ClusterStatus? in
            guard let status = try? await client.status(of: nodes.url(1)) else { return nil }
            return status.problems.contains { $0.name == "not-a-member" } ? status : nil
        }
        XCTAssertNil(status.cluster.id, "no cluster of its own")
        let detail = status.problems.first?.detail ?? ""
        XCTAssertTrue(detail.contains("--rejoin"), detail)
        _ = try await nodes.client(0, 1, 2).send(from: "x", to: "y", content: "after", copies: 2)
        // Apply the suggested remedy.
        try await nodes.stop("b")
        try await nodes.start("b", at: 1, ["--join", nodes.url(0), "--rejoin"])
        try await nodes.eventually("it is back") {
            try await nodes.client(0).members().first { $0.id == "b" }?.kind == "voter" ? true : nil
        }
    }

    func testNodeThatFormedItsOwnClusterExitsIfToldToJoin() async throws {
        let nodes = try makeNodes(ports: 2)
        try await nodes.start("a", at: 0)
        try await nodes.start("d", at: 1)
        try await nodes.eventually("it serves") { try? await nodes.client(1).status().leader }
        try await nodes.stop("d")
        let late = try await nodes.start("d", at: 1, ["--join", nodes.url(0)])
        let end = try await nodes.end(of: late)
        XCTAssertEqual(end, .exited(1))
        XCTAssertTrue(nodes.log("d").contains("move its data directory aside"), nodes.log("d"))
    }

    func testClientWithURLsOfTwoClustersGetsAnError() async throws {
        let nodes = try makeNodes(ports: 2)
        try await nodes.start("a", at: 0)
        try await nodes.start("a", at: 1, data: "other")
        let client = nodes.client(0, 1)
        // Otherwise the client could fail over to the other node and adopt its cluster id.
        try await nodes.eventually("the first one serves") { try? await client.status(of: nodes.url(0)).leader }
        _ = try await client.send(from: "x", to: "y", content: "here")
        try await nodes.eventually("the other serves") { try? await client.status(of: nodes.url(1)).leader }
        try await nodes.stop("a")
        do {
            let sent = try await client.send(from: "x", to: "y", content: "there")
            XCTFail("stored in the other cluster: \(sent)")
        } catch {
            XCTAssertEqual(error.code, .rejected)
            XCTAssertEqual(error.problem?.name, "another-cluster")
        }
    }
}
