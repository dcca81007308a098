import TandemRaft
import TestSelection
import XCTest

/// Group A of Pitfalls.md: log and commit bugs in other Raft implementations.
final class LogPitfallTests: XCTestCase {
    private func accepted(_ match: LogIndex, term: Term = 2) -> RPCReply {
        .appendEntries(.init(term: term, outcome: .accepted(match: match)))
    }

    /// A1, figure 8 of the paper: a leader of term 4 commits an entry of term 2 only together with one of term 4, even
    /// if a majority has it.
    func testA1OldTermEntryOnAMajorityIsNotCommitted() {
        let node = Fixture.node(of: ["a", "b", "c", "d", "e"], terms: [1, 2], term: 3)
        Fixture.elect(node)
        XCTAssertEqual(node.status.term, 4)
        for peer in ["b", "c", "d", "e"] as [NodeID] { node.receive(accepted(2, term: 4), from: peer) }
        XCTAssertEqual(node.status.commit, .zero)
        for peer in ["b", "c"] as [NodeID] { node.receive(accepted(3, term: 4), from: peer) }
        XCTAssertEqual(node.status.commit, 3)
    }

    /// A2: an empty append verifies no entries after its previous index.
    func testA2EmptyAppendDoesNotCommitADivergentTail() {
        let node = Fixture.node(terms: [1, 1, 1])
        let append = AppendEntries(term: 2, previous: EntryID(term: 1, index: 1), entries: [], commit: 3)
        XCTAssertEqual(
            node.answer(.appendEntries(append), from: "b"),
            .appendEntries(.init(term: 2, outcome: .accepted(match: 1)))
        )
        XCTAssertEqual(node.status.commit, 1)
    }

    func testA3HeartbeatCommitIndexIsCappedAtMatchIndex() {
        let node = Fixture.node(terms: [1, 1, 1])
        Fixture.elect(node)
        node.receive(accepted(4), from: "b")
        node.receive(accepted(2), from: "c")
        node.persistAll(now: .zero)
        node.step(.deadline, now: .milliseconds(50))
        let readies = node.persistAll(now: .milliseconds(50))
        XCTAssertEqual(readies.heartbeats(to: "b").map(\.commit), [4])
        XCTAssertEqual(readies.heartbeats(to: "c").map(\.commit), [2])
    }

    /// A4: covers stale, duplicate and shorter appends whose entries are all in the log.
    func testA4DuplicateAppendLeavesTheLogUnchanged() {
        let node = Fixture.node(terms: [1, 1, 1, 1])
        let log = Fixture.entries(terms: [1, 1, 1, 1])
        node.receive(.heartbeat(.init(term: 1, commit: .zero, round: 1)), from: "b")
        node.persistAll(now: .zero)
        for end in 1...4 {
            for start in 0..<end {
                let append = AppendEntries(
                    term: 1,
                    previous: start == 0 ? .zero : log[start - 1].id,
                    entries: Array(log[start..<end]),
                    commit: .zero
                )
                node.receive(.appendEntries(append), from: "b")
                let ready = node.takeReady()
                XCTAssertNil(ready?.persist)
                XCTAssertEqual(
                    ready?.promises,
                    [
                        .reply(
                            accepted(LogIndex(UInt64(end)), term: 1),
                            to: "b",
                            token: ReplyToken(0)
                        )
                    ]
                )
            }
        }
        XCTAssertEqual(node.status.last, EntryID(term: 1, index: 4))
    }

    /// A5: the truncation includes entries beyond the end of the append.
    func testA5ConflictTruncatesTheWholeTail() {
        let node = Fixture.node(terms: [1, 1, 1, 1])
        let entry = Fixture.entries(terms: [1, 3])[1]
        node.receive(
            .appendEntries(
                AppendEntries(term: 3, previous: EntryID(term: 1, index: 1), entries: [entry], commit: .zero)
            ),
            from: "b"
        )
        let persist = node.takeReady()?.persist
        XCTAssertEqual(persist?.truncateAfter, 1)
        XCTAssertEqual(persist?.entries, [entry])
        XCTAssertEqual(node.status.last, EntryID(term: 3, index: 2))
    }

    /// A6: compacted entries are committed, so they always match.
    func testA6AppendFromBeforeTheSnapshotIsAccepted() {
        let log = Fixture.entries(terms: [1, 1, 1, 2, 2, 2])
        let restored = RestoredState(
            hardState: HardState(term: 2, vote: nil),
            cluster: Fixture.cluster,
            membership: Fixture.membership(voters: ["a", "b", "c"]),
            laterMemberships: [],
            base: log[3].id,
            baseChain: log[3].chain,
            termRuns: [TermRun(firstIndex: 5, term: 2)],
            lastIndex: 5,
            applied: 4,
            chains: [log[3].chain, log[4].chain]
        )
        for (start, end) in [(0, 0), (0, 2), (1, 4), (2, 5), (0, 6), (4, 6), (3, 3), (4, 4)] {
            let node = RaftNode(
                identity: Fixture.identity("a"),
                settings: RaftSettings(),
                seed: 1,
                restored: restored,
                now: .zero
            )
            let append = AppendEntries(
                term: 2,
                previous: start == 0 ? .zero : log[start - 1].id,
                entries: Array(log[start..<end]),
                commit: .zero
            )
            XCTAssertEqual(
                node.answer(.appendEntries(append), from: "b"),
                accepted(LogIndex(UInt64(end))),
                "\(start)..<\(end)"
            )
            XCTAssertEqual(node.status.last.index, LogIndex(UInt64(max(5, end))))
            XCTAssertEqual(node.corruptAppends, 0)
            XCTAssertNil(node.fault)
        }
    }

    func testA7ConflictWithCommittedEntryHaltsTheNode() {
        let conflicting = Fixture.entries(terms: [1, 2, 3])
        let appends = [
            AppendEntries(term: 3, previous: conflicting[0].id, entries: [conflicting[1]], commit: .zero),
            AppendEntries(term: 3, previous: conflicting[1].id, entries: [conflicting[2]], commit: .zero),
        ]
        for append in appends {
            let node = Fixture.node(terms: [1, 1, 1], applied: 2)
            node.receive(.appendEntries(append), from: "b")
            XCTAssertEqual(node.fault?.code, .committedEntryConflicts)
            XCTAssertNil(node.takeReady())
            XCTAssertEqual(node.status.last.index, 3)
            node.step(.campaign, now: .milliseconds(1000))
            XCTAssertNil(node.takeReady())
        }
    }

    func testA8OnlyAcceptedAppendsAdvanceMatchIndex() {
        let node = Fixture.node(terms: [1, 1])
        Fixture.elect(node)
        let match = { (node: RaftNode) in node.status.peers.first { $0.id == "b" }?.match }
        node.receive(.heartbeat(.init(term: 2, round: 1)), from: "b")
        XCTAssertEqual(match(node), 0)
        node.receive(
            .appendEntries(.init(term: 2, outcome: .conflict(rejected: 2, hint: EntryID(term: 1, index: 1)))),
            from: "b"
        )
        XCTAssertEqual(match(node), 0)
        node.receive(accepted(99), from: "b")
        XCTAssertEqual(match(node), 0)
        node.receive(accepted(3), from: "b")
        node.receive(accepted(1), from: "b")
        XCTAssertEqual(match(node), 3)
        // A stale rejection does not lower the match index.
        node.receive(.appendEntries(.init(term: 2, outcome: .conflict(rejected: 2, hint: .zero))), from: "b")
        XCTAssertEqual(match(node), 3)
    }

    func testA9NextIndexStaysAboveMatchIndexForAnyReply() {
        var random = SplitMix64(seed: 9)
        let node = Fixture.node(terms: [1, 1, 1, 1, 1])
        Fixture.elect(node)
        for _ in 0..<5000 {
            let index = LogIndex(random.next(below: 8))
            let hint = EntryID(term: Term(random.next(below: 3)), index: LogIndex(random.next(below: 8)))
            switch random.next(below: 4) {
            case 0: node.receive(accepted(index), from: "b")
            case 1:
                node.receive(
                    .appendEntries(.init(term: 2, outcome: .conflict(rejected: index, hint: hint))),
                    from: "b"
                )
            case 2: node.step(.undelivered(to: "b", lane: .append), now: .zero)
            default: node.receive(.heartbeat(.init(term: 2, round: 1)), from: "b")
            }
            node.persistAll(now: .zero)
            for peer in node.status.peers { XCTAssertGreaterThan(peer.next, peer.match) }
        }
    }

    /// A10: 10,000 divergent entries take at most two round trips per term, and appends have no gaps.
    func testA10BacktrackingSkipsWholeTerms() throws {
        try skipUnlessExhaustive()
        // 1,000 entries per term: terms 3, 5, … 21 on a, and terms 2, 4, … 20 on b.
        let mine = [1] + (0..<10_000).map { 3 + 2 * UInt64($0 / 1000) }
        let others = [1] + (0..<10_000).map { 2 + 2 * UInt64($0 / 1000) }
        var network = Network(voters: ["a", "b"], logs: ["a": mine, "b": others])
        network.step("a", .campaign)
        var conflicts = 0
        while !network.packets.isEmpty {
            if case .reply(.appendEntries(let reply), _) = network.packets[0].body, case .conflict = reply.outcome {
                conflicts += 1
            }
            network.deliver(at: 0)
        }
        XCTAssertEqual(network.leader, "a")
        XCTAssertEqual(network["b"].disk.log, network["a"].disk.log)
        XCTAssertGreaterThan(conflicts, 0)
        XCTAssertLessThanOrEqual(conflicts, 2 * 10)
        XCTAssertEqual(network.checker.violations, [])
    }

    func testA11LeaderCountsItselfOnlyForDurableEntries() {
        let node = Fixture.node()
        Fixture.elect(node)
        node.step(.propose(Proposal(ticket: 1, payloads: [[1]])), now: .zero)
        guard let token = node.takeReady()?.persist?.token else { return XCTFail("nothing to write") }
        node.receive(accepted(3), from: "b")
        XCTAssertEqual(node.status.commit, 2, "its own write of 3 is pending")
        // The followers form a quorum, but the leader applies only entries that are locally durable.
        node.receive(accepted(3), from: "c")
        XCTAssertEqual(node.status.commit, 3)
        XCTAssertEqual(node.takeReady()?.committed, 1...2)
        node.step(.persisted(token), now: .zero)
        let ready = node.takeReady()
        XCTAssertEqual(ready?.committed, 3...3)
        XCTAssertEqual(ready?.settled, [.committed(1, indexes: 3...3, copies: 3)])
    }

    /// A12: all appends in the window are lost silently. After a heartbeat reply, an empty append restarts replication.
    func testA12EmptyAppendRestartsReplicationIfAllAppendsInFlightAreLost() {
        let node = Fixture.node(settings: RaftSettings(appendsInFlightMax: 2, appendSpacing: .zero))
        Fixture.elect(node)
        node.receive(accepted(2), from: "b")
        for ticket in 1...4 as ClosedRange<UInt64> {
            node.step(.propose(Proposal(ticket: Ticket(ticket), payloads: [[1]])), now: .zero)
            node.persistAll(now: .zero)
        }
        XCTAssertEqual(node.status.peers[0].next, 5, "two in flight, the window is full")
        let later = Instant.milliseconds(299)
        node.receive(.heartbeat(.init(term: 2, round: 1)), from: "b", now: later)
        XCTAssertEqual(node.persistAll(now: later).appends(to: "b"), [], "an answer may still come")
        let late = Instant.milliseconds(300)
        node.receive(.heartbeat(.init(term: 2, round: 1)), from: "b", now: late)
        let probes = node.persistAll(now: late).appends(to: "b")
        XCTAssertEqual(probes.map(\.previous.index), [2])
        XCTAssertEqual(probes.map(\.entries.count), [0])
        node.receive(accepted(2), from: "b", now: late)
        XCTAssertEqual(node.persistAll(now: late).appends(to: "b").flatMap(\.entries).map(\.index), [3, 4, 5, 6])
    }

    /// A12: if the loss is reported, the leader sends nothing until the peer replies again.
    func testA12UndeliveredAppendIsResentAfterHeartbeatReply() {
        let node = Fixture.node()
        Fixture.elect(node)
        node.step(.undelivered(to: "b", lane: .append), now: .zero)
        node.step(.propose(Proposal(ticket: 1, payloads: [[1]])), now: .zero)
        XCTAssertEqual(node.persistAll(now: .zero).appends(to: "b"), [])
        node.receive(.heartbeat(.init(term: 2, round: 1)), from: "b")
        XCTAssertEqual(node.persistAll(now: .zero).appends(to: "b").flatMap(\.entries).map(\.index), [2, 3])
    }

    func testA14IsolatedLeaderLimitsUncommittedBytesAndStepsDown() {
        var network = Network(settings: RaftSettings(uncommittedBytesMax: 10_000))
        network.elect("a")
        network.isolate("a")
        let tickets = (0..<200).map { _ in network.propose(at: "a", bytes: 1000) }
        let refused = tickets.filter { network.outcome($0) == .rejected($0, .overloaded) }
        XCTAssertEqual(network.status("a").pendingProposals, 9)
        XCTAssertEqual(refused.count, 191)
        network.run(for: .milliseconds(151))
        XCTAssertNotEqual(network.status("a").role, .leader)
        // A proposal of any size is accepted if no other is pending.
        network.cuts = []
        let leader = network.runUntilLeader() ?? "a"
        network.run(for: .milliseconds(100))
        let large = network.propose(at: leader, bytes: 50_000)
        network.settle()
        guard case .committed = network.outcome(large) else { return XCTFail("\(network.status(leader))") }
        XCTAssertEqual(network.checker.violations, [])
    }
}
