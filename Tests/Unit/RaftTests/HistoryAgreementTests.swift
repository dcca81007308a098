import TandemRaft
import XCTest

/// How nodes record, report and clear the results of history comparisons.
final class HistoryAgreementTests: XCTestCase {
    /// A cluster in which every node has at least ten entries, all committed.
    private func cluster(voters: [NodeID] = ["a", "b", "c"]) -> Network {
        var network = Network(voters: voters)
        network.elect("a")
        for _ in 0..<10 { _ = network.propose(at: "a") }
        network.run(for: .milliseconds(500))
        return network
    }

    private func isCommitted(_ ticket: Ticket, in network: Network) -> Bool {
        if case .committed = network.outcome(ticket) { true } else { false }
    }

    /// With two nodes against two, no majority can agree. The leader tells the differing peers before it stops.
    func testLeaderTellsDivergedPeersToStopIfNoMajorityAgrees() {
        var network = cluster(voters: ["a", "b", "c", "d"])
        for id in ["a", "b", "c", "d"] as [NodeID] { network.crash(id) }
        for id in ["c", "d"] as [NodeID] { network.rewrite(id, from: 5) }
        for id in ["a", "b", "c", "d"] as [NodeID] { network.start(id) }
        network.elect("a")
        for id in ["a", "c", "d"] as [NodeID] {
            XCTAssertEqual(network.status(id).historyDifference?.verdict, .nobody, "\(id)")
        }
    }

    /// c matched the leader before it was altered. b is offline, but the prefix that it confirmed breaks the tie.
    func testFollowerThatMatchedTheLeaderEarlierStopsOnceItsHistoryChanges() {
        var network = cluster()
        network.crash("b")
        for _ in 0..<5 { _ = network.propose(at: "a") }
        network.run(for: .milliseconds(200))
        network.crash("c")
        network.rewrite("c", from: 5)
        network.start("c")
        network.run(for: .milliseconds(100))
        XCTAssertEqual(network.status("c").historyDifference?.verdict, .majority)
        XCTAssertNil(network.status("a").historyDifference)
        network.start("b")
        network.run(for: .milliseconds(100))
        let write = network.propose(at: "a")
        network.run(for: .milliseconds(100))
        XCTAssertTrue(isCommitted(write, in: network))
    }

    /// An operator restores the node's intact disk.
    func testNodeRejoinsAfterItsHistoryIsRestored() {
        var network = cluster()
        let good = network["c"].disk
        network.crash("c")
        network.rewrite("c", from: 5)
        network.start("c")
        network.run(for: .milliseconds(200))
        XCTAssertNotNil(network.status("c").historyDifference)
        network.crash("c")
        network["c"].disk = good
        network.start("c")
        network.run(for: .milliseconds(200))
        XCTAssertNil(network.status("c").historyDifference)
        XCTAssertFalse(network.status("a").peers.contains(where: \.historyDiffers))
        network.crash("b")
        let write = network.propose(at: "a")
        network.run(for: .milliseconds(100))
        XCTAssertTrue(isCommitted(write, in: network))
    }

    /// a and b each led briefly without replicating, so a has a conflicting entry where b and c are compared.
    func testThirdVoterResolvesAHistoryMismatchDespiteItsConflictingTail() {
        for terms in [(a: 5, b: 4), (a: 4, b: 5)] as [(a: Term, b: Term)] {
            var network = cluster()
            for id in ["a", "b", "c"] as [NodeID] { network.crash(id) }
            for (id, term) in [("a", terms.a), ("b", terms.b)] as [(NodeID, Term)] {
                let last = network["c"].disk.log[network["c"].disk.log.count - 1]
                let entry = Entry(
                    id: EntryID(term: term, index: last.index.next),
                    kind: .noop,
                    payload: [],
                    after: last.chain
                )
                var persist = Persist(token: PersistToken(1), truncateAfter: last.index, entries: [entry])
                persist.hardState = HardState(term: 5, vote: nil)
                network[id].disk.write(persist)
            }
            network.rewrite("b", from: 5)
            for id in ["a", "b", "c"] as [NodeID] { network.start(id) }
            network.elect("b")
            network.run(for: .milliseconds(500))
            XCTAssertEqual(network.status("b").historyDifference?.verdict, .majority, "\(terms)")
            XCTAssertNotNil(network.runUntilLeader(), "\(terms)")
            XCTAssertNotEqual(network.leader, "b", "\(terms)")
        }
    }

    /// The node accepts an append and, in the same batch of events, learns that its history differs.
    func testNodeThatStopsOnAHistoryMismatchDropsUnsentAcknowledgements() {
        let log = Fixture.entries(terms: [1, 1, 1])
        let other = HistoryMark(entry: log[2].id, chain: ChainValue(log[2].chain.rawValue ^ 1))
        for verdict in [HistoryVerdict.open, .majority] {
            let node = Fixture.node(terms: [1, 1, 1])
            let append = AppendEntries(term: 1, previous: log[2].id, entries: [], commit: .zero)
            node.receive(.appendEntries(append), from: "b", token: 3)
            let heartbeat = Heartbeat(term: 1, commit: .zero, round: 1, mark: other, verdict: verdict)
            node.receive(.heartbeat(heartbeat), from: "b", token: 4)
            let readies = node.persistAll(now: .zero)
            let isDropped = readies.flatMap(\.dropped).contains(ReplyToken(3))
            XCTAssertEqual(isDropped, verdict == .majority, "\(verdict)")
            let answered = readies.flatMap { $0.promises + $0.announcements }.contains {
                if case .reply(.appendEntries, _, _) = $0 { true } else { false }
            }
            XCTAssertEqual(answered, verdict == .open, "\(verdict)")
        }
    }

    /// A non-member cannot tell which of its entries belong to the new epoch. After the fork, different entries may
    /// have the same index and term.
    func testNonMemberJoiningAnEpochDoesNotCompareHistories() {
        let last = Fixture.entries(terms: [1, 1, 1])[2]
        let other = HistoryMark(entry: last.id, chain: ChainValue(last.chain.rawValue ^ 1))
        let heartbeat = Heartbeat(term: 2, commit: .zero, round: 1, mark: other, verdict: .majority)
        let child = Epoch(number: 1, id: 77, parent: 0, fork: 2)
        for (epoch, compares) in [(Epoch.initial, true), (child, false)] {
            let node = Fixture.node("s", of: ["a", "b"], terms: [1, 1, 1])
            node.step(
                .request(.heartbeat(heartbeat), from: Fixture.identity("b"), epoch: epoch, token: ReplyToken(3)),
                now: .zero
            )
            XCTAssertEqual(node.epoch, epoch)
            XCTAssertEqual(node.status.historyDifference != nil, compares, "epoch \(epoch.number)")
        }
    }

    func testMismatchWithOneLeaderIsNotReportedToTheNext() {
        let node = Fixture.node(terms: [1, 1, 1])
        let last = Fixture.entries(terms: [1, 1, 1])[2]
        let other = HistoryMark(entry: last.id, chain: ChainValue(last.chain.rawValue ^ 1))
        _ = node.answer(.heartbeat(Heartbeat(term: 2, commit: .zero, round: 1, mark: other)), from: "b")
        XCTAssertEqual(node.status.historyDifference?.verdict, .open)
        let silent = node.answer(.heartbeat(Heartbeat(term: 3, commit: .zero, round: 1)), from: "c")
        XCTAssertEqual(silent, .heartbeat(Heartbeat.Reply(term: 3, round: 1)))
        XCTAssertNotNil(node.status.historyDifference, "no leader has confirmed its history")

        let same = HistoryMark(entry: last.id, chain: last.chain)
        _ = node.answer(.heartbeat(Heartbeat(term: 3, commit: 3, round: 2, mark: same)), from: "c")
        XCTAssertNil(node.status.historyDifference)
        XCTAssertEqual(node.status.commit, 3)
    }
}
