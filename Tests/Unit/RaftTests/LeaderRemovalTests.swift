import TandemRaft
import TestSelection
import XCTest

/// A leader that leaves its cluster (pitfall E6; dissertation §4.2.2).
final class LeaderRemovalTests: XCTestCase {
    private func cluster(_ voters: [NodeID], learners: [NodeID] = []) -> Network {
        var network = Network(voters: voters, learners: learners)
        network.elect("a")
        network.run(for: .milliseconds(200))
        return network
    }

    private func isClean(_ network: Network, file: StaticString = #filePath, line: UInt = #line) {
        XCTAssertEqual(network.checker.violations, [], file: file, line: line)
    }

    private func isCommitted(_ ticket: Ticket, in network: Network) -> Bool {
        if case .committed = network.outcome(ticket) { true } else { false }
    }

    /// The transfer starts as soon as the removal commits, so the cluster does not wait for an election timeout.
    func testE6LeaderThatRemovesItselfTransfersLeadership() {
        for change in [.remove("a"), .makeLearner("a")] as [MembershipChange] {
            var network = cluster(["a", "b", "c"])
            let write = network.propose(at: "a")
            let ticket = network.change(at: "a", change)
            network.settle()
            XCTAssertTrue(isCommitted(write, in: network))
            XCTAssertTrue(isCommitted(ticket, in: network))
            XCTAssertEqual(network.leader, "b")
            XCTAssertTrue(network.status("b").isLeaderReady)
            XCTAssertEqual(network.membership.voters.map(\.id), ["b", "c"])
            network.run(for: .seconds(2))
            XCTAssertEqual(network.leader, "b")
            XCTAssertEqual(network.status("a").role, .follower)
            if change == .makeLearner("a") { XCTAssertEqual(network["a"].applied, network["b"].applied) }
            isClean(network)
        }
    }

    /// A removed node would never learn the outcome of its proposals, so its clients would time out.
    func testE6RemovedLeaderCompletesProposalsBeforeTransfer() {
        var network = cluster(["a", "b", "c"])
        let ticket = network.change(at: "a", .remove("a"))
        let write = network.propose(at: "a")
        let last = network.status("a").last.index
        /// Holds back the append that carries the write to c.
        func isHeld(_ packet: Network.Packet) -> Bool {
            guard case .request(.appendEntries(let append)) = packet.body, packet.to == "c" else { return false }
            return append.entries.last?.index == last
        }
        while let place = network.packets.firstIndex(where: { !isHeld($0) }) { network.deliver(at: place) }
        XCTAssertTrue(isCommitted(ticket, in: network))
        // Before the append arrives, a heartbeat tells both followers that the removal is committed.
        let held = network.packets
        network.packets = []
        network.run(for: .milliseconds(60))
        XCTAssertNil(network.outcome(write))
        for id: NodeID in ["b", "c"] {
            XCTAssertEqual(network[id].node?.raft.hasRemoved(Fixture.identity("a")), true, "\(id)")
        }
        network.packets += held
        network.settle()
        XCTAssertTrue(isCommitted(write, in: network))
        XCTAssertEqual(network.leader, "b")
        isClean(network)
    }

    /// The leader is deposed before it learns which of its entries committed.
    func testE6RemovedLeaderLearnsProposalOutcomesFromItsSuccessor() {
        var network = cluster(["a", "b", "c"])
        network.cuts = [("b", "a"), ("c", "a")]
        network.reportsLosses = false
        let ticket = network.change(at: "a", .remove("a"))
        let write = network.propose(at: "a")
        let later = network.propose(at: "a", entries: 2)
        network.settle()
        XCTAssertNil(network.outcome(write))
        network.cuts = []
        network.now = network.now + .milliseconds(400)
        network.step("b", .deadline)
        network.settle()
        XCTAssertEqual(network.leader, "b")
        XCTAssertTrue(isCommitted(ticket, in: network))
        XCTAssertEqual(network.outcome(write), .overwritten(write), "it was never replicated")
        XCTAssertEqual(network.outcome(later), .overwritten(later), "it was never replicated")
        network.run(for: .seconds(1))
        XCTAssertEqual(network.leader, "b")
        isClean(network)
    }

    /// After a forced promotion, an operator may still choose to continue with the other nodes.
    func testWitnessDroppedByPromotionIsNotNotified() {
        var network = Network(voters: ["a", "b"], witnesses: ["w"])
        network.elect("a")
        network.crash("b")
        network.run(for: .seconds(2))
        let write = network.propose(at: "a")
        network.run(for: .seconds(1))
        XCTAssertTrue(isCommitted(write, in: network))
        network.crash("a")
        network.start("b")
        network.run(for: .seconds(2))
        XCTAssertNil(network.leader)
        _ = network.promote(at: "b", acceptsLoss: true)
        network.run(for: .seconds(2))
        XCTAssertEqual(network.leader, "b")
        XCTAssertNil(network["w"].node?.raft.divergence)
    }

    func testE6LeavingLeaderDoesNotCountItselfInTheQuorum() {
        var network = cluster(["a", "b", "c"])
        network.cuts = [("a", "c"), ("c", "a")]
        network.reportsLosses = false
        let ticket = network.change(at: "a", .remove("a"))
        network.settle()
        XCTAssertNil(network.outcome(ticket))
        XCTAssertEqual(network.leader, "a", "it still leads")
        XCTAssertEqual(network["b"].disk.lastIndex, network["a"].disk.lastIndex)
        network.cuts = []
        network.run(for: .milliseconds(500))
        XCTAssertTrue(isCommitted(ticket, in: network))
        XCTAssertEqual(network.leader, "b")
        isClean(network)
    }

    /// By the time a learns from its successor that its entry committed, a is a learner, so its copy does not count.
    func testE6DemotedLeaderDoesNotCountItsOwnCopy() {
        let settings = RaftSettings(appendEntriesMax: 1, appendsInFlightMax: 2, appendSpacing: .zero)
        var network = Network(voters: ["a", "b"], settings: settings)
        network.elect("a")
        network.run(for: .milliseconds(200))
        network.cuts = [("b", "a")]
        network.reportsLosses = false
        XCTAssertNil(network.outcome(network.change(at: "a", .makeLearner("a"))))
        let write = network.propose(at: "a")
        network.run(for: .seconds(1))
        XCTAssertEqual(network.leader, "b")
        network.cuts = []
        network.run(for: .seconds(1))
        guard case .committed(_, _, let copies) = network.outcome(write) else {
            return XCTFail("\(String(describing: network.outcome(write)))")
        }
        XCTAssertEqual(copies, 1)
        isClean(network)
    }

    func testE6LeavingLeaderStepsDownIfTransferTimesOut() {
        var network = cluster(["a", "b"])
        let ticket = network.change(at: "a", .remove("a"))
        while !isCommitted(ticket, in: network), !network.packets.isEmpty { network.deliver(at: 0) }
        XCTAssertTrue(isCommitted(ticket, in: network))
        network.packets = []
        network.cuts = [("a", "b")]
        network.reportsLosses = false
        network.run(for: .milliseconds(160))
        XCTAssertEqual(network.status("a").role, .follower)
        network.run(for: .seconds(1))
        XCTAssertEqual(network.leader, "b")
        isClean(network)
    }

    /// E6: the leader of a pair removes itself, and crashes after each step in turn. Whichever writes survive, the
    /// cluster recovers and keeps every acknowledged entry.
    func testE6PairSurvivesLeaderCrashAtEveryStepOfRemoval() throws {
        try skipUnlessExhaustive()
        for change in [.remove("a"), .makeLearner("a")] as [MembershipChange] {
            for steps in 0..<20 {
                for keptWrites in 0...1 {
                    var network = cluster(["a", "b"])
                    let write = network.propose(at: "a")
                    network.settle()
                    for id in ["a", "b"] as [NodeID] { network[id].syncsAtOnce = false }
                    let ticket = network.change(at: "a", change)
                    for step in 0..<steps {
                        if step % 3 == 2 {
                            for id in network.upNodes { network.sync(id) }
                        } else if !network.packets.isEmpty {
                            network.deliver(at: 0)
                        }
                    }
                    network.crash("a", keepingWrites: keptWrites)
                    for id in ["a", "b"] as [NodeID] { network[id].syncsAtOnce = true }
                    network.start("a")
                    network.sync("b")
                    guard let leader = network.runUntilLeader() else { return XCTFail("no leader after \(steps)") }
                    network.run(for: .milliseconds(500))
                    XCTAssertTrue(isCommitted(write, in: network))
                    let isChanged = network.membership["a"]?.kind != .voter
                    if isCommitted(ticket, in: network) { XCTAssertTrue(isChanged) }
                    if isChanged { XCTAssertEqual(network.leader, "b", "after \(steps), \(leader) led first") }
                    let next = network.propose(at: network.leader ?? leader)
                    network.settle()
                    XCTAssertTrue(isCommitted(next, in: network))
                    network.checker.conclude()
                    isClean(network)
                }
            }
        }
    }

    /// The remaining voter must have every entry that the witness has, or no node could be elected.
    func testE6LeavingLeaderKeepsTheOtherVoterElectable() {
        var network = Network(voters: ["a", "b"], learners: ["l"], witnesses: ["w"])
        network.elect("a")
        network.run(for: .milliseconds(200))
        network["b"].syncsAtOnce = false
        _ = network.change(at: "a", .remove("a"))
        for _ in 0..<5 { _ = network.propose(at: "a") }
        network.run(for: .milliseconds(120))
        XCTAssertLessThanOrEqual(network["w"].disk.lastIndex, network["b"].disk.lastIndex)
        network["b"].syncsAtOnce = true
        network.sync("b")
        network.crash("a")
        network.run(for: .seconds(2))
        XCTAssertEqual(network.leader, "b")
        isClean(network)
    }

    /// Dissertation figure 4.6: only the removed leader has the entry, so no other node can be elected. It must
    /// campaign again, without counting its own vote.
    func testE6RemovedNodeCampaignsUntilItsRemovalIsCommitted() {
        var network = cluster(["a", "b"])
        network.cuts = [("a", "b"), ("b", "a")]
        network.reportsLosses = false
        let ticket = network.change(at: "a", .remove("a"))
        network.crash("a")
        network.cuts = []
        network.start("a")
        XCTAssertNil(network["a"].node?.raft.membership["a"])
        XCTAssertEqual(network.runUntilLeader(), "b")
        XCTAssertEqual(network.status("b").term, 4, "a led in term 3 once more, and handed over")
        XCTAssertEqual(network.membership.members.map(\.id), ["b"])
        XCTAssertNil(network.outcome(ticket), "the crash lost the request")
        network.run(for: .seconds(2))
        XCTAssertEqual(network.status("a").role, .follower)
        XCTAssertEqual(network.leader, "b")
        isClean(network)
    }

    func testRemovingTheTransferTargetIsRejectedAndTransferCompletes() {
        var network = cluster(["a", "b", "c"])
        network["b"].syncsAtOnce = false
        _ = network.propose(at: "a")
        network.settle()
        let transfer = network.transfer(at: "a", to: "b")
        for change in [.remove("b"), .makeLearner("b")] as [MembershipChange] {
            let ticket = network.change(at: "a", change)
            XCTAssertEqual(network.outcome(ticket), .rejected(ticket, .transferring))
        }
        network["b"].syncsAtOnce = true
        network.sync("b")
        network.settle()
        XCTAssertEqual(network.outcome(transfer), .transferred(transfer, to: "b"))
        isClean(network)
    }
}
