import TandemRaft
import XCTest

/// Stale replies, and rejections that must have no effect.
final class LateReplyTests: XCTestCase {
    private func accepted(_ match: LogIndex, term: Term = 2) -> RPCReply {
        .appendEntries(.init(term: term, outcome: .accepted(match: match)))
    }

    private func b(_ node: RaftNode) -> RaftStatus.Peer? { node.status.peers.first { $0.id == "b" } }

    /// Leads in term 2, is deposed in term 3, leads again in term 4.
    private func leaderAgain() -> RaftNode {
        let node = Fixture.node(terms: [1, 1])
        Fixture.elect(node)
        node.receive(.heartbeat(.init(term: 3, commit: .zero, round: 1)), from: "c")
        node.persistAll(now: .zero)
        Fixture.elect(node, now: .milliseconds(400))
        XCTAssertEqual(node.status.term, 4)
        return node
    }

    /// A8: entries that a follower acknowledged in an earlier term may have been truncated since.
    func testA8AcknowledgementFromEarlierTermIsIgnored() {
        let node = leaderAgain()
        let before = b(node)?.match
        node.receive(accepted(3), from: "b", now: .milliseconds(400))
        XCTAssertEqual(b(node)?.match, before)
        node.receive(accepted(3, term: 4), from: "b", now: .milliseconds(400))
        XCTAssertEqual(b(node)?.match, 3)
    }

    func testAppendThatOvertookItsPredecessorIsResentAtOnce() {
        let node = Fixture.node(
            settings: RaftSettings(appendEntriesMax: 1, appendsInFlightMax: 4, appendSpacing: .zero)
        )
        Fixture.elect(node)
        node.receive(accepted(2), from: "b")
        for ticket in 1...2 as ClosedRange<UInt64> {
            node.step(.propose(Proposal(ticket: Ticket(ticket), payloads: [[1]])), now: .zero)
        }
        node.persistAll(now: .zero)
        XCTAssertEqual(b(node)?.next, 5, "entries 3 and 4 are in flight")
        node.receive(accepted(3), from: "b")
        let hint = EntryID(term: 2, index: 2)
        node.receive(.appendEntries(.init(term: 2, outcome: .conflict(rejected: 3, hint: hint))), from: "b")
        XCTAssertEqual(b(node)?.next, 4, "entry 4 is sent again")
    }

    /// A9: an append that was reported lost is acknowledged while the leader probes the peer.
    func testA9NextIndexStaysAboveMatchIndexAfterALateAcknowledgement() {
        let node = Fixture.node(
            settings: RaftSettings(appendEntriesMax: 1, appendsInFlightMax: 4, appendSpacing: .zero)
        )
        Fixture.elect(node)
        node.receive(accepted(2), from: "b")
        for ticket in 1...3 as ClosedRange<UInt64> {
            node.step(.propose(Proposal(ticket: Ticket(ticket), payloads: [[1], [2]])), now: .zero)
        }
        node.persistAll(now: .zero)
        node.step(.undelivered(to: "b", lane: .append), now: .zero)
        node.receive(.heartbeat(.init(term: 2, round: 1)), from: "b")
        node.persistAll(now: .zero)
        XCTAssertEqual(b(node)?.next, 3, "entries 3 and 4 are in flight again")
        node.receive(accepted(3), from: "b")
        XCTAssertEqual(b(node)?.match, 3)
        XCTAssertEqual(b(node)?.next, 4)
    }

    /// D2: round numbers restart in each term, so the term must match too.
    func testD2HeartbeatReplyFromEarlierTermConfirmsNoRead() {
        let node = leaderAgain()
        node.receive(accepted(4, term: 4), from: "b", now: .milliseconds(400))
        node.persistAll(now: .milliseconds(400))
        node.step(.read(1), now: .milliseconds(400))
        let round = node.persistAll(now: .milliseconds(400)).heartbeats(to: "b").map(\.round).last ?? 0
        node.receive(.heartbeat(.init(term: 2, round: round)), from: "b", now: .milliseconds(400))
        XCTAssertEqual(node.persistAll(now: .milliseconds(400)).settled, [])
        node.receive(.heartbeat(.init(term: 4, round: round)), from: "b", now: .milliseconds(400))
        XCTAssertEqual(node.persistAll(now: .milliseconds(400)).settled, [.readable(1, 4)])
    }

    /// C3: a granted pre-vote echoes the requested term, which by now is the candidate's own.
    func testC3LatePreVoteDoesNotCountAsAVote() {
        let node = Fixture.node()
        Fixture.makeCandidate(node)
        for isPreVote in [true, false] {
            let grant = RequestVote.Reply(term: 2, isPreVote: isPreVote, granted: true)
            node.receive(.requestVote(grant), from: "c")
            XCTAssertEqual(node.role, isPreVote ? .candidate : .leader)
        }
    }

    func testC5RejectingAnOutdatedLogDoesNotResetTheElectionTimer() {
        let node = Fixture.node(terms: [1, 1])
        guard let deadline = node.takeReady()?.deadline else { return XCTFail("no deadline") }
        let request = RequestVote(term: 7, isPreVote: false, lastEntry: EntryID(term: 1, index: 1))
        node.receive(.requestVote(request), from: "c", now: .milliseconds(100))
        let ready = node.takeReady()
        XCTAssertEqual(ready?.persist?.hardState, HardState(term: 7, vote: nil))
        XCTAssertEqual(ready?.deadline, deadline)
    }

    /// F8: entries in flight to the witness count as sent, and the backup needs all of them to rejoin.
    func testF8BackupStaysOutOfSyncWhileItLacksEntriesSentToWitness() {
        let settings = RaftSettings(appendEntriesMax: 1, appendsInFlightMax: 2, appendSpacing: .zero)
        var network = Network(voters: ["a", "b"], witnesses: ["w"], settings: settings)
        network.elect("a")
        network.run(for: .milliseconds(200))
        network.crash("b")
        network.run(for: .milliseconds(60))
        _ = network.propose(at: "a")
        _ = network.propose(at: "a")
        let count = network.packets.count
        network.packets.removeAll { packet in
            if case .request(.appendEntries) = packet.body { packet.to == "w" } else { false }
        }
        XCTAssertEqual(network.packets.count, count - 2, "two appends to the witness got lost")
        network["b"].syncsAtOnce = false
        network.start("b")
        network.run(for: .milliseconds(60))
        network.sync("b")
        network.settle()
        XCTAssertEqual(network["b"].disk.lastIndex, network["a"].disk.lastIndex.previous)
        XCTAssertTrue(network.status("a").isDegraded)
        network.sync("b")
        network.settle()
        XCTAssertFalse(network.status("a").isDegraded)
        XCTAssertEqual(network.checker.violations, [])
    }
}
