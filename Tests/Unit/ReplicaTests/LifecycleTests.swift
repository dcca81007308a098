import TandemRaft
import TandemSimulatedDisk
import TandemStorage
import XCTest

@testable import TandemReplica

final class LifecycleTests: XCTestCase {
    private let cluster = ScriptedLifecycle.cluster

    private func joiner(_ kind: Membership.Member.Kind = .voter, rejoin: Bool = false) throws -> ScriptedLifecycle {
        let node = try ScriptedLifecycle()
        node.joining = JoinRequest(urls: ["http://a"], kind: kind, replacesSameName: rejoin)
        return node
    }

    /// A node that wants to vote, and restarts with one membership entry for each of these roles.
    private func restarted(after kinds: [Membership.Member.Kind], isApplied: Bool = false) throws -> ScriptedLifecycle {
        let (node, entries) = (try joiner(), entries(kinds))
        try node.directory.adopt(cluster: cluster, bootstrap: nil, isWitness: kinds == [.witness])
        try node.directory.begin(HardState(term: 1, vote: nil), entries)
        if isApplied, let last = entries.last { node.directory.keepCheckpoint(at: last.id, chain: last.chain) { [] } }
        return node
    }

    private func entries(_ kinds: [Membership.Member.Kind]) -> [Entry] {
        var entries: [Entry] = []
        for (index, kind) in zip(UInt64(1)..., kinds) {
            let membership = Membership([
                Membership.Member(id: "a", kind: .voter, incarnation: 1, url: "http://a"),
                Membership.Member(id: "d", kind: kind, incarnation: 9, url: "http://d"),
            ])
            entries.append(
                Entry(
                    id: EntryID(term: 1, index: LogIndex(index)),
                    kind: .membership,
                    payload: MembershipCoding.encode(membership, cluster: cluster),
                    after: entries.last?.chain ?? .empty
                )
            )
        }
        return entries
    }

    func testJoiningNodeRequestsTheVoterRoleOnlyAfterItIsAdded() throws {
        for node in [try joiner(), try restarted(after: [.learner])] {
            try node.run()
            XCTAssertEqual(node.updates, [MemberUpdate("d", 9, url: "http://d"), MemberUpdate("d", 9, kind: .voter)])
            XCTAssertTrue(node.directory.identity.hasFinishedJoining)
            XCTAssertEqual(node.started.count, 1)
        }
    }

    func testJoiningNodeTriesEachAddress() throws {
        let failures: [MemberReply] = [.unreachable("refused"), .unavailable("503"), .refused("404")]
        for failure in failures {
            for node in [try joiner(), try restarted(after: [.learner])] {
                node.joining = JoinRequest(urls: ["http://x", "http://a", "http://y"], kind: .voter)
                node.fixedReplies = ["http://x": failure, "http://y": failure]
                try node.run()
                XCTAssertTrue(node.directory.identity.hasFinishedJoining, "\(failure)")
            }
        }
    }

    func testJoiningLearnerDoesNotUndoPromotionByOperator() throws {
        let node = try joiner(.learner)
        node.onUpdate = { [cluster] in .member(of: cluster, $0.kind ?? .voter) }
        try node.run()
        XCTAssertEqual(node.updates.map(\.kind), [nil])
        XCTAssertTrue(node.directory.identity.hasFinishedJoining)
    }

    func testFormerVoterOrWitnessNeverRequestsTheVoterRole() throws {
        let cases: [([Membership.Member.Kind], isComplete: Bool)] = [
            ([.learner, .voter, .learner], true), ([.learner, .voter, .voter], true), ([.learner, .voter], false),
            ([.witness], false),
        ]
        for (kinds, isComplete) in cases {
            let node = try restarted(after: kinds)
            try node.run()
            XCTAssertEqual(node.updates, [], "\(kinds)")
            XCTAssertEqual(node.directory.identity.hasFinishedJoining, isComplete, "\(kinds)")
        }
    }

    func testRemovedMemberNeverAddsItselfAgain() throws {
        let node = try restarted(after: [.learner], isApplied: true)
        node.onUpdate = { _ in .refused("not found") }
        try node.run()
        XCTAssertEqual(Set(node.updates.map(\.url)), [nil])
    }

    func testLearnerAsksAgainAfterAFormerPrimaryRefusesIt() throws {
        let node = try restarted(after: [.learner], isApplied: true)
        var refusals: [MemberReply] = [.refused("url is required to add member d")]
        node.onUpdate = { [cluster] _ in refusals.popLast() ?? .member(of: cluster, .voter) }
        try node.run()
        XCTAssertEqual(node.updates.map(\.kind), [.voter, .voter])
        XCTAssertTrue(node.directory.identity.hasFinishedJoining)
    }

    func testNodeDoesNotAddItselfToASecondCluster() throws {
        let node = try restarted(after: [.learner])
        node.memberList.cluster = ClusterID(high: 1, low: 1)
        try node.run()
        XCTAssertEqual(node.updates, [])
    }

    func testNodeJoinsWithoutAPrimaryOnceAnRPCAddressesItsIncarnation() throws {
        let node = try joiner()
        node.onUpdate = { _ in .unavailable("no primary") }
        for (id, incarnation, starts) in [("d", 8, 0), ("e", 9, 0), ("d", 9, 1)] as [(NodeID, Incarnation, Int)] {
            let receiver = MemberIdentity(id: id, incarnation: incarnation)
            node.lifecycle.recordRPC(of: cluster, from: "a", to: receiver)
            try node.run()
            XCTAssertEqual(node.started.count, starts)
        }
    }

    func testRejoinRemovesTheOldMemberOnlyIfItIsDown() throws {
        for isRunning in [false, true] {
            let node = try joiner(rejoin: true)
            node.memberList.members = [.init(id: "d", kind: .voter, incarnation: 8, url: "http://old")]
            if isRunning { node.formReply = .success(BootstrapReply(id: "d", incarnation: "8", sameList: false)) }
            try node.run()
            XCTAssertEqual(node.updates.first, isRunning ? nil : MemberUpdate("d", 8, isRemoval: true))
            XCTAssertEqual(node.failure?.contains("still running at http://old") ?? false, isRunning)
        }
    }

    /// The founder treats a reply without an error as proof that the member can reach it.
    func testMemberConfirmsBootstrapOnlyAfterReachingTheFounder() throws {
        let node = try ScriptedLifecycle()
        node.listed = ["a", "d"].map { ListedMember(id: $0, kind: .voter, url: "http://\($0)") }
        let poll = BootstrapRequest(from: "a", list: node.listed.map(BootstrapRequest.Listed.init))
        XCTAssertThrowsError(try node.lifecycle.reply(to: poll).get())
        try node.run()
        XCTAssertEqual(try node.lifecycle.reply(to: poll).get().senderUnreachable, "connection refused")
    }

    /// A node that its former cluster calls soon after the start, and whose listed peer is empty too.
    private func claimed(listing ids: [NodeID]) throws -> ScriptedLifecycle {
        let node = try ScriptedLifecycle()
        node.settings.claimWait = .seconds(1)
        node.listed = ids.map { ListedMember(id: $0, kind: .voter, url: "http://\($0)") }
        node.formReply = .success(BootstrapReply(id: "a", incarnation: "8", sameList: true))
        try node.run(steps: ids.count)
        node.lifecycle.recordRPC(of: cluster, from: "l", to: MemberIdentity(id: "d", incarnation: 1))
        try node.run()
        return node
    }

    func testClaimedFounderWaitsUntilTheClaimExpires() throws {
        for node in [try claimed(listing: ["d"]), try claimed(listing: ["d", "a"])] {
            XCTAssertNil(node.directory.identity.cluster)
            node.now = Instant.zero + .seconds(60)
            try node.run()
            XCTAssertEqual(node.started.count, 1)
        }
    }

    func testClaimedMemberMakesTheFounderWait() throws {
        let node = try claimed(listing: ["a", "d"])
        let poll = BootstrapRequest(from: "a", list: node.listed.map(BootstrapRequest.Listed.init))
        XCTAssertThrowsError(try node.lifecycle.reply(to: poll).get())
        node.now = Instant.zero + .seconds(60)
        XCTAssertNoThrow(try node.lifecycle.reply(to: poll).get())
    }

    func testBootstrapCompletesAfterADiskFullErrorAtAnyWrite() throws {
        for operation in 1...25 {
            let node = try ScriptedLifecycle()
            node.listed = [ListedMember(id: "d", kind: .voter, url: "http://d")]
            node.disk.inject(.noRoom, at: node.disk.operations + operation)
            try node.run()
            XCTAssertEqual(node.started.map(\.cluster), [cluster], "operation \(operation)")
            XCTAssertEqual(node.directory.log.summary.last.index, 1)
        }
    }
}
