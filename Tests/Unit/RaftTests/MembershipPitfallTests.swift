import TandemRaft
import XCTest

/// Group E of Pitfalls.md, and A13, C14 and C15: membership bugs in other Raft implementations.
final class MembershipPitfallTests: XCTestCase {
    private func cluster(_ voters: [NodeID], learners: [NodeID] = [], spares: [NodeID] = []) -> Network {
        var network = Network(voters: voters, learners: learners, spares: spares)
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

    // MARK: E1, E2

    /// E1: two leaders that each change the same membership could form disjoint quorums. A leader's first commit
    /// decides the outcome of any change that an earlier leader started.
    func testE1ChangeIsRejectedBeforeTheLeadersFirstCommit() {
        let node = Fixture.node()
        Fixture.elect(node)
        node.step(.changeMembership(1, .remove("c")), now: .zero)
        XCTAssertEqual(node.persistAll(now: .zero).settled, [.rejected(1, .change(.unsettled))])
        node.receive(.appendEntries(.init(term: 2, outcome: .accepted(match: 2))), from: "b")
        node.step(.changeMembership(2, .remove("c")), now: .zero)
        XCTAssertEqual(node.persistAll(now: .zero).settled, [])
        XCTAssertEqual(node.membership.voters.map(\.id), ["a", "b"])
    }

    func testE2SecondChangeIsRejectedUntilTheFirstCommits() {
        var network = cluster(["a", "b", "c"], learners: ["l"])
        network.cuts = [("b", "a"), ("c", "a")]
        network.reportsLosses = false
        let first = network.change(at: "a", .move("l", url: "http://l.example"))
        network.settle()
        let second = network.change(at: "a", .remove("l"))
        XCTAssertEqual(network.outcome(second), .rejected(second, .change(.unsettled)))
        network.cuts = []
        network.run(for: .milliseconds(500))
        XCTAssertTrue(isCommitted(first, in: network))
        let third = network.change(at: network.leader ?? "a", .remove("l"))
        network.settle()
        XCTAssertTrue(isCommitted(third, in: network))
    }

    func testE2NewLeaderCompletesInheritedChangeBeforeTheNext() {
        var network = cluster(["a", "b", "c"], learners: ["l"])
        network.cuts = [("b", "a"), ("c", "a")]
        network.reportsLosses = false
        _ = network.change(at: "a", .move("l", url: "http://l.example"))
        network.settle()
        network.crash("a")
        network.cuts = [("c", "b"), ("l", "b")]
        network.run(for: .milliseconds(160))
        network.step("b", .campaign)
        network.cuts = []
        network.step("b", .campaign)
        network.cuts = [("b", "l")]
        network.settle()
        guard network.leader == "b" else { return XCTFail("b does not lead") }
        XCTAssertEqual(network[network.leader ?? "b"].node?.raft.membership["l"]?.url, "http://l.example")
        network.run(for: .milliseconds(100))
        let next = network.change(at: "b", .remove("l"))
        network.settle()
        XCTAssertTrue(isCommitted(next, in: network))
        isClean(network)
    }

    // MARK: E3, A13

    /// E3: the new voters and the new quorum size both take effect when the entry is appended.
    func testE3AddingAVoterCommitsOnlyWithTheNewQuorum() {
        let node = Fixture.node(of: ["a"], learners: ["l"])
        Fixture.elect(node)
        node.receive(.appendEntries(.init(term: 2, outcome: .accepted(match: 2))), from: "l")
        node.persistAll(now: .zero)
        node.step(.changeMembership(1, .makeVoter("l")), now: .zero)
        XCTAssertEqual(node.persistAll(now: .zero).settled, [], "the leader alone is no quorum")
        XCTAssertEqual(node.status.commit, 2)
        node.receive(.appendEntries(.init(term: 2, outcome: .accepted(match: 3))), from: "l")
        XCTAssertEqual(node.persistAll(now: .zero).settled, [.committed(1, indexes: 3...3, copies: 2)])
    }

    func testA13PendingWritesAndReadsCompleteWhenTheQuorumShrinks() {
        var network = cluster(["a", "b", "c", "d"])
        network.reportsLosses = false
        for id in ["c", "d"] as [NodeID] { network.cuts += [("a", id), (id, "a")] }
        let write = network.propose(at: "a")
        let read = network.read(at: "a")
        network.settle()
        XCTAssertNil(network.outcome(write))
        XCTAssertNil(network.outcome(read))
        // Hold back the write, because its completion would also recompute the commit index.
        network["a"].syncsAtOnce = false
        let change = network.change(at: "a", .remove("d"))
        XCTAssertEqual(network.status("a").commit, network["a"].disk.lastIndex, "two of three have it")
        guard case .readable = network.outcome(read) else { return XCTFail("not readable") }
        network["a"].syncsAtOnce = true
        network.sync("a")
        network.settle()
        XCTAssertTrue(isCommitted(write, in: network))
        XCTAssertTrue(isCommitted(change, in: network))
        isClean(network)
    }

    // MARK: E4

    /// E4: covers a membership that was appended in this process, and one restored from the log.
    func testE4TruncatedChangeIsRolledBack() {
        for restarts in [false, true] {
            var network = cluster(["a", "b", "c"], learners: ["l"])
            let moved = network.change(at: "a", .move("l", url: "http://l.example"))
            network.run(for: .milliseconds(60))
            XCTAssertTrue(isCommitted(moved, in: network))
            network.isolate("a")
            network.reportsLosses = false
            let ticket = network.change(at: "a", .remove("l"))
            XCTAssertNil(network["a"].node?.raft.membership["l"])
            if restarts {
                network.crash("a")
                network.start("a")
                XCTAssertNil(network["a"].node?.raft.membership["l"])
            }
            network.run(for: .milliseconds(400))
            network.cuts = []
            XCTAssertNotNil(network.runUntilLeader())
            network.run(for: .milliseconds(200))
            XCTAssertEqual(network["a"].node?.raft.membership["l"]?.url, "http://l.example")
            XCTAssertEqual(network["a"].peers.map(\.id), ["b", "c", "l"])
            if !restarts { XCTAssertEqual(network.outcome(ticket), .overwritten(ticket)) }
            isClean(network)
        }
    }

    func testE4TruncationRestoresTheInitialMembership() {
        let node = Fixture.node("b", terms: [1])
        let log = Fixture.entries(terms: [1])
        let change = Entry(
            id: EntryID(term: 2, index: 2),
            kind: .membership,
            payload: MembershipCoding.encode(Fixture.membership(voters: ["a", "b"]), cluster: Fixture.cluster),
            after: log[0].chain
        )
        let append = AppendEntries(term: 2, previous: log[0].id, entries: [change], commit: .zero)
        node.receive(.appendEntries(append), from: "a")
        XCTAssertEqual(node.membership, Fixture.membership(voters: ["a", "b"]))
        XCTAssertEqual(node.takeReady()?.peers?.map(\.id), ["a"])
        let noop = Entry(id: EntryID(term: 3, index: 2), kind: .noop, payload: [], after: log[0].chain)
        let other = AppendEntries(term: 3, previous: log[0].id, entries: [noop], commit: .zero)
        node.receive(.appendEntries(other), from: "c")
        XCTAssertEqual(node.membership, Fixture.membership(voters: ["a", "b", "c"]))
        XCTAssertEqual(node.takeReady()?.peers?.map(\.id), ["a", "c"])
    }

    func testInvalidOrForeignMembershipEntryIsDroppedAsCorrupt() {
        let node = Fixture.node("b", terms: [1])
        let log = Fixture.entries(terms: [1])
        let payloads = [
            MembershipCoding.encode(Fixture.membership(voters: ["a"]), cluster: ClusterID(high: 9, low: 9)), [1, 2, 3],
        ]
        for payload in payloads {
            let entry = Entry(
                id: EntryID(term: 2, index: 2),
                kind: .membership,
                payload: payload,
                after: log[0].chain
            )
            let append = AppendEntries(term: 2, previous: log[0].id, entries: [entry], commit: .zero)
            node.receive(.appendEntries(append), from: "a", token: 4)
            XCTAssertEqual(node.takeReady()?.dropped, [ReplyToken(4)])
        }
        XCTAssertEqual(node.corruptAppends, 2)
    }

    // MARK: E7

    func testE7NewMemberDoesNotBlockCommitsAndVotesOnlyOnceCaughtUp() {
        var network = cluster(["a", "b"], spares: ["s"])
        for _ in 0..<50 { _ = network.propose(at: "a") }
        network["s"].syncsAtOnce = false
        let added = network.change(at: "a", .add(network.member("s", .learner)))
        network.run(for: .milliseconds(60))
        XCTAssertTrue(isCommitted(added, in: network))
        let early = network.change(at: "a", .makeVoter("s"))
        guard case .rejected(_, .change(.lagging("s", let entries))) = network.outcome(early) else {
            return XCTFail(network.outcome(early).debugDescription)
        }
        XCTAssertGreaterThan(entries, 50)
        let write = network.propose(at: "a")
        network.settle()
        XCTAssertTrue(isCommitted(write, in: network))
        network["s"].syncsAtOnce = true
        network.sync("s")
        network.run(for: .milliseconds(60))
        let late = network.change(at: "a", .makeVoter("s"))
        network.settle()
        XCTAssertTrue(isCommitted(late, in: network))
        isClean(network)
    }

    /// A small lag is not enough: a learner that never catches up under load would slow every commit.
    func testE7LearnerThatNeverCatchesUpCannotBecomeVoter() {
        let node = Fixture.node(of: ["a"], learners: ["l"], terms: [1, 1, 1])
        Fixture.elect(node)
        func acknowledge(_ index: LogIndex, at time: Int) {
            node.receive(
                .appendEntries(.init(term: 2, outcome: .accepted(match: index))),
                from: "l",
                now: .milliseconds(time)
            )
        }
        func promote(_ ticket: Ticket, at time: Int) -> [RequestResult] {
            node.step(.changeMembership(ticket, .makeVoter("l")), now: .milliseconds(time))
            return node.persistAll(now: .milliseconds(time)).settled.filter {
                if case .rejected(ticket, _) = $0 { true } else { false }
            }
        }
        acknowledge(2, at: 0)
        for place in 1...6 {
            node.step(
                .propose(Proposal(ticket: Ticket(UInt64(place)), payloads: [[1]])),
                now: .milliseconds(place * 100)
            )
            node.persistAll(now: .milliseconds(place * 100))
            acknowledge(LogIndex(UInt64(place / 2 + 2)), at: place * 100)
        }
        XCTAssertEqual(promote(20, at: 600), [.rejected(20, .change(.lagging("l", entries: 5)))])
        acknowledge(10, at: 610)
        XCTAssertEqual(promote(21, at: 620), [])
        XCTAssertEqual(node.membership["l"]?.kind, .voter)
    }

    /// After compaction, the leader cannot tell whether an earlier incarnation had the learner's name. Every voter must
    /// therefore have reached the snapshot index.
    func testE7LearnerBecomesVoterOnlyOnceAllVotersReachTheSnapshotIndex() {
        let log = Fixture.entries(terms: [1, 1, 1])
        let restored = RestoredState(
            hardState: HardState(term: 1, vote: nil),
            cluster: Fixture.cluster,
            membership: Fixture.membership(voters: ["a", "b", "c"], learners: ["l"]),
            laterMemberships: [],
            base: log[2].id,
            baseChain: log[2].chain,
            termRuns: [],
            lastIndex: 3,
            applied: 3,
            chains: [log[2].chain]
        )
        let node = RaftNode(
            identity: Fixture.identity("a"),
            settings: RaftSettings(),
            seed: 1,
            restored: restored,
            now: .zero
        )
        Fixture.elect(node)
        for peer in ["b", "l"] as [NodeID] {
            node.receive(.appendEntries(.init(term: 2, outcome: .accepted(match: 4))), from: peer)
        }
        node.step(.changeMembership(1, .makeVoter("l")), now: .zero)
        XCTAssertEqual(node.persistAll(now: .zero).settled, [.rejected(1, .change(.lagging("c", entries: 4)))])
        node.receive(.appendEntries(.init(term: 2, outcome: .accepted(match: 3))), from: "c")
        node.step(.changeMembership(2, .makeVoter("l")), now: .zero)
        XCTAssertEqual(node.membership["l"]?.kind, .voter)
    }

    // MARK: C14, C15

    /// C14: the learner does not know yet that it is a voter. The candidate does, and counts its vote.
    func testC14LearnerUnawareOfItsPromotionCanCastTheDecidingVote() {
        var network = cluster(["a", "b"], learners: ["l"])
        network.cuts = [("a", "l")]
        network.reportsLosses = false
        let ticket = network.change(at: "a", .makeVoter("l"))
        network.settle()
        XCTAssertTrue(isCommitted(ticket, in: network))
        XCTAssertEqual(network["l"].node?.raft.membership["l"]?.kind, .learner)
        network.crash("a")
        network.cuts = []
        network.run(for: .seconds(1))
        XCTAssertEqual(network.leader, "b")
        XCTAssertEqual(network["l"].node?.raft.membership["l"]?.kind, .voter)
        isClean(network)
    }

    func testC15RequestsAndVotesFromRemovedNodeAreIgnored() {
        var network = cluster(["a", "b", "c", "d"])
        let ticket = network.change(at: "a", .remove("d"))
        network.run(for: .milliseconds(100))
        XCTAssertTrue(isCommitted(ticket, in: network))
        let before = network.status("b")
        let removed = Fixture.identity("d")
        let requests: [RPCRequest] = [
            .heartbeat(.init(term: 9, commit: .zero, round: 1)),
            .requestVote(.init(term: 9, isPreVote: false, lastEntry: EntryID(term: 8, index: 99), isTransfer: true)),
            .appendEntries(.init(term: 9, previous: .zero, entries: [], commit: .zero)),
            .timeoutNow(.init(term: 9)),
        ]
        for (place, request) in requests.enumerated() {
            let token = ReplyToken(UInt64(place) + 1 << 40)
            network.step("b", .request(request, from: removed, token: token))
            XCTAssertEqual(network["b"].dropped.last, token)
        }
        XCTAssertEqual(network.status("b"), before)
        let again = network.change(at: "a", .add(network.member("d", .learner)))
        XCTAssertEqual(network.outcome(again), .rejected(again, .change(.duplicateMember)))
        // If d's vote counted, b would have two of three.
        network.cuts = [("b", "a"), ("b", "c"), ("a", "b"), ("c", "b")]
        network.reportsLosses = false
        network.run(for: .milliseconds(400))
        XCTAssertEqual(network.status("b").role, .preCandidate)
        let vote = RequestVote.Reply(term: network.status("b").term.next, isPreVote: true, granted: true)
        network.step("b", .reply(.requestVote(vote), from: removed))
        XCTAssertEqual(network.status("b").role, .preCandidate)
    }

    private func make(_ change: MembershipChange, _ network: inout Network) {
        let ticket = network.change(at: network.leader ?? "a", change)
        network.run(for: .milliseconds(100))
        XCTAssertTrue(isCommitted(ticket, in: network), "\(change)")
    }

    /// A joining node replays old memberships, in which the current leader's name has an earlier incarnation.
    func testJoiningNodeAcceptsLeaderThatReusesAName() {
        var network = cluster(["a"], spares: ["s", "t"])
        make(.add(network.member("s", .learner)), &network)
        make(.remove("s"), &network)
        network.crash("s")
        network.wipe("s")
        network.start("s")
        make(.add(network.member("s", .learner)), &network)
        make(.makeVoter("s"), &network)
        make(.remove("a"), &network)
        XCTAssertEqual(network.leader, "s")
        make(.add(network.member("t", .learner)), &network)
        XCTAssertEqual(network["t"].disk.lastIndex, network["s"].disk.lastIndex)
        isClean(network)
    }

    /// A voter was replaced under the same name while a learner was offline. The replacement now leads, so only it can
    /// update the learner.
    func testLearnerAcceptsLeaderThatReusesAName() {
        var network = cluster(["a", "b", "d"], learners: ["c"])
        network.crash("c")
        make(.remove("b"), &network)
        network.crash("b")
        network.wipe("b")
        network.start("b")
        make(.add(network.member("b", .learner)), &network)
        make(.makeVoter("b"), &network)
        _ = network.transfer(at: "a", to: "b")
        network.run(for: .milliseconds(100))
        XCTAssertEqual(network.leader, "b")
        network.start("c")
        network.run(for: .seconds(1))
        XCTAssertEqual(network["c"].disk.lastIndex, network["b"].disk.lastIndex)
        isClean(network)
    }

    /// The follower's log does not have the entry that added the new leader yet.
    func testFollowerAcceptsLeaderMissingFromItsMembership() {
        var network = cluster(["a", "b", "c"], spares: ["s"])
        network.isolate("c")
        network.reportsLosses = false
        for change in [.add(network.member("s", .learner)), .makeVoter("s")] as [MembershipChange] {
            let ticket = network.change(at: "a", change)
            network.run(for: .milliseconds(100))
            XCTAssertTrue(isCommitted(ticket, in: network))
        }
        let transfer = network.transfer(at: "a", to: "s")
        network.settle()
        XCTAssertEqual(network.outcome(transfer), .transferred(transfer, to: "s"))
        network.crash("a")
        XCTAssertNil(network["c"].node?.raft.membership["s"])
        network.cuts = []
        network.run(for: .seconds(1))
        XCTAssertNotNil(network["c"].node?.raft.membership["s"])
        XCTAssertNotNil(network.leader)
        XCTAssertEqual(network["c"].disk.lastIndex, network["s"].disk.lastIndex)
        isClean(network)
    }
}
