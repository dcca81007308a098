import TandemBroker
import TandemRaft
import TandemStateMachine
import TandemStorage
import XCTest

@testable import TandemNodeRuntime
@testable import TandemReplica
@testable import TandemRetention

/// Effects that must wait until an entry is applied or durable.
final class AppliedEntriesTests: XCTestCase {
    /// A replica that applies two entries per turn.
    private func slowReplica(_ members: [NodeID]) throws -> TestReplica {
        var tuning = ReplicaSettings.Tuning()
        tuning.appliedPerTurnMax = 2
        return try TestReplica(members, tuning: tuning)
    }

    private func drafts(_ count: Int) -> [Draft] {
        (0..<count).map { Draft(sender: "a", recipient: "b", content: "\($0)") }
    }

    private func write(_ drafts: [Draft], _ replica: TestReplica, _ told: Told<WriteOutcome>) -> ReplicaInput {
        .write(
            ClientWrite(
                MessageProposal(Command.unstampedPayloads(of: drafts), copies: 1),
                holdUntil: replica.now + .seconds(1),
                completion: told.record
            )
        )
    }

    /// A read that follows the acknowledgement must see the messages.
    func testWriteIsAcknowledgedOnlyOnceFullyApplied() throws {
        var replica = try slowReplica(["a"])
        replica.core.context.step(.campaign)
        replica.turn()
        try replica.writeAll()
        let told = Told<WriteOutcome>()
        replica.turn(write(drafts(9), replica, told))
        try replica.writeAll()
        XCTAssertEqual(replica.core.node.status.commit, replica.directory.log.summary.last.index)
        var turns = 0
        while told.all.isEmpty, turns < 10 {
            XCTAssertLessThan(replica.core.applier.broker.messageCount, 9)
            replica.turn()
            turns += 1
        }
        XCTAssertGreaterThan(turns, 2)
        XCTAssertEqual(told.all.count, 1)
        XCTAssertEqual(replica.core.applier.broker.messageCount, 9)
    }

    func testPrimaryIsReadyOnlyOnceEarlierTermsAreApplied() throws {
        var tuning = ReplicaSettings.Tuning()
        tuning.appliedPerTurnMax = 1
        var replica = try TestReplica(["a"], tuning: tuning, hasMessage: true)
        replica.core.context.step(.campaign)
        replica.turn(.diskWork(.keys(KeyTable())))
        try replica.writeAll()
        let termStart = try XCTUnwrap(replica.core.node.leadingSince)
        XCTAssertGreaterThanOrEqual(replica.core.node.status.commit, termStart)
        XCTAssertLessThan(replica.core.applier.appliedIndex, termStart.rawValue)
        XCTAssertFalse(replica.core.report(leaderContact: nil).isReady)

        for _ in 1...termStart.rawValue { replica.turn() }
        XCTAssertTrue(replica.core.report(leaderContact: nil).isReady)
    }

    /// Entries of term 2 that follow `first`.
    private func entries(_ count: Int, after first: Entry) -> [Entry] {
        var entries = [first]
        for payload in Command.unstampedPayloads(of: drafts(count)) {
            let last = entries[entries.count - 1]
            let id = EntryID(term: 2, index: last.index.next)
            entries.append(Entry(id: id, kind: .command, payload: payload, after: last.chain))
        }
        return Array(entries.dropFirst())
    }

    func testReadOnBackupWaitsUntilReadIndexIsApplied() throws {
        var replica = try slowReplica(["a", "b", "c"])
        let first = try replica.directory.log.entry(at: 1)
        let new = entries(4, after: first)
        let request = AppendEntries(term: 2, previous: first.id, entries: new, commit: 1)
        replica.turn(TestReplica.asked(.appendEntries(request), Told()))
        try replica.writeAll()

        let told = Told<ReadOutcome>()
        replica.turn(.read(ClientRead(holdUntil: replica.now + .seconds(1), completion: told.record)))
        let question = try XCTUnwrap(
            replica.shell.sent.last { if case .readIndex = $0.request { true } else { false } }
        )
        guard case .readIndex(let read) = question.request else { return XCTFail("\(question)") }
        let reply = ReadIndex.Reply(term: 2, round: read.round, index: 3)
        replica.turn(TestReplica.answered(question, .readIndex(reply)))
        XCTAssertTrue(told.all.isEmpty, "\(told.all)")

        let more = AppendEntries(term: 2, previous: new[3].id, entries: [], commit: 5)
        replica.turn(TestReplica.asked(.appendEntries(more), Told()))
        guard case .readable(let last)? = told.all.first else { return XCTFail("\(told.all)") }
        XCTAssertEqual(last, 3)
    }

    /// Otherwise readers would combine the new state with the old log.
    func testSnapshotIsRestoredOnlyOnceDurable() throws {
        var replica = try TestReplica(["a", "b", "c"])
        let first = try replica.directory.log.entry(at: 1)
        let new = entries(3, after: first)
        let request = AppendEntries(term: 2, previous: first.id, entries: Array(new.prefix(2)), commit: 3)
        replica.turn(TestReplica.asked(.appendEntries(request), Told()))
        try replica.writeAll()
        XCTAssertEqual(replica.core.applier.broker.appliedIndex, 3)

        var state = Broker()
        for index in 1...90 as ClosedRange<UInt64> { state.advance(to: index) }
        let snapshot = Snapshot(
            last: EntryID(term: 2, index: 90),
            chain: new[1].chain,
            membership: replica.core.node.membership,
            state: state.encodedAsBase
        )
        let more = AppendEntries(term: 2, previous: new[1].id, entries: [new[2]], commit: 3)
        replica.turn(TestReplica.asked(.appendEntries(more), Told()))
        let install = InstallSnapshot(term: 2, snapshot: snapshot)
        replica.turn(TestReplica.asked(.installSnapshot(install), Told()))
        XCTAssertEqual(replica.shell.written.count, 2)
        try replica.write(1)
        XCTAssertEqual(replica.core.applier.broker.appliedIndex, 3)
        try replica.writeAll()
        XCTAssertEqual(replica.core.applier.broker.appliedIndex, 90)
    }

    func testTrimNeverRemovesRetainedMessages() throws {
        var replica = try TestReplica(["a"], segmentBytes: 4096)
        replica.core.context.step(.campaign)
        replica.turn()
        try replica.writeAll()
        for _ in 1...40 {
            replica.turn(write(drafts(10), replica, Told()))
            try replica.writeAll()
        }
        XCTAssertNotNil(replica.directory.log.possibleBeginning(through: 400), "there must be something to remove")
        replica.turn(after: .seconds(2))
        XCTAssertNil(trimmed(replica))
        replica.core.retention.propose(.forget(through: 300), for: ReplicaContext.ownTicket)
        replica.turn()
        try replica.writeAll()
        replica.turn(after: .seconds(2))
        XCTAssertNil(trimmed(replica), "the ledger has not read the removed messages")
        while let position = replica.shell.work.firstIndex(where: { if case .updateUsage = $0 { true } else { false } })
        {
            replica.turn(.diskWork(replica.shell.work.remove(at: position).run(in: replica.directory) {}))
        }
        let beginning = try XCTUnwrap(trimmed(replica))
        XCTAssertTrue(100...300 ~= beginning, "\(beginning)")
    }

    /// The index of the requested trim, if any.
    private func trimmed(_ replica: TestReplica) -> LogIndex? {
        for case .trim(let index, _, _, _) in replica.shell.work { return index }
        return nil
    }

    func testRevocationIsEnforcedBeforeLaterMessagesAreVisible() throws {
        var replica = try TestReplica(["a"])
        replica.core.context.step(.campaign)
        replica.turn()
        try replica.writeAll()
        let revocation = Revocation(issuer: "shop", subject: "bob", through: 1)
        replica.turn(.revoke(revocation, completion: { _ in }), write(drafts(1), replica, Told()))
        try replica.writeAll()
        XCTAssertEqual(replica.shell.revokedAtAdvance.entries, [revocation])
    }
}
