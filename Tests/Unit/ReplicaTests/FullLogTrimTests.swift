import TandemBroker
import TandemConsumers
import TandemRaft
import TandemSimulatedDisk
import TandemStateMachine
import TandemStorage
import XCTest

@testable import TandemReplica

/// A full backup receives a snapshot that is larger than its reserve file.
///
/// The primary's log has messages, then a record that enlarges the state, and then a carry.
final class FullLogTrimTests: XCTestCase {
    private static let lastMessage: LogIndex = 13
    private static let record = lastMessage.next
    private static let carry = record.next
    private static let reserveBytes = 2048

    private let told = Told<RPCDisposition>()
    private var members: [NodeID] = ["a", "b", "c"]
    private var snapshot: Snapshot!

    override func setUpWithError() throws {
        snapshot = try makeSnapshot(at: Self.record)
    }

    func testBackupDeletesItsSegmentsToInstallTheSnapshot() throws {
        var backup = try makeBlockedBackup()
        runDiskWork(of: &backup)
        XCTAssertTrue(told.all.isEmpty, "the snapshot is not durable yet")
        try backup.writeAll()

        XCTAssertEqual(backup.directory.base?.state, snapshot.state)
        XCTAssertEqual(backup.core.applier.state.encodedAsBase, snapshot.state)
    }

    /// The next primary sends no snapshot, because the backup can't persist the new term, and so can't reply.
    func testBackupRetriesAFailedTrimAfterAnElection() throws {
        var backup = try makeBlockedBackup()
        let vote = RequestVote(term: 3, isPreVote: false, lastEntry: snapshot.last, isTransfer: true)
        backup.turn(after: .seconds(20), TestReplica.asked(.requestVote(vote), Told()))
        XCTAssertEqual(backup.shell.work.count { if case .trimFullLog = $0 { true } else { false } }, 1)

        backup.shell.work = []
        backup.turn(.diskWork(.trimmed))
        backup.turn(after: .seconds(10))
        runDiskWork(of: &backup)
        try backup.writeAll()

        XCTAssertEqual(backup.directory.base?.state, snapshot.state)
        XCTAssertEqual(backup.directory.hardState.term, 3)
    }

    func testBackupDeletesItsSegmentsToAdoptASnapshotOfItsOwnLog() throws {
        var backup = try makeNode(through: Self.record)
        fillDisk(of: &backup)
        sendSnapshot(to: &backup)
        runDiskWork(of: &backup)

        XCTAssertEqual(backup.directory.base?.state, snapshot.state)
        XCTAssertFalse(LogContents(backup.core.applier.broker).isComplete)
    }

    func testBackupOfAPairKeepsItsLogUntilItHasRoom() throws {
        members = ["a", "b", "w"]
        snapshot = try makeSnapshot(at: Self.record)
        for last in [Self.lastMessage, Self.record] {
            var backup = try makeNode(through: last)
            fillDisk(of: &backup)
            sendSnapshot(to: &backup)
            backup.turn(after: .seconds(1))
            runDiskWork(of: &backup)
            XCTAssertTrue(backup.shell.written.isEmpty)
            XCTAssertNil(backup.directory.base)
            XCTAssertTrue(LogContents(backup.core.applier.broker).isComplete)

            backup.disk.setCapacity(nil)
            backup.turn(.diskSpace(backup.directory.diskSpace))
            sendSnapshot(to: &backup)
            try backup.writeAll()
            XCTAssertEqual(backup.core.applier.appliedIndex, Self.record.rawValue)
        }
    }

    func testPreallocatedSegmentDoesNotHideAFullDiskOfAPair() throws {
        var backup = try TestReplica(["a", "b", "w"])
        var space = backup.directory.diskSpace
        space.freeBytes = 0
        space.proposalBytes = 8 << 20
        backup.turn(.diskSpace(space))
        XCTAssertLessThan(backup.core.disk.roomBytes, backup.core.disk.carryHeadroom)
    }

    func testNodeWithoutTheCarriesOfItsSnapshotNamesNoSafeID() throws {
        var backup = try makeNode(through: Self.lastMessage)
        sendSnapshot(to: &backup)
        try backup.writeAll()
        backup.turn(after: .seconds(20))

        let outcomes = Told<PromotionOutcome>()
        for acceptsLoss in [false, true] {
            backup.turn(.promote(Promotion(epoch: 0, id: 1, acceptsLoss: acceptsLoss), completion: outcomes.record))
            try backup.writeAll()
        }
        runDiskWork(of: &backup)
        try backup.writeAll()
        XCTAssertEqual(outcomes.all, [.refused(.lacksCarries), .promoted(epoch: 1, mayLackAfter: 0)])
    }

    func testSpaceOfASmallTrimGoesToTheReserveFirst() throws {
        var backup = try makeNode(through: Self.record)
        let nextSnapshotBytes = snapshot.state.count
        snapshot = try makeSnapshot(at: XCTUnwrap(backup.directory.log.endOfOldestSegment))
        fillDisk(of: &backup)
        sendSnapshot(to: &backup)
        runDiskWork(of: &backup)

        XCTAssertEqual(backup.directory.log.summary.base, snapshot.last)
        XCTAssertGreaterThan(try XCTUnwrap(backup.disk.size("reserve")), 2 * nextSnapshotBytes)
    }

    /// Otherwise a new segment or another program could take the space that the trim needs.
    func testFailedInstallationKeepsTheReserve() throws {
        XCTAssertEqual(try makeBlockedBackup().disk.size("reserve"), Self.reserveBytes)
    }

    /// The primary repeats its request until the snapshot is durable.
    func testWaitingRequestsHoldNoCopyOfTheSnapshot() throws {
        var backup = try makeBlockedBackup()
        sendSnapshot(to: &backup)
        var pending = backup.core.receiver.pending
        let requests = pending.takeAll().map(\.request)
        XCTAssertEqual(requests.count, 2)
        for waiting in requests {
            guard case .installSnapshot(let install) = waiting.request else { return XCTFail("\(waiting.request)") }
            XCTAssertTrue(install.snapshot.state.isEmpty)
            XCTAssertNil(waiting.snapshot)
        }
    }

    /// A later primary may have replaced them, so they must not become a part of a snapshot.
    func testUncommittedEntriesStay() throws {
        let commit: LogIndex = 6
        var backup = try makeBlockedBackup(commit: commit)
        runDiskWork(of: &backup)

        XCTAssertGreaterThan(backup.directory.log.summary.base.index, .zero)
        XCTAssertLessThanOrEqual(backup.directory.log.summary.base.index, commit)
    }

    func testPowerFailureKeepsTheEndOfTheLogAndExposesNoGap() throws {
        var starts: Set<LogIndex> = []
        for operation in 1... {
            var backup = try makeBlockedBackup()
            backup.disk.inject(.powerCutWithin, at: backup.disk.operations + operation)
            runDiskWork(of: &backup)
            guard backup.disk.isDead else { break }

            var settings = StorageSettings(segmentBytes: 8192, firstSegmentBytes: 8192)
            settings.preparesInBackground = false
            let disk = backup.disk.reboot()
            let directory = try DataDirectory.open(on: disk, node: "a", incarnation: 1, settings: settings)
            let summary = directory.log.summary
            let servesReads = LogContents(try ReplicatedState(directory: directory).broker).isComplete
            XCTAssertEqual(summary.last, EntryID(term: 2, index: Self.lastMessage))
            XCTAssertEqual(servesReads, summary.base.index == .zero)
            XCTAssertEqual(try directory.membership(at: summary.last.index), snapshot.membership)
            starts.insert(summary.base.index)
        }
        XCTAssertGreaterThan(starts.count, 3)
    }

    private func makeSnapshot(at index: LogIndex) throws -> Snapshot {
        let primary = try makeNode(through: Self.carry)
        let stored = try StoredSnapshot(
            at: index,
            in: primary.directory,
            of: TestReplica.cluster,
            membership: primary.core.node.membership,
            applied: primary.core.applier.state
        )
        try primary.directory.trim(to: stored)
        return try XCTUnwrap(Snapshot(directory: primary.directory))
    }

    /// The backup has failed to install the snapshot, and has heard nothing from the primary since.
    private func makeBlockedBackup(commit: LogIndex = lastMessage) throws -> TestReplica {
        var backup = try makeNode(through: Self.lastMessage, commit: commit)
        fillDisk(of: &backup)
        sendSnapshot(to: &backup)
        XCTAssertThrowsError(try backup.directory.persist(backup.shell.written))
        backup.turn(after: .seconds(1))
        return backup
    }

    private func makeNode(through last: LogIndex, commit: LogIndex = carry) throws -> TestReplica {
        var replica = try TestReplica(members, segmentBytes: 8192)
        var previous = try replica.directory.log.entry(at: 1)
        while previous.index < last {
            let entry = makeEntry(after: previous)
            let append = AppendEntries(term: 2, previous: previous.id, entries: [entry], commit: commit)
            replica.turn(TestReplica.asked(.appendEntries(append), Told()))
            try replica.writeAll()
            previous = entry
        }
        replica.core.applier.saveCheckpoint()
        return replica
    }

    private func makeEntry(after previous: Entry) -> Entry {
        let index = previous.index.next
        let draft = Draft(sender: "alice", recipient: "bob", content: String(repeating: "x", count: 3000))
        let schedule = ConsumerChange.schedule(Schedule(draft, due: .latest))
        var payload =
            switch index {
            case Self.record: RecordPayload.unstamped(ConsumerRecord([schedule]).body)
            case Self.carry: Carry(ids: 1...Self.record.rawValue).payload
            default: Command.unstampedPayload(of: draft)
            }
        Command.stamp(&payload, with: HybridTimestamp(millisecondsSinceEpoch: 1_800_000_000_000))
        let kind: Entry.Kind = index <= Self.lastMessage ? .command : .record
        return Entry(id: EntryID(term: 2, index: index), kind: kind, payload: payload, after: previous.chain)
    }

    private func fillDisk(of replica: inout TestReplica) {
        replica.disk.plant([UInt8](repeating: 0, count: Self.reserveBytes), at: "reserve")
        replica.disk.setCapacity(replica.disk.usedBytes)
        replica.turn(.diskSpace(replica.directory.diskSpace.exhausted))
        replica.shell.work = []
    }

    private func sendSnapshot(to replica: inout TestReplica) {
        replica.turn(TestReplica.asked(.installSnapshot(InstallSnapshot(term: 2, snapshot: snapshot)), told))
    }

    private func runDiskWork(of replica: inout TestReplica) {
        for work in exchange(&replica.shell.work, with: []) {
            replica.turn(.diskWork(work.run(in: replica.directory) {}))
        }
    }
}
