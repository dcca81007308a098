import TandemBroker
import TandemRaft
import TandemReplica
import TandemRetention
import TandemStateMachine
import TandemStorage

// Checks what nodes still store after retention.
extension Oracle {
    func isRemoved(_ id: UInt64, at index: UInt64) -> Bool { (removedAt[id] ?? .max) <= index }

    /// Notes which ids a newly applied entry removes.
    func recordRemovals(by entry: Entry) {
        var survivors: Set<UInt64> = []
        let ids: ClosedRange<UInt64>
        if entry.kind == .record, let carry = try? Carry(payload: entry.payload) {
            ids = carry.ids
            survivors = Set(carry.items.map(\.id))
        } else if entry.kind == .directive, case .forget(let last)? = try? Directive(payload: entry.payload) {
            ids = min(state.broker.floor + 1, last)...last
        } else {
            return
        }
        for id in ids where removedAt[id] == nil && !survivors.contains(id) { removedAt[id] = entry.index.rawValue }
    }

    /// Checks that a node that serves reads finds exactly the surviving messages, no matter how it reached its state.
    func checkContents(of replica: SimulatedReplica) throws {
        let contents = LogContents(replica.broker)
        let index = replica.broker.appliedIndex
        guard contents.isComplete, contents.isCompacted, index <= applied.count, !replica.node.isPromoting
        else { return }
        let expected = applied.prefix(Int(contents.floor)).filter { $0.kind == .command }
            .map(\.index.rawValue).filter { !isRemoved($0, at: index) }
        let log = replica.directory.log
        guard contents.cutThrough >= log.summary.base.index.rawValue else {
            // A snapshot has replaced the log. Readers have used its contents since the replica staged it.
            guard !replica.core.applier.isInstallingSnapshot else { return }
            // A repair has just replaced the start of the log, and the replica learns of it in its next turn.
            guard replica.machine.scrubber?.isIntact == true, replica.core.health.isIntact else { return }
            return blame(replica, .onlyCopyCut, "needs entries after \(contents.cutThrough)")
        }
        let found = try contents.directory.blocks.flatMap { try contents.read($0, in: log).items }
            .filter(\.isMessage).map(\.id)
        guard found != expected || contents.directory.messageCount != expected.count else { return }
        blame(replica, .survivorChanged, "has \(found) at \(index) instead of \(expected)")
    }

    /// Compares some of a node's ledgers with a full scan. A wrong count stays wrong, so a later check finds it too.
    func checkUsage(_ result: UsageUpdate.Result, of replica: SimulatedReplica) {
        let summary = replica.directory.log.summary
        // Tolerance: the ledger is compared only at every 4th index, or every 32nd in a long log. Frequent scans of
        // long logs would take a fifth of the simulator's time.
        let isLong = summary.base.index.distance(to: summary.last.index) > 128
        guard result.basis.isMultiple(of: isLong ? 32 : 4), result.basis <= replica.broker.appliedIndex else { return }
        // Tolerance: the ledger is not compared if the scan finds corruption, which is for the scrubber to repair.
        guard let difference = try? result.differenceFromScan(of: replica.directory.log) else { return }
        violation(.retentionInconsistent, "\(replica.machine.id): \(difference)")
    }

    /// The primary of a pair may delete the originals of carried messages only once its backup has the carries,
    /// unless its own disk is nearly full.
    func checkTrim(of state: ReplicatedState, by replica: SimulatedReplica) {
        guard !replica.compactsForOwnDisk else { return }
        let membership = replica.node.membership
        // Tolerance: trims are not checked until the floor has passed the last membership change, because this check
        // does not know which node was the backup before that change.
        guard replica.node.role == .leader, membership.members.contains(where: { $0.kind == .witness }),
            replica.node.status.membershipIndex.rawValue < state.broker.floor,
            let newest = state.broker.directory.blocks.map(\.index).max()
        else { return }
        for backup in membership.voters.filter({ $0.kind == .voter }).compactMap(number) {
            let machine = machines[backup]
            let hasLostData = machine.isLost || machine.corruptAt != nil
            guard !hasLostData, records[backup].stored.last.rawValue < newest else { continue }
            blame(replica, .onlyCopyCut, "trims although \(machine.id) lacks the carry at \(newest)")
        }
    }

    /// Only a node that is not one of a pair's two copies may delete messages before it has their carries.
    func checkTrimOfFullLog(by replica: SimulatedReplica) {
        let copies = replica.node.membership.members.filter { $0.kind == .voter }.map(\.id)
        guard copies.count == 2, copies.contains(replica.machine.id) else { return }
        blame(replica, .onlyCopyCut, "is the backup of a pair, and trims its log to make space")
    }
}

extension SimulatedReplica {
    /// The simulator's own check of the disk keeps the primary from excusing a trim with its backup's lack of space.
    var compactsForOwnDisk: Bool { core.disk.mustCompactWithoutBackup && !core.disk.diskSpace.hasPlenty }
}
