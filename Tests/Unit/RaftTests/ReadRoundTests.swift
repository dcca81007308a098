import TandemRaft
import XCTest

/// Which members a leader asks to confirm a read.
final class ReadRoundTests: XCTestCase {
    private var node: RaftNode!
    private var peers: [NodeID] = []
    private var round: UInt64 = 1
    private var ticket: UInt64 = 0

    /// Elects "a". The peers confirm its first round in the given order, a microsecond apart.
    private func lead(_ peers: [NodeID], witnesses: [NodeID] = []) {
        self.peers = peers.sorted()
        node = Fixture.node(of: ["a"] + self.peers.filter { !witnesses.contains($0) }, witnesses: witnesses)
        Fixture.elect(node)
        for (place, peer) in peers.enumerated() {
            node.receive(.appendEntries(.init(term: 2, outcome: .accepted(match: 2))), from: peer)
            confirm(from: peer, now: .zero + .microseconds(place))
        }
        node.persistAll(now: .zero + .microseconds(10))
    }

    private func confirm(from peer: NodeID, now: Instant) {
        node.receive(.heartbeat(.init(term: 2, round: round)), from: peer, now: now)
    }

    /// The peers that get a heartbeat of a new round after `event`.
    private func asked(after event: RaftEvent, now: Instant) -> [NodeID] {
        node.step(event, now: now)
        let readies = node.persistAll(now: now)
        let asked = peers.filter { peer in readies.heartbeats(to: peer).contains { $0.round > round } }
        round = asked.flatMap { readies.heartbeats(to: $0) }.map(\.round).max() ?? round
        return asked
    }

    private func read(now: Instant) -> [NodeID] {
        ticket += 1
        return asked(after: .read(Ticket(ticket)), now: now)
    }

    private func assertReadCompletes(with confirming: [NodeID], now: Instant, line: UInt = #line) {
        for peer in confirming { confirm(from: peer, now: now) }
        XCTAssertEqual(node.persistAll(now: now).settled, [.readable(Ticket(ticket), 2)], line: line)
    }

    func testReadAsksOnlyTheVotersThatConfirmedFirst() {
        lead(["e", "c", "b", "d"])
        XCTAssertEqual(read(now: .milliseconds(1)), ["c", "e"])
        assertReadCompletes(with: ["c", "e"], now: .milliseconds(2))
        XCTAssertEqual(asked(after: .deadline, now: .milliseconds(10)), [], "a confirmed read asks nobody else")
    }

    func testWitnessCanConfirmARead() {
        lead(["w", "b"], witnesses: ["w"])
        XCTAssertEqual(read(now: .milliseconds(1)), ["w"])
        assertReadCompletes(with: ["w"], now: .milliseconds(2))
    }

    func testSilentVoterIsReplaced() {
        lead(["c", "b"])
        XCTAssertEqual(read(now: .milliseconds(1)), ["c"])
        XCTAssertEqual(asked(after: .deadline, now: .milliseconds(4)), [])
        XCTAssertEqual(asked(after: .deadline, now: .milliseconds(5)), ["b", "c"])
        assertReadCompletes(with: ["b"], now: .milliseconds(6))
        XCTAssertEqual(read(now: .milliseconds(7)), ["b"])
    }

    func testSteadyReadsDoNotPostponeTheHeartbeatThatFindsAFasterVoter() {
        lead(["c", "b"])
        for time in stride(from: 5, to: 50, by: 5) {
            XCTAssertEqual(read(now: .milliseconds(time)), ["c"])
            assertReadCompletes(with: ["c"], now: .milliseconds(time + 1))
        }
        XCTAssertEqual(asked(after: .deadline, now: .milliseconds(50)), ["b", "c"])
        confirm(from: "b", now: .milliseconds(51))
        confirm(from: "c", now: .milliseconds(52))
        XCTAssertEqual(read(now: .milliseconds(53)), ["b"])
    }

    /// A separate heartbeat would still be in flight when the next read arrives.
    func testReadsOverSlowLinksReplaceTheRegularHeartbeats() {
        lead(["c", "b"])
        for peer in peers { node.step(.roundTrip(.milliseconds(30), to: peer), now: .milliseconds(1)) }
        for time in stride(from: 1, to: 200, by: 31) {
            XCTAssertEqual(read(now: .milliseconds(time)), ["b", "c"])
            XCTAssertEqual(asked(after: .deadline, now: .milliseconds(time + 29)), [])
            assertReadCompletes(with: peers, now: .milliseconds(time + 30))
        }
    }
}
