import TandemBroker
import TandemConsumers
import TandemFormat
import TandemRaft
import TandemSimulatedDisk
import TandemStateMachine
import XCTest

@testable import TandemReplica
@testable import TandemRetention
@testable import TandemStorage

/// The consumer state in checkpoints and snapshots, and its effect on retention and disk space.
final class RecordStorageTests: XCTestCase {
    private let draft = Draft(sender: "a", recipient: "b", content: "private")
    private var keeper: ConsumerChange {
        var settings = ConsumerSettings()
        settings.keep = true
        return .create("keeper", settings)
    }

    private func primary() throws -> TestReplica {
        var replica = try TestReplica(["a"], segmentBytes: 4096)
        replica.core.context.step(.campaign)
        try replica.settle()
        return replica
    }

    func testEverySnapshotEqualsTheStateAtItsIndex() throws {
        var replica = try primary()
        var states: [LogIndex: [UInt8]] = [:]
        for number in 1...120 {
            let next = replica.applied.broker.appliedIndex + 1
            if number % 20 == 0 {
                replica.core.retention.propose(.forget(through: next - 9), for: ReplicaContext.ownTicket)
            } else {
                replica.append([draft], [.create(ExactText("c\(number)"), ConsumerSettings()), .deleteMessage(next)])
            }
            try replica.settle()
            states[LogIndex(replica.applied.broker.appliedIndex)] = replica.applied.encodedAsBase
        }
        for through in [60, 130, 220] as [LogIndex] {
            let base = try replica.trim(through: through)
            XCTAssertEqual(base.state, states[base.entry.index])
            XCTAssertGreaterThan(try ReplicatedState(base: base.state).consumers.consumerCount, 0)
        }
        XCTAssertEqual(try ReplicatedState(checkpoint: replica.applied.encodedAsCheckpoint), replica.applied)
    }

    func testWitnessStoresNoConsumerRecordsOrState() throws {
        var replica = try primary()
        for _ in 1...60 {
            replica.append([], [.schedule(Schedule(draft, due: .latest))])
            try replica.settle()
        }
        XCTAssertEqual(try replica.directory.log.entry(at: 60).withoutPayload.payload, [])
        let witness = Membership.Member(id: "w", kind: .witness, incarnation: 7, url: "http://w")
        let base = try replica.trim(through: 60, adding: [witness])
        XCTAssertTrue(base.state.contains("private".utf8))
        let stripped = try XCTUnwrap(replica.directory.base(for: witness.identity)).state
        XCTAssertFalse(stripped.contains("private".utf8))
        XCTAssertEqual(try replica.directory.base(for: replica.core.context.identity), base)
        XCTAssertNil(try replica.directory.base(for: TestReplica.peer))
        let outcome = DiskWork.readBase(term: 2, to: "w", epoch: .initial, forWitness: true).run(in: replica.directory)
        {}
        guard case .sendToWitness(.installSnapshot(let install), _, _) = outcome else { return XCTFail("\(outcome)") }
        XCTAssertEqual(install.snapshot.state, stripped)

        var backup = try TestReplica(["a", "b", "c"])
        let snapshot = Snapshot(
            last: base.entry,
            chain: base.chain,
            membership: backup.core.node.membership,
            state: base.state
        )
        backup.turn(TestReplica.asked(.installSnapshot(InstallSnapshot(term: 2, snapshot: snapshot)), Told()))
        try backup.settle()
        XCTAssertEqual(backup.applied.encodedAsBase, base.state)
    }

    func testKeepConsumerOverridesAgeAndCountLimitsButNotTheSizeLimit() throws {
        var replica = try primary()
        replica.append([], [keeper, .ackThrough(ExactText("keeper"), 6)])
        for _ in 1...10 { replica.append([draft], []) }
        try replica.enforce(RetentionPolicy(maxAge: 1, maxMessages: 1))
        XCTAssertEqual(replica.applied.broker.firstID, 7)
        try replica.enforce(RetentionPolicy(maxBytes: 16))
        XCTAssertEqual(replica.applied.broker.messageCount, 0)
    }

    private func keeper(for recipient: ExactText) -> ConsumerChange {
        var settings = ConsumerSettings(recipient: recipient)
        settings.keep = true
        return .create(recipient, settings)
    }

    func testMessagesRemovedByTheSizeLimitAreReportedOnlyIfUnhandled() throws {
        var replica = try primary()
        replica.append([], ["b", "idle", "expired", "deleted"].map { keeper(for: $0) })
        try replica.settle()
        let first = replica.applied.broker.appliedIndex + 1
        let expired = Draft(sender: "a", recipient: "expired", content: "", expires: .after(.milliseconds(1)))
        let deleted = Draft(sender: "a", recipient: "deleted", content: "")
        replica.append([deleted, expired] + Array(repeating: draft, count: 5), [])
        replica.append([], [.deleteMessage(first), .ackThrough("b", first + 3)])
        try replica.enforce(RetentionPolicy(maxBytes: 16))
        XCTAssertEqual(replica.applied.broker.messageCount, 0)
        XCTAssertEqual(replica.core.metrics.unhandledRemovals.recent, ["b": 3])

        replica.append([draft], [])
        try replica.enforce(nil)
        XCTAssertEqual(replica.core.metrics.unhandledRemovals.recent, ["b": 4])
        XCTAssertEqual(replica.shell.warnings.count { $0.contains("unhandled") }, 1)

        replica.turn(after: UnhandledRemovals.reportTime)
        try replica.enforce(nil)
        XCTAssertEqual(replica.core.metrics.unhandledRemovals.recent, [:])
        XCTAssertEqual(replica.core.metrics.unhandledRemovals.total, 4)
    }

    func testRetentionRespectsAConsumerCreatedDuringItsCheck() throws {
        let queue = try ConsumerFixture(retention: RetentionPolicy(maxMessages: 1))
        for _ in 1...2 { try queue.send(1) }
        queue.replica.turn(after: .seconds(1))
        let outcome = try XCTUnwrap(queue.replica.shell.work.popLast()).run(in: queue.replica.directory) {}
        guard case .cleaned(let result?) = outcome else { return XCTFail("the run found \(outcome)") }
        XCTAssertFalse(result.carries.isEmpty)
        var settings = ConsumerSettings(recipient: "q")
        settings.keep = true
        _ = queue.start(.put(settings))
        queue.replica.turn(.diskWork(outcome))
        try queue.settle()
        XCTAssertEqual(queue.replica.applied.broker.messageCount, 2)
    }

    func testLogWithOnlyConsumerRecordsIsTrimmedAndStopsGrowing() throws {
        var replica = try primary()
        for _ in 1...100 {
            replica.append([], [.create("mailbox", ConsumerSettings())])
            try replica.settle()
        }
        try replica.enforce(RetentionPolicy(maxAge: 1))
        XCTAssertGreaterThan(replica.directory.log.summary.base.index, 60)
        let last = replica.applied.broker.appliedIndex
        try replica.enforce(nil)
        XCTAssertEqual(replica.applied.broker.appliedIndex, last)
        XCTAssertEqual(try ReplicatedState(base: replica.directory.base?.state).consumers.consumerCount, 1)
    }

    func testExpiredMessageIsDeletedTogetherWithTheConsumerRecordInItsBatch() throws {
        var replica = try primary()
        // The cleaner does not sample a log of less than 256 bytes.
        let draft = Draft(
            sender: "a",
            recipient: "b",
            content: String(repeating: "x", count: 500),
            expires: .after(.seconds(1))
        )
        replica.append([draft], [keeper])
        try replica.settle()
        for _ in 1...12 { try replica.enforce(nil) }
        XCTAssertEqual(replica.applied.broker.messageCount, 0)
        XCTAssertGreaterThanOrEqual(replica.applied.broker.floor, 4)
    }

    func testDiskSpaceIsReservedForAcksIfAConsumerHasKeep() throws {
        var replica = try primary()
        let space = DiskSpace(
            segmentBytes: 8 << 20,
            preparedBytes: 0,
            freeBytes: 0,
            acceptsProposals: true,
            proposalBytes: 4 << 20
        )
        replica.turn(.diskSpace(space))
        XCTAssertTrue(replica.core.disk.hasSpaceForClients)
        replica.append([], [keeper])
        try replica.settle()
        XCTAssertFalse(replica.core.disk.hasSpaceForClients)
        XCTAssertTrue(replica.core.disk.hasSpace(for: .release, bytes: 1000))
    }

    func testALargeStateReservesSpaceForItsSnapshot() throws {
        var replica = try primary()
        let large = Draft(sender: "a", recipient: "b", content: String(repeating: "x", count: 1 << 20))
        replica.append([], [.schedule(Schedule(large, due: .latest))])
        try replica.settle()
        replica.runDiskWork()
        XCTAssertGreaterThan(try XCTUnwrap(replica.disk.size("reserve")), 2 << 20)
    }

    func testBackupInProgressDelaysLogTrimsUnlessDiskSpaceIsLow() throws {
        var replica = try primary()
        for _ in 1...120 {
            replica.append([draft], [])
            try replica.settle()
        }
        XCTAssertNil(try replica.directory.pinLog())
        _ = try replica.trim(through: 60)
        XCTAssertNil(replica.directory.base)
        replica.directory.movePin(to: 60)
        XCTAssertEqual(try replica.trim(through: 60), replica.directory.base)
        XCTAssertNotEqual(try replica.trim(through: 120), replica.directory.base)
        replica.disk.setCapacity(64 << 20)
        XCTAssertEqual(try replica.trim(through: 120), replica.directory.base)
    }
}

extension TestReplica {
    fileprivate var applied: ReplicatedState { core.applier.state }

    fileprivate func append(_ drafts: [Draft], _ changes: [ConsumerChange]) {
        let records = changes.isEmpty ? [] : [RecordPayload.unstamped(ConsumerRecord(changes).body)]
        var payloads = Command.unstampedPayloads(of: drafts) + records
        for position in payloads.indices { Command.stamp(&payloads[position], with: core.clock.stamp()) }
        core.context.step(.propose(Proposal(ticket: Ticket(0), payloads: payloads, trailingRecords: records.count)))
    }

    fileprivate mutating func settle() throws {
        turn()
        try writeAll()
    }

    fileprivate mutating func runDiskWork() {
        while !shell.work.isEmpty { turn(.diskWork(shell.work.removeFirst().run(in: directory) {})) }
    }

    fileprivate mutating func enforce(_ policy: RetentionPolicy?) throws {
        // As after an upgrade from 0.2.0, a `keep` consumer holds the whole log.
        if let policy { turn(.retain(.policy(policy, RetentionOptions(keepsPerMessage: false))) { _ in }) }
        for _ in 1...8 {
            turn(after: .seconds(2))
            runDiskWork()
            try settle()
        }
    }

    fileprivate func trim(through last: LogIndex, adding members: [Membership.Member] = []) throws -> StoredSnapshot {
        let base = try StoredSnapshot(
            at: XCTUnwrap(directory.log.possibleBeginning(through: last)),
            in: directory,
            of: Self.cluster,
            membership: Membership(core.node.membership.members + members, format: .latest),
            applied: applied
        )
        try directory.trim(to: base)
        return base
    }
}
