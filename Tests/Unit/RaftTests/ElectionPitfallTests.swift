import TandemRaft
import TestSelection
import XCTest

/// Group C of Pitfalls.md: election bugs in other Raft implementations.
final class ElectionPitfallTests: XCTestCase {
    private func preVote(_ term: Term, last: EntryID = EntryID(term: 1, index: 1)) -> RPCRequest {
        .requestVote(RequestVote(term: term, isPreVote: true, lastEntry: last))
    }

    private func vote(_ term: Term, last: EntryID = EntryID(term: 1, index: 1)) -> RPCRequest {
        .requestVote(RequestVote(term: term, isPreVote: false, lastEntry: last))
    }

    private func reply(_ term: Term, isPreVote: Bool, _ granted: Bool) -> RPCReply {
        .requestVote(.init(term: term, isPreVote: isPreVote, granted: granted))
    }

    func testC1StalePreVoteIsRejectedWithTheCurrentTerm() {
        let node = Fixture.node(term: 5)
        XCTAssertEqual(node.answer(preVote(2), from: "b"), reply(5, isPreVote: true, false))
    }

    func testC1ElectionSucceedsWithAVoterInALowerTerm() {
        var network = Network()
        network["c"].syncsAtOnce = true
        network.isolate("c")
        network.elect("a")
        network.crash("a")
        network.cuts = []
        network.run(for: .seconds(2))
        XCTAssertNotNil(network.leader)
        XCTAssertEqual(network.checker.violations, [])
    }

    /// C2: two nodes have a long log and a low term, and two have a short log and a high term. A node with the long log
    /// must learn the high term to win.
    func testC2CandidateAdoptsHigherTermFromRejectedPreVote() throws {
        try skipUnlessExhaustive()
        for seed in 1...20 as ClosedRange<UInt64> {
            var network = Network(
                voters: ["a", "b", "c", "d"],
                logs: [
                    "a": [1, 2, 2], "b": [1, 2, 2], "c": [1], "d": [1],
                ],
                seed: seed
            )
            for id in ["c", "d"] as [NodeID] {
                network.crash(id)
                network[id].disk.write(
                    Persist(token: PersistToken(1), hardState: HardState(term: 10, vote: nil))
                )
                network.start(id)
            }
            network.run(for: .seconds(2))
            guard let leader = network.leader else { return XCTFail("deadlock with seed \(seed)") }
            XCTAssertTrue(["a", "b"].contains(leader))
            XCTAssertEqual(network.checker.violations, [])
        }
    }

    /// C3: also checks that a granted pre-vote echoes the requested term.
    func testC3PreCandidateForgetsLeaderAndEarlierVotes() {
        let node = Fixture.node(of: ["a", "b", "c", "d", "e"], term: 4)
        XCTAssertEqual(node.answer(preVote(9), from: "b"), reply(9, isPreVote: true, true))
        XCTAssertEqual(node.status.term, 4, "a pre-vote changes no term")
        node.receive(.heartbeat(.init(term: 4, commit: .zero, round: 1)), from: "b")
        node.step(.campaign, now: .zero)
        XCTAssertNil(node.leader)
        node.receive(reply(5, isPreVote: true, true), from: "c")
        node.step(.campaign, now: .zero)
        node.receive(reply(5, isPreVote: true, true), from: "d")
        XCTAssertEqual(node.role, .preCandidate, "votes of different campaigns do not add up")
        node.receive(reply(5, isPreVote: true, true), from: "d")
        XCTAssertEqual(node.role, .preCandidate, "a duplicate vote counts once")
        node.receive(reply(5, isPreVote: true, true), from: "b")
        XCTAssertEqual(node.role, .candidate)
    }

    func testC4RejoiningNodeDoesNotDeposeTheLeader() {
        var network = Network()
        network.elect("a")
        network.isolate("c")
        network.run(for: .seconds(3))
        XCTAssertEqual(network.status("c").term, 2, "pre-votes raise no term")
        network.cuts = []
        network.run(for: .seconds(1))
        XCTAssertEqual(network.leader, "a")
        XCTAssertEqual(network.status("a").term, 2)
        XCTAssertEqual(network.status("c").leader, "a")
    }

    /// C4: the leader learns the higher term from the node's reply, and a new election follows.
    func testC4NodeStuckInAHigherTermRejoins() {
        var network = Network()
        network.elect("a")
        network.crash("c")
        network["c"].disk.write(Persist(token: PersistToken(1), hardState: HardState(term: 8, vote: "c")))
        network.start("c")
        network.run(for: .seconds(2))
        guard let leader = network.leader else { return XCTFail("no leader") }
        XCTAssertGreaterThan(network.status(leader).term, 8)
        XCTAssertEqual(network.status("c").leader, leader)
    }

    func testC5VoterWithLiveLeaderRejectsVotesWithoutResettingItsTimer() {
        let node = Fixture.node()
        node.receive(.heartbeat(.init(term: 1, commit: .zero, round: 1)), from: "b")
        guard let deadline = node.persistAll(now: .zero).last?.deadline else { return XCTFail("no deadline") }
        let last = EntryID(term: 9, index: 9)
        for request in [preVote(7, last: last), vote(7, last: last)] {
            guard case .requestVote(let answer) = node.answer(request, from: "c", now: .milliseconds(149)) else {
                return XCTFail("no answer")
            }
            XCTAssertFalse(answer.granted)
            XCTAssertEqual(answer.term, 1)
        }
        XCTAssertEqual(node.status.term, 1)
        node.receive(
            .requestVote(.init(term: 7, isPreVote: true, lastEntry: .zero)),
            from: "c",
            now: .milliseconds(149)
        )
        XCTAssertEqual(node.takeReady()?.deadline, deadline)
        XCTAssertEqual(
            node.answer(preVote(7, last: last), from: "c", now: .milliseconds(150)),
            reply(7, isPreVote: true, true)
        )
    }

    func testC5LeaderRejectsVotesAndPreVotes() {
        let node = Fixture.node()
        Fixture.elect(node)
        XCTAssertEqual(
            node.answer(preVote(9, last: EntryID(term: 9, index: 9)), from: "b"),
            reply(2, isPreVote: true, false)
        )
        XCTAssertEqual(
            node.answer(vote(9, last: EntryID(term: 9, index: 9)), from: "b"),
            reply(2, isPreVote: false, false)
        )
        XCTAssertEqual(node.role, .leader)
    }

    /// C6: some links are down, as in the Cloudflare outage of November 2020.
    func testC6PartialPartitionKeepsAStableLeader() {
        let meshes: [[(NodeID, NodeID)]] = [
            [("a", "c"), ("c", "a")],
            [("a", "b"), ("b", "a")],
            [("a", "c"), ("c", "a"), ("a", "d"), ("d", "a"), ("b", "e"), ("e", "b")],
        ]
        for (place, mesh) in meshes.enumerated() {
            var network = Network(voters: place == 2 ? ["a", "b", "c", "d", "e"] : ["a", "b", "c"])
            network.elect("a")
            network.cuts = mesh
            network.run(for: .seconds(1))
            guard let leader = network.leader else { return XCTFail("no leader in mesh \(place)") }
            let term = network.status(leader).term
            network.run(for: .seconds(5))
            XCTAssertEqual(network.leader, leader)
            XCTAssertEqual(network.status(leader).term, term)
            let ticket = network.propose(at: leader)
            network.run(for: .milliseconds(100))
            guard case .committed = network.outcome(ticket) else { return XCTFail("mesh \(place) does not commit") }
            XCTAssertEqual(network.checker.violations, [])
        }
    }

    /// C7: the leader must stop its heartbeats, or the bridge node would never vote for another candidate.
    func testC7LeaderThatReachesOnlyOneOfFourFollowersStepsDown() {
        var network = Network(voters: ["a", "b", "c", "d", "e"])
        network.elect("a")
        for other in ["c", "d", "e"] as [NodeID] { network.cuts += [("a", other), (other, "a")] }
        network.run(for: .seconds(2))
        guard let leader = network.leader else { return XCTFail("no leader") }
        XCTAssertNotEqual(leader, "a")
        XCTAssertNotEqual(network.status("a").role, .leader)
        let ticket = network.propose(at: leader)
        network.run(for: .milliseconds(100))
        guard case .committed = network.outcome(ticket) else { return XCTFail("no commit") }
        XCTAssertEqual(network.checker.violations, [])
    }

    func testC8LeaderThatCannotReceiveStepsDown() {
        var network = Network()
        network.elect("a")
        network.cuts = [("b", "a"), ("c", "a")]
        network.run(for: .milliseconds(151))
        XCTAssertNotEqual(network.status("a").role, .leader)
        network.run(for: .seconds(1))
        XCTAssertTrue(["b", "c"].contains(network.leader))
    }

    func testC8FollowerThatCannotReceiveDoesNotRaiseTheTerm() {
        var network = Network()
        network.elect("a")
        network.cuts = [("a", "c"), ("b", "c")]
        network.run(for: .seconds(3))
        XCTAssertEqual(network.leader, "a")
        XCTAssertEqual(network.machines.map { network.status($0.identity.id).term }, [2, 2, 2])
    }

    func testC9EachCampaignDrawsANewTimeout() {
        let node = Fixture.node()
        var waits: Set<Duration> = []
        var now = Instant.zero
        for _ in 0..<50 {
            guard let deadline = node.takeReady()?.deadline else { return XCTFail("no deadline") }
            waits.insert(deadline.since(now))
            now = deadline
            node.step(.deadline, now: now)
        }
        XCTAssertGreaterThan(waits.count, 45)
        for wait in waits { XCTAssertTrue((.milliseconds(150) ..< .milliseconds(300)).contains(wait), "\(wait)") }
    }

    /// C10: the other nodes keep committing, and do not re-elect the stalled leader.
    func testC10LeaderWithHungDiskStepsDown() {
        var network = Network()
        network.elect("a")
        network["a"].syncsAtOnce = false
        let ticket = network.propose(at: "a")
        network.run(for: .milliseconds(590))
        XCTAssertEqual(network.leader, "a", "one slow write does not depose the leader")
        network.run(for: .seconds(2))
        guard let leader = network.leader else { return XCTFail("no leader") }
        XCTAssertNotEqual(leader, "a")
        XCTAssertNil(network.outcome(ticket))
        network.sync("a")
        network["a"].syncsAtOnce = true
        network.run(for: .seconds(1))
        guard case .committed = network.outcome(ticket) else { return XCTFail("the entry is on the others' disks") }
        XCTAssertEqual(network.checker.violations, [])
    }

    /// C10: covers one slow follower, and slow disks on all nodes.
    func testC10SlowDisksCauseNoLeaderChange() {
        for slow in [["b"], ["a", "b", "c"]] as [[NodeID]] {
            var network = Network()
            network.elect("a")
            for id in slow { network[id].syncsAtOnce = false }
            _ = network.propose(at: "a")
            network.run(for: .seconds(5))
            XCTAssertEqual(network.leader, "a")
            XCTAssertEqual(network.status("a").term, 2)
        }
    }

    /// C10: the candidate's own vote takes longer than an election timeout to persist. It still counts, and the
    /// candidate allows the other voters as much time.
    func testC10CandidateWinsEvenIfPersistingVotesOutlastsTheElectionTimeout() throws {
        for isOpposed in [false, true] {
            let node = Fixture.node()
            node.step(.campaign, now: .zero)
            node.persistAll(now: .zero)
            node.receive(reply(2, isPreVote: true, true), from: "b")
            let ready = try XCTUnwrap(node.takeReady())
            let token = try XCTUnwrap(ready.persist?.token, "no vote to write")
            XCTAssertLessThan(ready.deadline, .milliseconds(400))
            // Without a rejection, the candidate would stay in its term in any case.
            if isOpposed { node.receive(reply(2, isPreVote: false, false), from: "c") }
            node.step(.deadline, now: .milliseconds(400))
            XCTAssertEqual(node.role, .candidate)
            XCTAssertNil(node.takeReady()?.persist, "another term would need another write")
            node.step(.persisted(token), now: .milliseconds(1000))
            node.step(.deadline, now: .milliseconds(2000))
            node.receive(reply(2, isPreVote: false, true), from: "b", now: .milliseconds(2000))
            XCTAssertEqual(node.role, .leader)
        }
    }

    /// C5: a candidate that can't reach a quorum repeats its request for ever.
    func testC5RepeatedVoteRequestDoesNotResetTheElectionTimer() {
        let node = Fixture.node()
        let request = RequestVote(term: 2, isPreVote: false, lastEntry: node.lastEntry)
        for time in [0, 100, 200, 290] {
            node.receive(.requestVote(request), from: "b", now: .zero + .milliseconds(time))
            node.persistAll(now: .zero + .milliseconds(time))
        }
        node.step(.deadline, now: .milliseconds(300))
        XCTAssertEqual(node.role, .preCandidate)
    }

    /// C10: a voter with a slow disk would answer the pre-votes of both at the same moment.
    func testC10OnlyOneCandidateOfASplitVoteContinues() {
        let node = Fixture.node()
        _ = Fixture.makeCandidate(node)
        node.receive(reply(2, isPreVote: false, false), from: "b")
        node.step(.deadline, now: .milliseconds(400))
        XCTAssertEqual(node.role, .preCandidate)
        node.receive(.requestVote(RequestVote(term: 3, isPreVote: true, lastEntry: node.lastEntry)), from: "b")
        node.receive(reply(3, isPreVote: true, true), from: "c")
        XCTAssertEqual(node.status.term, 2)
    }

    /// C11: the node's own vote becomes durable after another node has won.
    func testC11OwnVoteIsIgnoredAfterLosingTheElection() {
        let node = Fixture.node()
        node.step(.campaign, now: .zero)
        node.persistAll(now: .zero)
        node.receive(reply(2, isPreVote: true, true), from: "b")
        guard let token = node.takeReady()?.persist?.token else { return XCTFail("no vote to write") }
        node.receive(.heartbeat(.init(term: 2, commit: .zero, round: 1)), from: "b")
        node.step(.persisted(token), now: .zero)
        XCTAssertEqual(node.role, .follower)
        XCTAssertEqual(node.leader, "b")
    }

    func testC11OwnVoteFromEarlierTermIsIgnored() {
        let node = Fixture.node(of: ["a", "b"])
        node.step(.campaign, now: .zero)
        node.persistAll(now: .zero)
        node.receive(reply(2, isPreVote: true, true), from: "b")
        guard let token = node.takeReady()?.persist?.token else { return XCTFail("no vote to write") }
        node.receive(reply(6, isPreVote: false, false), from: "b")
        node.step(.campaign, now: .zero)
        node.receive(reply(7, isPreVote: true, true), from: "b")
        guard let second = node.takeReady()?.persist else { return XCTFail("no vote to write") }
        XCTAssertEqual(second.hardState, HardState(term: 7, vote: "a"))
        node.receive(reply(7, isPreVote: false, true), from: "b")
        node.step(.persisted(token), now: .zero)
        XCTAssertEqual(node.role, .candidate, "the vote of term 2 is on disk, that of term 7 is not")
        node.step(.persisted(second.token), now: .zero)
        XCTAssertEqual(node.role, .leader)
    }

    func testVoteFromEarlierTermIsIgnored() {
        let node = Fixture.node()
        Fixture.makeCandidate(node)
        node.step(.campaign, now: .zero)
        node.receive(reply(3, isPreVote: true, true), from: "b")
        node.persistAll(now: .zero)
        XCTAssertEqual(node.status.term, 3)
        node.receive(reply(2, isPreVote: false, true), from: "b")
        XCTAssertEqual(node.role, .candidate)
        node.receive(reply(3, isPreVote: false, true), from: "c")
        XCTAssertEqual(node.role, .leader)
    }

    /// C14: a learner must vote, because it may not know yet that it has become a voter.
    func testC14LearnerVotesButDoesNotCampaign() {
        let node = Fixture.node("l", learners: ["l"])
        XCTAssertEqual(node.answer(vote(3), from: "b"), reply(3, isPreVote: false, true))
        node.step(.campaign, now: .milliseconds(10))
        XCTAssertEqual(node.role, .follower)
        for turn in 1...5 {
            node.step(.deadline, now: .milliseconds(300 * turn))
            for (_, request) in node.persistAll(now: .milliseconds(300 * turn)).requests {
                guard case .requestVote(let question) = request else { return XCTFail("\(request)") }
                XCTAssertTrue(question.isAsMember, "\(question)")
            }
        }
        XCTAssertEqual(node.role, .follower)
        XCTAssertEqual(node.status.term, 3)
    }

    func testWitnessVotesButNeverCampaigns() {
        var network = Network(voters: ["a", "b"], witnesses: ["w"])
        network.step("w", .campaign)
        network.isolate("a")
        network.isolate("b")
        network.run(for: .seconds(3))
        XCTAssertEqual(network.status("w").role, .follower)
        network.cuts = []
        network.crash("a")
        network.run(for: .seconds(2))
        XCTAssertEqual(network.leader, "b")
    }

    /// Another incarnation of a member can neither request nor grant votes. It is accepted only as a leader, because it
    /// may have replaced the member (dissertation §4.1).
    func testB18VoteRPCsFromAnotherIncarnationAreIgnored() {
        let node = Fixture.node()
        let stranger = MemberIdentity(id: "b", incarnation: 99)
        for sender in [stranger, Fixture.identity("a")] {
            let heartbeat = RPCRequest.heartbeat(.init(term: 7, commit: .zero, round: 1))
            for request in [vote(7), preVote(7)] + (sender == stranger ? [] : [heartbeat]) {
                node.step(.request(request, from: sender, token: ReplyToken(5)), now: .zero)
                let ready = node.takeReady()
                XCTAssertEqual(ready?.dropped, [ReplyToken(5)])
                XCTAssertEqual(ready?.promises, [])
            }
        }
        Fixture.makeCandidate(node)
        node.step(.reply(reply(2, isPreVote: false, true), from: stranger), now: .zero)
        XCTAssertEqual(node.role, .candidate)
        XCTAssertEqual(node.status.term, 2)
    }

    /// An unreachably high term indicates corruption. Adopting it could overflow the term.
    func testImplausiblyHighTermIsDropped() {
        let node = Fixture.node()
        node.receive(vote(Term(.max)), from: "b", token: 3)
        XCTAssertEqual(node.takeReady()?.dropped, [ReplyToken(3)])
        node.receive(.heartbeat(.init(term: Term(.max), round: 1)), from: "b")
        XCTAssertEqual(node.status.term, 1)
    }
}
