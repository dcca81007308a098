import TandemRaft
import TestSelection
import XCTest

/// Linearizable reads on followers, including pitfalls D2, D4 and D5.
final class FollowerReadTests: XCTestCase {
    /// `a`, which follows `b`.
    private func follower(learners: [NodeID] = [], seed: UInt64 = 1) -> RaftNode {
        let node = Fixture.node(learners: learners, seed: seed)
        hear("b", node)
        node.persistAll(now: .zero)
        return node
    }

    private func hear(_ leader: NodeID, term: Term = 1, _ node: RaftNode, now: Instant = .zero) {
        node.receive(.heartbeat(.init(term: term, commit: .zero, round: 1)), from: leader, now: now)
    }

    private func questions(_ readies: [Ready]) -> [ReadIndex] {
        readies.requests.compactMap {
            if case .readIndex(let question) = $0.request, $0.to == "b" { question } else { nil }
        }
    }

    private func reply(_ round: UInt64, _ index: LogIndex?, term: Term = 1) -> RPCReply {
        .readIndex(ReadIndex.Reply(term: term, round: round, index: index))
    }

    // MARK: Follower

    /// D4: the read gets the leader's index, even if the follower's log is shorter.
    func testD4FollowerGetsReadIndexFromLeader() {
        let node = follower()
        node.step(.read(1), now: .zero)
        let asked = questions(node.persistAll(now: .zero))
        XCTAssertEqual(asked.map(\.term), [1])
        XCTAssertEqual(RPCRequest.readIndex(asked[0]).lane, .control)
        node.receive(reply(asked[0].round, 7), from: "b")
        XCTAssertEqual(node.takeReady()?.settled, [.readable(1, 7)])
    }

    func testReadsAreRejectedWithoutALeader() {
        let node = Fixture.node()
        node.step(.read(1), now: .zero)
        XCTAssertEqual(node.takeReady()?.settled, [.rejected(1, .notLeader(leader: nil))])
        Fixture.makeCandidate(node)
        node.step(.read(2), now: .zero)
        XCTAssertEqual(node.takeReady()?.settled, [.rejected(2, .notLeader(leader: nil))])
    }

    func testWitnessRejectsReads() {
        let node = Fixture.node("w", of: ["a", "b"], witnesses: ["w"])
        hear("b", node)
        node.step(.read(1), now: .zero)
        XCTAssertEqual(node.takeReady()?.settled, [.rejected(1, .notLeader(leader: "b"))])
    }

    /// One request is in flight at a time. Reads that arrive meanwhile share the next one.
    func testConcurrentReadsShareOneRequest() {
        let node = follower()
        for ticket in 1...3 as ClosedRange<UInt64> { node.step(.read(Ticket(ticket)), now: .zero) }
        let first = questions(node.persistAll(now: .zero))
        XCTAssertEqual(first.count, 1)
        for ticket in 4...6 as ClosedRange<UInt64> { node.step(.read(Ticket(ticket)), now: .zero) }
        XCTAssertEqual(questions(node.persistAll(now: .zero)), [])
        node.receive(reply(first[0].round, 7), from: "b")
        let readies = node.persistAll(now: .zero)
        XCTAssertEqual(readies.settled, (1...3).map { .readable(Ticket($0), 7) })
        let second = questions(readies)
        XCTAssertEqual(second.map(\.round), [first[0].round + 1])
        node.receive(reply(second[0].round, 8), from: "b")
        XCTAssertEqual(node.takeReady()?.settled, (4...6).map { .readable(Ticket($0), 8) })
    }

    /// The retry follows after a heartbeat interval and keeps its number, so a slow reply to the first attempt still
    /// counts.
    func testLostReadIndexRequestIsRetried() {
        let node = follower()
        node.step(.read(1), now: .zero)
        let first = questions(node.persistAll(now: .zero))
        node.step(.undelivered(to: "b", lane: .control), now: .milliseconds(1))
        XCTAssertEqual(questions(node.persistAll(now: .milliseconds(1))), [])
        node.receive(reply(first[0].round, nil), from: "b", now: .milliseconds(2))
        hear("b", node, now: .milliseconds(49))
        XCTAssertEqual(questions(node.persistAll(now: .milliseconds(49))), [])
        node.step(.deadline, now: .milliseconds(50))
        XCTAssertEqual(questions(node.persistAll(now: .milliseconds(50))), first)
        node.receive(reply(first[0].round, 9), from: "b", now: .milliseconds(51))
        XCTAssertEqual(node.takeReady()?.settled, [.readable(1, 9)])
    }

    func testPendingFollowerReadSchedulesARetry() {
        let node = follower()
        node.step(.read(1), now: .zero)
        XCTAssertEqual(node.takeReady()?.deadline, .milliseconds(50))
    }

    func testFollowerRejectsReadsOverThePendingReadLimit() throws {
        try skipUnlessExhaustive()
        let node = follower()
        var refused = 0
        for ticket in 1...70_000 as ClosedRange<UInt64> { node.step(.read(Ticket(ticket)), now: .zero) }
        for requestResult in node.persistAll(now: .zero).settled {
            guard case .rejected(_, .overloaded) = requestResult else { return XCTFail("\(requestResult)") }
            refused += 1
        }
        XCTAssertEqual(refused, 70_000 - 65_536)
    }

    // MARK: Stale replies

    /// D2: replies with another number or from another node are ignored, and so are duplicates.
    func testD2OnlyTheMatchingReplyCompletesARead() {
        let node = follower()
        node.step(.read(1), now: .zero)
        let round = questions(node.persistAll(now: .zero))[0].round
        node.receive(reply(round - 1, 7), from: "b")
        node.receive(reply(round + 1, 7), from: "b")
        node.receive(reply(round, 7), from: "c")
        XCTAssertEqual(node.takeReady()?.settled ?? [], [])
        node.receive(reply(round, 7), from: "b")
        node.receive(reply(round, 7), from: "b")
        XCTAssertEqual(node.takeReady()?.settled, [.readable(1, 7)])
        node.step(.read(2), now: .zero)
        node.persistAll(now: .zero)
        node.receive(reply(round, 7), from: "b")
        XCTAssertEqual(node.takeReady()?.settled ?? [], [])
    }

    /// D2: the term and the leader are the same before and after the restart.
    func testD2ReplyToRequestBeforeRestartIsIgnored() {
        let before = follower(seed: 1)
        before.step(.read(1), now: .zero)
        let old = questions(before.persistAll(now: .zero))[0]
        let after = follower(seed: 2)
        after.step(.read(1), now: .zero)
        let new = questions(after.persistAll(now: .zero))[0]
        XCTAssertNotEqual(old.round, new.round)
        after.receive(reply(old.round, 7), from: "b")
        XCTAssertEqual(after.takeReady()?.settled ?? [], [])
    }

    func testD5PendingReadsFailWhenTheLeaderOrTermChanges() {
        let ends: [(NodeID?, (RaftNode) -> Void)] = [
            (nil, { $0.receive(.readIndex(.init(term: 2, round: 1, index: nil)), from: "b") }),
            (nil, { $0.step(.refused("b"), now: .milliseconds(1)) }),
            (nil, { $0.step(.deadline, now: .milliseconds(400)) }),
            ("c", { self.hear("c", term: 2, $0) }),
            ("b", { self.hear("b", term: 2, $0) }),
        ]
        for (leader, end) in ends {
            let node = follower()
            node.step(.read(1), now: .zero)
            let round = questions(node.persistAll(now: .zero))[0].round
            node.step(.read(2), now: .zero)
            end(node)
            let refused = [1, 2].map { RequestResult.rejected(Ticket($0), .notLeader(leader: leader)) }
            XCTAssertEqual(node.persistAll(now: .milliseconds(400)).settled, refused)
            node.receive(reply(round, 7), from: "b", now: .milliseconds(400))
            XCTAssertEqual(node.persistAll(now: .milliseconds(400)).settled, [])
        }
    }

    // MARK: Leader

    private func leader(learners: [NodeID] = [], witnesses: [NodeID] = [], silent: NodeID? = nil) -> RaftNode {
        let voters: [NodeID] = witnesses.isEmpty ? ["a", "b", "c"] : ["a", "b"]
        let node = Fixture.node(of: voters, learners: learners, witnesses: witnesses)
        Fixture.elect(node)
        for peer in voters.dropFirst() where peer != silent {
            node.receive(.appendEntries(.init(term: 2, outcome: .accepted(match: 2))), from: peer)
        }
        node.persistAll(now: .zero)
        return node
    }

    private func replies(_ readies: [Ready]) -> [ReadIndex.Reply] {
        readies.flatMap { $0.announcements + $0.promises }.compactMap {
            if case .reply(.readIndex(let reply), _, _) = $0 { reply } else { nil }
        }
    }

    /// D3: the heartbeat round must start after the request arrives.
    func testLeaderAnswersReadIndexRequestOnlyAfterANewHeartbeatRound() {
        for (asker, node) in [("l", leader(learners: ["l"])), ("c", leader(silent: "c"))] as [(NodeID, RaftNode)] {
            let confirmed = RPCReply.heartbeat(.init(term: 2, round: 1))
            node.receive(.readIndex(.init(term: 2, round: 40)), from: asker)
            let readies = node.persistAll(now: .zero)
            XCTAssertEqual(replies(readies), [])
            let round = readies.heartbeats(to: "b").map(\.round).last ?? 0
            XCTAssertGreaterThan(round, 1)
            node.receive(confirmed, from: "b")
            XCTAssertEqual(replies(node.persistAll(now: .zero)), [])
            node.receive(.heartbeat(.init(term: 2, round: round)), from: "b")
            XCTAssertEqual(replies(node.persistAll(now: .zero)), [.init(term: 2, round: 40, index: 2)])
        }
    }

    func testLeaderThatFormsAQuorumWithTheFollowerNeedsNoRound() {
        let node = leader()
        node.receive(.readIndex(.init(term: 2, round: 40)), from: "c")
        let readies = node.persistAll(now: .zero)
        XCTAssertEqual(replies(readies), [.init(term: 2, round: 40, index: 2)])
        XCTAssertEqual(readies.heartbeats(to: "b"), [])
    }

    /// The other three of five voters can elect a leader that neither node knows.
    func testD3LeaderAndFollowerInAMinorityServeNoRead() {
        var network = Network(voters: ["a", "b", "c", "d", "e"])
        network.elect("a")
        for id in ["c", "d", "e"] as [NodeID] { network.isolate(id) }
        let read = network.read(at: "b")
        network.settle()
        XCTAssertNil(network.outcome(read))
    }

    func testD1NewLeaderRepliesOnlyAfterCommittingInItsTerm() {
        let node = Fixture.node()
        Fixture.elect(node)
        node.receive(.readIndex(.init(term: 2, round: 40)), from: "c")
        node.receive(.heartbeat(.init(term: 2, round: 1)), from: "b")
        XCTAssertEqual(replies(node.persistAll(now: .zero)), [])
        node.receive(.appendEntries(.init(term: 2, outcome: .accepted(match: 2))), from: "b")
        let round = node.persistAll(now: .zero).heartbeats(to: "b").map(\.round).last ?? 0
        node.receive(.heartbeat(.init(term: 2, round: round)), from: "b")
        XCTAssertEqual(replies(node.persistAll(now: .zero)), [.init(term: 2, round: 40, index: 2)])
    }

    func testLeaderRejectsReadIndexRequestFromWitness() {
        let node = leader(witnesses: ["w"])
        let refusal = RPCReply.readIndex(.init(term: 2, round: 40, index: nil))
        XCTAssertEqual(node.answer(.readIndex(.init(term: 2, round: 40)), from: "w"), refusal)
    }

    func testReadIndexRequestIsRejectedByFollowerOrInAnotherTerm() {
        let node = follower()
        let refusal = RPCReply.readIndex(.init(term: 1, round: 40, index: nil))
        XCTAssertEqual(node.answer(.readIndex(.init(term: 1, round: 40)), from: "c"), refusal)
        let leading = leader()
        let stale = RPCReply.readIndex(.init(term: 2, round: 40, index: nil))
        XCTAssertEqual(leading.answer(.readIndex(.init(term: 1, round: 40)), from: "c"), stale)
        let deposed = RPCReply.readIndex(.init(term: 3, round: 40, index: nil))
        XCTAssertEqual(leading.answer(.readIndex(.init(term: 3, round: 40)), from: "c"), deposed)
        XCTAssertEqual(leading.role, .follower)
    }

    /// D5: the waiting follower gets a reply without an index.
    func testLeaderThatStepsDownRejectsPendingRequests() {
        let node = leader(learners: ["l"])
        node.receive(.readIndex(.init(term: 2, round: 40)), from: "l")
        node.persistAll(now: .zero)
        node.receive(.heartbeat(.init(term: 3, commit: .zero, round: 1)), from: "b")
        guard let ready = node.takeReady() else { return XCTFail("nothing to do") }
        XCTAssertEqual(replies([ready]), [.init(term: 3, round: 40, index: nil)])
        XCTAssertEqual(ready.announcements, [], "the reply waits until the new term is durable")
    }

    // MARK: Cluster

    /// The backup needs no timer to apply the write and serve the read.
    func testReadOnBackupSeesAcknowledgedWrites() {
        var network = Network(voters: ["a", "b", "c"], learners: ["l"])
        network.elect("a")
        for _ in 0..<20 {
            _ = network.propose(at: "a")
            network.settle()
            for id in ["b", "c", "l"] as [NodeID] {
                let read = network.read(at: id)
                network.settle()
                guard case .readable(_, let index) = network.outcome(read) else { return XCTFail("\(id)") }
                XCTAssertEqual(index, network.checker.acknowledged)
                XCTAssertEqual(network[id].applied, index, "a heartbeat carried the commit index")
            }
        }
        XCTAssertEqual(network.checker.violations, [])
    }

    /// The leader can reach the requesting follower, but not a quorum.
    func testLeaderWithoutQuorumServesNoFollowerRead() {
        var network = Network(voters: ["a", "b", "c", "d", "e"])
        network.elect("a")
        for id in ["c", "d", "e"] as [NodeID] { network.cuts += [("a", id), (id, "a")] }
        network.reportsLosses = false
        let read = network.read(at: "b")
        network.settle()
        XCTAssertNil(network.outcome(read))
        network.run(for: .seconds(2))
        guard case .rejected(_, .notLeader) = network.outcome(read) else {
            return XCTFail(network.outcome(read).debugDescription)
        }
        XCTAssertEqual(network.checker.violations, [])
    }
}
