import TandemRaft
import TestSelection
import XCTest

/// An idle leader sends fewer heartbeats without causing elections.
final class IdleTests: XCTestCase {
    private func idleNetwork(witnesses: [NodeID] = []) -> Network {
        let voters: [NodeID] = witnesses.isEmpty ? ["a", "b", "c"] : ["a", "b"]
        var network = Network(voters: voters, witnesses: witnesses)
        network.elect("a")
        network.run(for: .seconds(4))
        return network
    }

    /// The heartbeats that a sends to b during `duration`.
    private func heartbeats(_ network: inout Network, for duration: Duration) -> [Heartbeat] {
        network.keepsRecord = true
        network["a"].record = []
        network.run(for: duration)
        return network["a"].record.heartbeats(to: "b")
    }

    func testIdleLeaderSendsAQuarterOfTheHeartbeats() {
        for witnesses in [[], ["w"]] as [[NodeID]] {
            var network = idleNetwork(witnesses: witnesses)
            let sent = heartbeats(&network, for: .seconds(10))
            XCTAssertTrue((48...51).contains(sent.count), "\(sent.count)")
            XCTAssertTrue(sent.allSatisfy { $0.pause == .milliseconds(150) })
            XCTAssertEqual(network.status("a").role, .leader)
            XCTAssertEqual(network.status("a").term, 2, "nobody campaigned")
        }
    }

    func testLeaderWithZeroIdleDelayStillCommits() {
        var network = Network(settings: RaftSettings(idleAfter: .zero))
        network.elect("a")
        let ticket = network.propose(at: "a")
        network.run(for: .seconds(1))
        guard case .committed = network.outcome(ticket) else { return XCTFail("\(network.outcome(ticket) as Any)") }
        XCTAssertEqual(heartbeats(&network, for: .seconds(1)).count, 5)
    }

    func testNewWorkEndsTheIdleHeartbeatIntervalImmediately() {
        let works: [(String, (inout Network) -> Void)] = [
            ("a write", { _ = $0.propose(at: "a") }), ("a read", { _ = $0.read(at: "a") }),
            ("a read on a backup", { _ = $0.read(at: "b") }), ("a hand-over", { _ = $0.transfer(at: "a", to: "c") }),
            ("another member", { _ = $0.change(at: "a", .remove("c")) }),
        ]
        for (name, work) in works {
            var network = idleNetwork()
            network.run(for: .milliseconds(70))
            network.keepsRecord = true
            work(&network)
            network.settle()
            let first = network["a"].record.heartbeats(to: "b").first
            XCTAssertEqual(first?.pause, .zero, name)
            let next = heartbeats(&network, for: .seconds(1))
            XCTAssertTrue(next.allSatisfy { $0.pause == .zero }, name)
        }
    }

    func testReadsOnABackupKeepTheLeaderFromIdling() {
        var network = idleNetwork()
        for _ in 0..<4 {
            _ = network.read(at: "b")
            network.settle()
            XCTAssertTrue(heartbeats(&network, for: .seconds(1.5)).allSatisfy { $0.pause == .zero })
        }
    }

    /// Peers that acknowledged the last heartbeat count as available throughout the pause.
    func testWriteToAnIdleLeaderIsAccepted() throws {
        try skipUnlessExhaustive()
        var network = idleNetwork()
        for _ in 0..<20 {
            network.run(for: .milliseconds(190))
            let ticket = network.propose(at: "a")
            network.settle()
            guard case .committed = network.outcome(ticket) else { return XCTFail("\(network.outcome(ticket) as Any)") }
            network.run(for: .seconds(3))
        }
    }

    func testFollowerExtendsItsElectionTimeoutByThePauseAnnouncedInAHeartbeat() {
        let ask = RPCRequest.requestVote(RequestVote(term: 2, isPreVote: true, lastEntry: EntryID(term: 1, index: 1)))
        for pause in [0, 150] {
            let node = Fixture.node(of: ["a", "b", "c"])
            let heartbeat = Heartbeat(term: 1, commit: .zero, round: 1, pause: .milliseconds(pause))
            node.receive(.heartbeat(heartbeat), from: "b")
            guard let deadline = node.persistAll(now: .zero).last?.deadline else { return XCTFail("no deadline") }
            let wait = deadline.since(.milliseconds(pause))
            XCTAssertTrue((.milliseconds(150) ... .milliseconds(300)).contains(wait), "\(wait)")
            for (time, granted) in [(149 + pause, false), (150 + pause, true)] {
                guard case .requestVote(let reply) = node.answer(ask, from: "c", now: .milliseconds(time)) else {
                    return XCTFail("no answer")
                }
                XCTAssertEqual(reply.granted, granted, "\(time) ms after a pause of \(pause) ms")
            }
        }
    }

    /// One lost heartbeat must not cause a timeout on either side.
    func testUnacknowledgedIdleHeartbeatIsRetriedQuickly() {
        var network = idleNetwork()
        while heartbeats(&network, for: .milliseconds(10)).isEmpty {}
        network.isolate("a")
        XCTAssertEqual(heartbeats(&network, for: .milliseconds(230)).map(\.pause), [.milliseconds(150)])
        network.cuts = []
        XCTAssertEqual(heartbeats(&network, for: .milliseconds(30)).map(\.pause), [.zero])
        network.run(for: .seconds(10))
        XCTAssertEqual(network.status("a").role, .leader)
        XCTAssertEqual(network.status("a").term, 2)
    }

    /// The leader must step down by the time that the others can elect a new one.
    func testIsolatedIdleLeaderStepsDown() {
        var network = idleNetwork()
        let sent = heartbeats(&network, for: .milliseconds(200))
        XCTAssertEqual(sent.count, 1)
        network.isolate("a")
        network.run(for: .milliseconds(450))
        XCTAssertEqual(network.status("a").role, .follower)
        network.run(for: .milliseconds(450))
        XCTAssertNotEqual(network.leader, "a")
        XCTAssertNotNil(network.leader)
    }
}
