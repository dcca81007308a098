import TandemRaft
import XCTest

/// Members that were removed while offline (C15).
final class RemovedMemberTests: XCTestCase {
    private func cluster(_ voters: [NodeID]) -> Network {
        var network = Network(voters: voters)
        network.elect("a")
        network.run(for: .milliseconds(200))
        return network
    }

    /// Removes a member that is down, and starts it again.
    private func removeWhileAway(_ id: NodeID, _ network: inout Network) {
        network.crash(id)
        let ticket = network.change(at: "a", .remove(id))
        network.run(for: .milliseconds(100))
        guard case .committed = network.outcome(ticket) else {
            return XCTFail(network.outcome(ticket).debugDescription)
        }
        network.start(id)
    }

    func testRemovedVoterIsNotifiedWhenItRequestsVotes() {
        var network = cluster(["a", "b", "c"])
        removeWhileAway("c", &network)
        let term = network.status("a").term
        network.run(for: .seconds(2))

        XCTAssertNotNil(network.status("c").removedBy)
        XCTAssertEqual(network.status("c").role, .follower)
        XCTAssertEqual(network.leader, "a")
        XCTAssertEqual(network.status("a").term, term)
        let promotion = network.promote(at: "c", acceptsLoss: true)
        XCTAssertEqual(network.outcome(promotion), .rejected(promotion, .promotion(.removed)))
        XCTAssertEqual(network.checker.violations, [])
    }

    func testRemovedLearnerAndWitnessAreNotifiedWithoutCampaigning() {
        for kind in [Membership.Member.Kind.learner, .witness] {
            var network = Network(
                voters: ["a", "b"],
                learners: kind == .learner ? ["d"] : [],
                witnesses: kind == .witness ? ["d"] : []
            )
            network.elect("a")
            network.run(for: .milliseconds(200))
            removeWhileAway("d", &network)
            let term = network.status("a").term
            network.run(for: .seconds(2))

            XCTAssertNotNil(network.status("d").removedBy, "\(kind)")
            XCTAssertEqual(network.leader, "a")
            XCTAssertEqual(network.status("a").term, term)
            XCTAssertEqual(network.checker.violations, [])
        }
    }

    /// A promotion drops the witness, but its vote is needed if the operator abandons the promoted node.
    func testWitnessDoesNotTreatPromotionAsRemoval() {
        var network = Network(voters: ["a", "b"], witnesses: ["w"])
        network.elect("a")
        network.run(for: .milliseconds(200))
        network.crash("a")
        network.cuts = [("b", "w"), ("w", "b")]
        network.run(for: .seconds(2))
        _ = network.promote(at: "b", acceptsLoss: true)
        network.run(for: .milliseconds(200))
        XCTAssertEqual(network.leader, "b")
        network.cuts = []
        network.run(for: .seconds(2))
        XCTAssertNil(network.status("w").removedBy)

        network.crash("b")
        network.start("a")
        XCTAssertEqual(network.runUntilLeader(), "a")
    }

    /// All other nodes have compacted the entries that added and removed the member.
    func testRemovedNodeIsNotifiedAfterItsRemovalIsCompacted() {
        var network = cluster(["a", "b", "c"])
        removeWhileAway("c", &network)
        network.crash("c")
        for _ in 0..<3 { _ = network.propose(at: "a") }
        network.run(for: .milliseconds(200))
        for id: NodeID in ["a", "b"] {
            network.trim(id, through: network[id].applied)
            XCTAssertEqual(network[id].node?.raft.hasRemoved(Fixture.identity("c")), true, "\(id) before restart")
            network.crash(id)
            network.start(id, checkpoint: network[id].disk.base.index)
            XCTAssertEqual(network[id].node?.raft.hasRemoved(Fixture.identity("c")), false, "\(id)")
        }
        network.start("c")
        network.run(for: .seconds(2))
        XCTAssertNotNil(network.status("c").removedBy)
        XCTAssertNotNil(network.leader)
        XCTAssertEqual(network.checker.violations, [])
    }

    func testRemovedNodeNotifiesNodesRemovedEarlier() {
        var network = cluster(["a", "b", "c"])
        removeWhileAway("c", &network)
        network.crash("c")
        _ = network.change(at: "a", .remove("b"))
        network.run(for: .milliseconds(200))
        network.crash("a")
        network.start("c")
        network.run(for: .seconds(2))
        XCTAssertEqual(network.status("c").removedBy, "b")
    }

    /// After a restart, even the former leader does not know that its removal is committed.
    func testLeaderThatRemovedItselfIsNotifiedAfterRestart() {
        var network = cluster(["a", "b", "c"])
        let ticket = network.change(at: "a", .remove("a"))
        network.run(for: .milliseconds(200))
        XCTAssertNotEqual(network.leader, "a", "\(ticket)")
        network.crash("a")
        network.start("a")
        network.run(for: .seconds(2))
        XCTAssertNotNil(network.status("a").removedBy)
        XCTAssertEqual(network.status("a").role, .follower)
        XCTAssertEqual(network.checker.violations, [])
    }

    /// The promotion takes effect while the node is isolated, but only until it reaches a member.
    func testPromotedNodeStopsWhenItLearnsOfItsRemoval() {
        var network = cluster(["a", "b", "c"])
        network.isolate("c")
        removeWhileAway("c", &network)
        network.run(for: .seconds(2))
        XCTAssertNil(network.status("c").removedBy)
        _ = network.promote(at: "c", acceptsLoss: true)
        network.run(for: .milliseconds(200))
        XCTAssertEqual(network.status("c").role, .leader)

        network.cuts = []
        network.run(for: .seconds(1))
        XCTAssertNotNil(network.status("c").removedBy)
        XCTAssertEqual(network.status("c").role, .follower)
        XCTAssertEqual([network.status("a").epoch, network.status("b").epoch], [.initial, .initial])
        XCTAssertEqual(network.leader, "a")
    }

    func testUncommittedRemovalIsNotReported() {
        var network = cluster(["a", "b", "c"])
        network.cuts = [("b", "a"), ("c", "a")]
        network.reportsLosses = false
        _ = network.change(at: "a", .remove("c"))
        network.settle()
        XCTAssertEqual(network["b"].node?.raft.membership["c"], nil)
        for id: NodeID in ["a", "b"] {
            XCTAssertEqual(network[id].node?.raft.hasRemoved(Fixture.identity("c")), false, "\(id)")
        }
    }

    func testNodeNotifiedOfRemovalStopsParticipating() {
        for isTold in [false, true] {
            let node = Fixture.node(terms: [1, 1])
            if isTold { node.step(.removed(by: Fixture.identity("b")), now: .zero) }
            let answer = node.answer(.heartbeat(Heartbeat(term: 2, commit: .zero, round: 1)), from: "b")
            XCTAssertEqual(answer == nil, isTold)
            node.step(.deadline, now: .zero + .seconds(9))
            node.step(.campaign, now: .zero + .seconds(9))
            let requests = node.persistAll(now: .zero + .seconds(9)).requests
            XCTAssertEqual(requests.isEmpty, isTold)
        }
    }

    func testRemovalNoticeFromUnknownIncarnationIsIgnored() {
        let node = Fixture.node(terms: [1, 1])
        node.step(.removed(by: MemberIdentity(id: "b", incarnation: Incarnation(12_345))), now: .zero)
        XCTAssertNil(node.status.removedBy)
        node.step(.removed(by: Fixture.identity("b")), now: .zero)
        XCTAssertEqual(node.status.removedBy, "b")
    }
}
