import TandemBroker
import TandemRaft
import TandemStorage
import XCTest

@testable import TandemReplica
@testable import TandemRetention

/// How a replica handles its inputs, turn by turn.
final class ReplicaCoreTests: XCTestCase {
    private func write(_ replica: TestReplica, hold: Duration = .seconds(1), _ told: Told<WriteOutcome>)
        -> ReplicaInput
    {
        .write(
            ClientWrite(
                MessageProposal(
                    Command.unstampedPayloads(of: [Draft(sender: "a", recipient: "b", content: "hello")]),
                    copies: 1
                ),
                holdUntil: replica.now + hold,
                completion: told.record
            )
        )
    }

    func testWriteIsAcknowledgedOnceDurable() throws {
        var replica = try TestReplica(["a"])
        replica.core.context.step(.campaign)
        replica.turn()
        try replica.writeAll()
        XCTAssertEqual(replica.core.node.role, .leader)
        let told = Told<WriteOutcome>()
        replica.turn(write(replica, told))
        XCTAssertTrue(told.all.isEmpty)
        try replica.writeAll()
        guard case .committed(let ids, let stamp, 1)? = told.all.first else { return XCTFail("\(told.all)") }
        XCTAssertEqual(ids.count, 1)
        XCTAssertEqual(stamp, replica.core.applier.broker.latestStamp)
        XCTAssertEqual(replica.core.applier.broker.messageCount, 1)
    }

    /// An operator may have promoted the learner while the voter was down.
    func testSoleVoterSkipsItsElectionTimeoutOnlyWithoutALearner() throws {
        for members: [NodeID] in [["a"], ["a", "learner"]] {
            var replica = try TestReplica(members)
            replica.core.start(in: FormedCluster(cluster: TestReplica.cluster, campaignsAtOnce: false, isNew: false))
            replica.turn()
            try replica.writeAll()
            XCTAssertEqual(replica.core.node.role, members.count == 1 ? .leader : .follower)
            replica.turn(after: .seconds(1))
            try replica.writeAll()
            XCTAssertEqual(replica.core.node.role, .leader)
        }
    }

    /// Returns a sole voter that has just been elected, and holds a write.
    private func soleVoterHoldingAWrite(_ told: Told<WriteOutcome>) throws -> TestReplica {
        var replica = try TestReplica(["a", "learner"])
        replica.core.context.step(.campaign)
        replica.turn(write(replica, hold: .seconds(60), told))
        try replica.writeAll()
        XCTAssertEqual(replica.core.node.role, .leader)
        replica.turn(write(replica, hold: .seconds(60), told))
        try replica.writeAll()
        XCTAssertEqual(replica.core.metrics.heldRequests, 2)
        return replica
    }

    func testSoleVoterHoldsWritesUntilItsLearnerRepliesOrRefusesOrTimesOut() throws {
        let learner = MemberIdentity(id: "learner", incarnation: 2)
        for event in ["reply", "refusal", "timeout"] {
            let told = Told<WriteOutcome>()
            var replica = try soleVoterHoldingAWrite(told)
            let request = try XCTUnwrap(replica.shell.sent.last)
            let reply = RPCReply.heartbeat(.init(term: replica.core.node.term, round: 0))
            switch event {
            case "reply": replica.turn(TestReplica.answered(request, reply, from: learner))
            case "refusal": replica.turn(.connectionRefused(learner.id))
            default: replica.turn(after: RaftSettings().electionTimeout)
            }
            try replica.writeAll()
            XCTAssertEqual(replica.core.applier.broker.messageCount, 2, event)
            XCTAssertEqual(told.all.count, 2, event)
        }
    }

    func testSoleVoterThatWasRemovedStoresNoHeldWrite() throws {
        let learner = MemberIdentity(id: "learner", incarnation: 2)
        let told = Told<WriteOutcome>()
        var replica = try soleVoterHoldingAWrite(told)
        let request = try XCTUnwrap(replica.shell.sent.last)
        replica.turn(.rpcCompletion(RPCCompletion(of: request, .removed(by: learner))))
        XCTAssertEqual(told.all.count, 2)
        for outcome in told.all {
            guard case .notAccepted(.removed) = outcome else { return XCTFail("\(outcome)") }
        }
    }

    /// A peer takes a restarted node for a duplicate until the former process has been silent for an election timeout.
    func testNodeExitsAsADuplicateOnlyAfterTwoElectionTimeouts() throws {
        var raft = RaftSettings()
        raft.electionTimeout = .seconds(5)
        raft.degradeAfter = .seconds(20)
        var replica = try TestReplica(["a", "b", "c"], raft: raft)
        replica.turn(after: .seconds(11))
        let preVote = try XCTUnwrap(replica.shell.sent.first { $0.receiver == TestReplica.peer })
        let report = ReplicaInput.rpcCompletion(RPCCompletion(of: preVote, .duplicateProcess(by: TestReplica.peer)))
        replica.turn(report)
        replica.turn(after: .seconds(9), report)
        XCTAssertNil(replica.core.context.failure)
        replica.turn(after: .seconds(3), report)
        XCTAssertNotNil(replica.core.context.failure)
    }

    func testShutdownDoesNotRejectAProposedChange() throws {
        var replica = try TestReplica(["a"])
        replica.core.context.step(.campaign)
        replica.turn()
        try replica.writeAll()
        let told = Told<MembershipOutcome>()
        replica.turn(.change(.move("a", url: "http://elsewhere"), completion: told.record))
        XCTAssertEqual(replica.shell.written.flatMap(\.entries).map(\.kind), [.membership])
        replica.core.shutDown()
        XCTAssertTrue(told.all.isEmpty, "\(told.all)")
    }

    /// Votes and entries are written in order, so entries that don't fit would keep the node from voting.
    func testAppendWithMessagesIsRejectedOnAFullDisk() throws {
        var replica = try TestReplica(["a", "b", "c"])
        var diskSpace = replica.directory.diskSpace
        (diskSpace.acceptsProposals, diskSpace.segmentBytes, diskSpace.preparedBytes) = (false, 100, 0)
        let first = try replica.directory.log.entry(at: 1)
        let entry = Entry(
            id: EntryID(term: 2, index: 2),
            kind: .command,
            payload: [UInt8](repeating: 7, count: 1000),
            after: first.chain
        )
        let told = Told<RPCDisposition>()
        func append(_ entries: [Entry]) -> ReplicaInput {
            let request = AppendEntries(term: 2, previous: first.id, entries: entries, commit: 1)
            return TestReplica.asked(.appendEntries(request), told)
        }
        replica.turn(.diskSpace(diskSpace), append([entry]))
        guard case .unavailable(let reason)? = told.all.last else { return XCTFail("\(told.all)") }
        XCTAssertTrue(reason.contains("full"), reason)
        XCTAssertTrue(replica.shell.written.allSatisfy(\.entries.isEmpty))
        replica.turn(append([]))
        try replica.writeAll()
        guard case .answer? = told.all.last else { return XCTFail("\(told.all)") }
    }

    /// The disk is full only until the oldest messages are deleted.
    func testWriteWaitsWhileRetentionFreesSpace() throws {
        var replica = try TestReplica(["a"])
        replica.core.context.step(.campaign)
        replica.turn()
        try replica.writeAll()
        let plenty = replica.directory.diskSpace
        var none = plenty
        (none.acceptsProposals, none.proposalBytes) = (false, 0)

        let refused = Told<WriteOutcome>()
        replica.turn(.diskSpace(none), write(replica, refused))
        guard case .notAccepted(.diskFull)? = refused.all.first else { return XCTFail("\(refused.all)") }

        let limited = Told<DirectiveOutcome>()
        replica.turn(.diskSpace(plenty), .retain(.policy(RetentionPolicy(maxBytes: 1)), completion: limited.record))
        try replica.writeAll()
        XCTAssertEqual(limited.all.count, 1)
        let (patient, hasty) = (Told<WriteOutcome>(), Told<WriteOutcome>())
        replica.turn(.diskSpace(none), write(replica, patient), write(replica, hold: .milliseconds(20), hasty))
        replica.turn(after: .milliseconds(10))
        XCTAssertTrue(patient.all.isEmpty && hasty.all.isEmpty)
        replica.turn(after: .milliseconds(10))
        guard case .notAccepted(.diskFull)? = hasty.all.first else { return XCTFail("\(hasty.all)") }
        XCTAssertTrue(patient.all.isEmpty)
        replica.turn(.diskSpace(plenty))
        try replica.writeAll()
        guard case .committed? = patient.all.first else { return XCTFail("\(patient.all)") }
    }

    /// Otherwise a node that crashes and restarts alone would not know which of its messages are committed.
    func testCheckpointIsSavedWhenIdle() throws {
        var replica = try TestReplica(["a"])
        replica.core.context.step(.campaign)
        replica.turn()
        try replica.writeAll()
        replica.turn(write(replica, Told()))
        try replica.writeAll()
        XCTAssertTrue(replica.core.applier.checkpoints.hasUnsavedEntries)
        replica.turn(after: .seconds(1))
        XCTAssertFalse(replica.core.applier.checkpoints.hasUnsavedEntries)
    }

    func testExpiredMessageIsAcceptedOnlyIfItRetriesAStoredWrite() throws {
        var replica = try TestReplica(["a"])
        replica.core.context.step(.campaign)
        replica.turn()
        try replica.writeAll()
        replica.turn(.diskWork(.keys(KeyTable())))
        let key = try XCTUnwrap(IdempotencyKey("k"))
        let draft = Draft(sender: "a", recipient: "b", content: "hello")
        let told = Told<WriteOutcome>()
        let payloads = Command.unstampedPayloads(of: [draft], key: key)
        for replaysOnly in [true, false, true] {
            let proposal = MessageProposal(payloads, key: key, replaysOnly: replaysOnly, copies: 1)
            replica.turn(.write(ClientWrite(proposal, holdUntil: replica.now + .seconds(1), completion: told.record)))
            try replica.writeAll()
        }
        guard told.all.count == 3, case .notAccepted(.nothingToReplay) = told.all[0],
            case .committed(let ids, _, _) = told.all[1], case .repeated(ids, _) = told.all[2]
        else { return XCTFail("\(told.all)") }
        XCTAssertEqual(replica.core.applier.broker.messageCount, 1)
    }

    func testRetentionOptionsThatDifferFromTheClusterPolicyWarnOnce() throws {
        let own = RetentionPolicy(maxMessages: 10)
        var replica = try TestReplica(["a"], retention: own)
        replica.core.context.step(.campaign)
        for _ in 1...3 {
            replica.turn()
            try replica.writeAll()
        }
        XCTAssertEqual(replica.core.applier.broker.retention, own)
        XCTAssertEqual(replica.shell.warnings, [])
        for _ in 1...2 {
            let told = Told<DirectiveOutcome>()
            replica.turn(.retain(.policy(RetentionPolicy(maxMessages: 20)), completion: told.record))
            try replica.writeAll()
            XCTAssertEqual(told.all.count, 1)
        }
        XCTAssertEqual(replica.shell.warnings.count, 1, "\(replica.shell.warnings)")
    }

    /// The first boot may have ended before the retention policy was persisted.
    func testEmptyClusterAdoptsRetentionOptionsAfterRestart() throws {
        let own = RetentionPolicy(maxMessages: 10)
        var replica = try TestReplica(["a"], retention: own, isNewCluster: false)
        replica.core.context.step(.campaign)
        for _ in 1...3 {
            replica.turn(after: .seconds(2))
            try replica.writeAll()
        }
        XCTAssertEqual(replica.core.applier.broker.retention, own)
        XCTAssertEqual(replica.shell.warnings, [])
    }

    /// Adopting them would delete messages that were meant to be kept forever.
    func testClusterWithMessagesIgnoresRetentionOptions() throws {
        var replica = try TestReplica(
            ["a"],
            retention: RetentionPolicy(maxMessages: 1),
            isNewCluster: false,
            hasMessage: true
        )
        replica.core.context.step(.campaign)
        for _ in 1...3 {
            replica.turn(after: .seconds(2))
            try replica.writeAll()
        }
        XCTAssertNil(replica.core.applier.broker.retention)
        XCTAssertEqual(replica.shell.warnings.count, 1, "\(replica.shell.warnings)")
    }

    func testWriteWaitingForALeaderIsRejectedOnceNoQuorumIsReachable() throws {
        var replica = try TestReplica(["a", "b", "c"])
        let held = Told<WriteOutcome>()
        replica.turn(write(replica, held))
        XCTAssertTrue(held.all.isEmpty, "a leader may still be elected")
        replica.turn(.connectionRefused("b"), .connectionRefused("c"))
        guard case .notAccepted(.noQuorum)? = held.all.first else { return XCTFail("\(held.all)") }
    }

    func testWriteWithoutAPrimaryIsHeldUntilItsDeadline() throws {
        var replica = try TestReplica(["a", "b", "c"])
        let told = Told<WriteOutcome>()
        replica.turn(write(replica, hold: .milliseconds(100), told))
        XCTAssertLessThanOrEqual(replica.core.nextDeadline, replica.now + .milliseconds(100))
        replica.turn(after: .milliseconds(98))
        XCTAssertTrue(told.all.isEmpty)
        replica.turn(after: .milliseconds(2))
        guard case .notAccepted(.noPrimary)? = told.all.first else { return XCTFail("\(told.all)") }
    }

    /// A new incarnation may have another address than the old one.
    func testLateResultFromOldIncarnationDoesNotChangeThePeerAddress() throws {
        var replica = try TestReplica(["a", "b", "c"])
        var message = OutboundRPC(
            number: 1000,
            receiver: MemberIdentity(id: "b", incarnation: 9),
            request: .heartbeat(Heartbeat(term: 1, commit: 0, round: 1)),
            epoch: .initial,
            hlc: .zero
        )
        message.url = "http://elsewhere"
        let answer = RPCCompletion.Outcome.otherEpoch(.initial, from: message.receiver)
        replica.turn(.rpcCompletion(RPCCompletion(of: message, answer)))
        XCTAssertEqual(replica.core.peers.channels["b"]?.route.current, "http://b")
        replica.turn(.rpcCompletion(RPCCompletion(of: message, .refused(reason: "gone"))))
        XCTAssertNil(replica.core.peers.channels["b"]?.route.failure)
    }

    /// Without a rejection, a candidate repeats its vote request and sends nothing else.
    func testCandidateFindsAVoterThatHasMoved() throws {
        var replica = try TestReplica(["a", "b"])
        replica.turn(after: .seconds(1))
        try replica.writeAll()
        let preVote = try XCTUnwrap(replica.shell.sent.last)
        replica.turn(TestReplica.answered(preVote, .requestVote(.init(term: 2, isPreVote: true, granted: true))))
        try replica.writeAll()
        let vote = try XCTUnwrap(replica.shell.sent.last)
        XCTAssertTrue(vote.request.asksForVote)

        let greeting = RPCRequest.requestVote(.asMember(lastEntry: .zero))
        replica.turn(TestReplica.asked(greeting, url: "http://moved", Told()))
        replica.turn(.rpcCompletion(RPCCompletion(of: vote, .undelivered(reason: "another node is there"))))
        replica.shell.sent = []
        for _ in 0..<8 { replica.turn(after: .milliseconds(100)) }

        let repeated = try XCTUnwrap(replica.shell.sent.first)
        XCTAssertTrue(repeated.request.asksForVote)
        XCTAssertEqual(repeated.url, "http://moved")
    }

    func testVoteIsGrantedOnlyOnceDurable() throws {
        var replica = try TestReplica(["a", "b", "c"])
        let told = Told<RPCDisposition>()
        let vote = RequestVote(term: 2, isPreVote: false, lastEntry: EntryID(term: 1, index: 1))
        replica.turn(after: .seconds(1), TestReplica.asked(.requestVote(vote), told))
        XCTAssertTrue(told.all.isEmpty)
        try replica.writeAll()
        guard case .answer(let answer)? = told.all.first, case .reply(.requestVote(let reply)) = answer.content else {
            return XCTFail("\(told.all)")
        }
        XCTAssertTrue(reply.granted)
        XCTAssertEqual(replica.directory.hardState, HardState(term: 2, vote: "b"))
    }
}
