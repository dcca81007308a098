import TandemRaft
import XCTest

/// The pair with a witness (Pitfalls.md F1–F11): what the leader sends the witness, when it commits without its backup,
/// and which of them can be elected afterwards.
final class WitnessTests: XCTestCase {
    private func pair(leading leader: NodeID = "a", settings: RaftSettings = RaftSettings()) -> Network {
        var network = Network(voters: ["a", "b"], witnesses: ["w"], settings: settings)
        network.elect(leader)
        network.run(for: .milliseconds(200))
        return network
    }

    private func copies(_ network: Network, _ ticket: Ticket) -> Int? {
        if case .committed(_, _, let copies) = network.outcome(ticket) { copies } else { nil }
    }

    private func isClean(_ network: Network, file: StaticString = #filePath, line: UInt = #line) {
        XCTAssertEqual(network.checker.violations, [], file: file, line: line)
    }

    // MARK: Backup in sync

    func testEntryCommitsOnBothVotersAndReachesWitnessLater() {
        var network = pair()
        _ = network.propose(at: "a")
        network.settle()
        let before = network["w"].disk.lastIndex
        let ticket = network.propose(at: "a")
        network.settle()
        XCTAssertEqual(copies(network, ticket), 2)
        XCTAssertEqual(network["w"].disk.lastIndex, before, "the witness is off the path of writes")
        network.run(for: .milliseconds(100))
        XCTAssertEqual(network["w"].disk.lastIndex, network["a"].disk.lastIndex)
        XCTAssertFalse(network.status("a").isDegraded)
        isClean(network)
    }

    func testWitnessStoresMembershipsButNoMessagePayloads() {
        var network = pair()
        _ = network.propose(at: "a", entries: 3, bytes: 50)
        network.run(for: .milliseconds(200))
        let commands = network["w"].disk.log.filter { $0.kind == .command }
        XCTAssertEqual(commands.count, 3)
        XCTAssertTrue(commands.allSatisfy { $0.payload.isEmpty && $0.payloadElsewhere })
        XCTAssertEqual(network["w"].disk.log.map(\.chain), network["a"].disk.log.map(\.chain))
        XCTAssertEqual(network["w"].disk.entry(1)?.payload, network["a"].disk.entry(1)?.payload)
        isClean(network)
    }

    /// While the backup is in sync, the witness receives no uncommitted entries.
    func testEntryDoesNotCommitWhileAnUnreachableBackupStillCountsAsInSync() {
        var network = pair()
        let before = network["w"].disk.lastIndex
        network.cuts = [("a", "b")]
        network.reportsLosses = false
        let ticket = network.propose(at: "a")
        network.run(for: .milliseconds(900))
        XCTAssertNil(network.outcome(ticket))
        XCTAssertEqual(network["w"].disk.lastIndex, before)
        isClean(network)
    }

    func testF11WitnessFailureDoesNotDelayCommits() {
        var network = pair()
        network.crash("w")
        network.run(for: .seconds(2))
        let ticket = network.propose(at: "a", copies: 2)
        network.settle()
        XCTAssertEqual(copies(network, ticket), 2)
        XCTAssertEqual(network.leader, "a")
        isClean(network)
    }

    // MARK: Backup out

    func testBackupThatRefusesConnectionsIsMarkedOutOfSyncImmediately() {
        var network = pair()
        network.crash("b")
        let ticket = network.propose(at: "a")
        network.settle()
        XCTAssertEqual(copies(network, ticket), 1)
        XCTAssertTrue(network.status("a").isDegraded)
        isClean(network)
    }

    func testSilentBackupIsMarkedOutOfSyncAfterTheDegradeTimeout() {
        var network = pair()
        network.isolate("b")
        network.reportsLosses = false
        let ticket = network.propose(at: "a")
        network.run(for: .milliseconds(940))
        XCTAssertNil(network.outcome(ticket))
        network.run(for: .milliseconds(120))
        XCTAssertEqual(copies(network, ticket), 1)
        isClean(network)
    }

    /// The failure is detected without any writes, so the next write does not wait for the timeout.
    func testSilentBackupIsMarkedOutOfSyncEvenWhileIdle() {
        var network = pair()
        network.isolate("b")
        network.reportsLosses = false
        network.run(for: .milliseconds(1060))
        XCTAssertTrue(network.status("a").isDegraded)
        let ticket = network.propose(at: "a")
        network.settle()
        XCTAssertEqual(copies(network, ticket), 1)
        isClean(network)
    }

    /// Heartbeat replies do not count as progress.
    func testBackupWithHungDiskIsMarkedOutOfSync() {
        var network = pair()
        network["b"].syncsAtOnce = false
        let ticket = network.propose(at: "a")
        network.run(for: .milliseconds(900))
        XCTAssertNil(network.outcome(ticket))
        network.run(for: .milliseconds(200))
        XCTAssertEqual(copies(network, ticket), 1)
        XCTAssertTrue(network.status("a").peers.contains { $0.id == "b" && $0.isOut && $0.isAvailable })
        // The backup stays out until it makes progress, so later writes do not wait for it.
        for _ in 0..<50 {
            let next = network.propose(at: "a")
            network.run(for: .milliseconds(100))
            XCTAssertEqual(copies(network, next), 1)
        }
        isClean(network)
    }

    func testIdlePairIsNotDegraded() {
        var network = pair()
        network.run(for: .seconds(10))
        XCTAssertFalse(network.status("a").isDegraded)
        isClean(network)
    }

    /// If the witness had an entry that the leader lost in a crash, no node could be elected.
    func testWitnessReceivesOnlyEntriesDurableOnTheLeader() {
        var network = pair()
        network.crash("b")
        network.settle()
        let before = network["w"].disk.lastIndex
        network["a"].syncsAtOnce = false
        _ = network.propose(at: "a")
        network.run(for: .milliseconds(400))
        XCTAssertEqual(network["w"].disk.lastIndex, before)
        // The leader crashes before its fsync and restarts without the entry. It can still be elected.
        network.crash("a")
        network["a"].syncsAtOnce = true
        network.start("a")
        network.run(for: .seconds(1))
        XCTAssertEqual(network.leader, "a")
        XCTAssertTrue(network.status("a").isLeaderReady)
        isClean(network)
    }

    /// F3, F7: while degraded, only the primary has the newest entries, so no other node can be elected.
    func testF3F7ClusterStaysUnavailableUntilADegradedPrimaryReturns() {
        var network = pair()
        network.crash("b")
        let ticket = network.propose(at: "a")
        network.settle()
        XCTAssertEqual(copies(network, ticket), 1)
        network.crash("a")
        network.start("b")
        network.run(for: .seconds(5))
        XCTAssertNil(network.leader, "the backup lacks what was acknowledged")
        network.start("a")
        network.run(for: .seconds(2))
        XCTAssertEqual(network.leader, "a")
        XCTAssertEqual(network["b"].disk.lastIndex, network["a"].disk.lastIndex)
        isClean(network)
        network.checker.conclude()
        isClean(network)
    }

    func testProposalsRequiringTwoCopiesAreRejectedWhileDegraded() {
        var network = pair()
        network["b"].syncsAtOnce = false
        _ = network.propose(at: "a")
        network.run(for: .seconds(2))
        let ticket = network.propose(at: "a", copies: 2)
        XCTAssertEqual(network.outcome(ticket), .rejected(ticket, .tooFewCopies(available: 1)))
        isClean(network)
    }

    func testProposalsAreRejectedWithoutBackupAndWitness() {
        var network = pair()
        network["b"].syncsAtOnce = false
        _ = network.propose(at: "a")
        network.run(for: .seconds(2))
        network.crash("w")
        network.run(for: .milliseconds(100))
        let ticket = network.propose(at: "a")
        XCTAssertEqual(network.outcome(ticket), .rejected(ticket, .noQuorum))
        isClean(network)
    }

    // MARK: Backup rejoining

    /// F8: after rejoining, the backup has every entry that the witness has, so the witness can elect it.
    func testF8ReturningBackupRejoinsAndIsElectable() {
        var network = pair()
        network.crash("b")
        for _ in 0..<30 { _ = network.propose(at: "a") }
        network.settle()
        XCTAssertTrue(network.status("a").isDegraded)
        network.start("b")
        network.run(for: .milliseconds(300))
        XCTAssertFalse(network.status("a").isDegraded)
        let ticket = network.propose(at: "a")
        network.settle()
        XCTAssertEqual(copies(network, ticket), 2)
        network.crash("a")
        for id in ["b", "w"] as [NodeID] { network.step(id, .refused("a")) }
        network.run(for: .milliseconds(100))
        XCTAssertEqual(network.leader, "b")
        isClean(network)
    }

    /// An append is in flight to the witness when the backup returns. It counts as sent even if it never arrives.
    func testBackupStaysOutOfSyncUntilItHasAllEntriesSentToWitness() {
        var network = pair()
        network.crash("b")
        network.run(for: .milliseconds(60))
        let ticket = network.propose(at: "a")
        let sent = network["a"].disk.lastIndex
        let count = network.packets.count
        network.packets.removeAll { packet in
            if case .request(.appendEntries) = packet.body { packet.to == "w" } else { false }
        }
        XCTAssertLessThan(network.packets.count, count, "the append to the witness got lost")
        network["b"].syncsAtOnce = false
        network.start("b")
        network.run(for: .milliseconds(120))
        XCTAssertNil(network.outcome(ticket))
        XCTAssertTrue(network.status("a").isDegraded)
        network["b"].syncsAtOnce = true
        network.sync("b")
        network.run(for: .milliseconds(60))
        XCTAssertGreaterThanOrEqual(network["b"].disk.lastIndex, sent)
        XCTAssertFalse(network.status("a").isDegraded)
        XCTAssertEqual(copies(network, ticket), 2)
        isClean(network)
    }

    /// The backoff exists to protect commits, but without the witness it would block them.
    func testBackupRejoinsWithoutBackoffIfWitnessIsDown() {
        var network = pair()
        for _ in 0..<4 {
            network["b"].syncsAtOnce = false
            _ = network.propose(at: "a")
            network.run(for: .milliseconds(1200))
            network["b"].syncsAtOnce = true
            network.sync("b")
            network.run(for: .milliseconds(20))
        }
        XCTAssertTrue(network.status("a").isDegraded, "the backoff is in effect")
        network.crash("w")
        network.run(for: .milliseconds(200))
        let ticket = network.propose(at: "a", copies: 2)
        network.run(for: .milliseconds(50))
        XCTAssertEqual(copies(network, ticket), 2)
        isClean(network)
    }

    // MARK: Elections

    func testBackupTakesOverImmediatelyAndCommitsWithWitness() {
        var network = pair()
        let first = network.propose(at: "a")
        network.settle()
        XCTAssertEqual(copies(network, first), 2)
        network.crash("a")
        network.step("b", .refused("a"))
        network.step("w", .refused("a"))
        network.run(for: .milliseconds(60))
        XCTAssertEqual(network.leader, "b")
        let second = network.propose(at: "b")
        network.settle()
        XCTAssertEqual(copies(network, second), 1)
        isClean(network)
    }

    /// A frozen primary refuses no connections, so the new leader waits two election timeouts for its first reply.
    func testNewLeaderCommitsWithoutSilentPrimaryAfterTwoTimeouts() {
        var network = pair()
        network.reportsLosses = false
        network.isolate("a")
        var ticket: Ticket?
        var waited = Duration.zero
        while waited < .seconds(2) {
            if ticket == nil, network.leader == "b" { ticket = network.propose(at: "b") }
            if let ticket, network.outcome(ticket) != nil { break }
            network.run(for: .milliseconds(5))
            waited += .milliseconds(5)
        }
        XCTAssertLessThanOrEqual(waited, .milliseconds(700))
        XCTAssertEqual(ticket.flatMap { copies(network, $0) }, 1)
        isClean(network)
    }

    /// F1: the link between the voters is cut. The primary commits with the witness, and the backup gets no votes.
    func testF1OnlyThePrimaryCommitsWhenVotersArePartitioned() {
        var network = pair()
        network.cuts = [("a", "b"), ("b", "a")]
        network.reportsLosses = false
        network.run(for: .seconds(3))
        XCTAssertEqual(network.leader, "a")
        XCTAssertEqual(network.status("a").term, network.status("w").term)
        let ticket = network.propose(at: "a")
        network.run(for: .milliseconds(100))
        XCTAssertEqual(copies(network, ticket), 1)
        network.cuts = []
        network.run(for: .seconds(2))
        XCTAssertEqual(network.leader, "a")
        XCTAssertFalse(network.status("a").isDegraded)
        isClean(network)
    }

    /// C10: in a pair with a witness, nothing commits without the primary's disk.
    func testC10PrimaryWithHungDiskStepsDown() {
        var network = pair()
        network["a"].syncsAtOnce = false
        _ = network.propose(at: "a")
        network.run(for: .seconds(3))
        XCTAssertEqual(network.leader, "b")
        let ticket = network.propose(at: "b")
        network.run(for: .seconds(2))
        XCTAssertEqual(copies(network, ticket), 1)
        isClean(network)
    }

    func testF9WitnessKeepsItsLogAcrossARestart() {
        var network = pair()
        network.crash("b")
        let ticket = network.propose(at: "a")
        network.settle()
        XCTAssertEqual(copies(network, ticket), 1)
        network.crash("w")
        network.crash("a")
        network.start("w")
        network.start("b")
        network.run(for: .seconds(3))
        XCTAssertNil(network.leader, "the witness knows of an entry that the backup lacks")
        isClean(network)
    }

    /// F9: a witness that lost its disk is a new incarnation, and must be added again.
    func testF9WipedWitnessDoesNotCountTowardsQuorum() {
        var network = pair()
        _ = network.propose(at: "a")
        network.settle()
        network.crash("w")
        network.wipe("w")
        network.start("w")
        network.crash("b")
        let ticket = network.propose(at: "a")
        network.run(for: .seconds(3))
        XCTAssertNil(copies(network, ticket))
        XCTAssertEqual(network["w"].disk.log, [])
        network.crash("a")
        network.start("b")
        network.run(for: .seconds(3))
        XCTAssertNil(network.leader, "a may have committed with the former witness alone")
        isClean(network)
    }
}
