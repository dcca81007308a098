package import TandemRaft
import TandemStateMachine
import TandemStorage

// A pair has only two copies of a message, and gives up neither of them to free its backup's disk:
//
// 1. Writes stop at the limit of the smaller disk, so that both nodes can still compact their logs.
// 2. With a witness, a backup that has less space than compaction needs counts as down, so writes continue.
// 3. The backup never trims its log to make space, and refuses a snapshot for which it has no space. The primary
//    compacts without its backup only if it is short of space itself.
extension DiskSpaceMonitor {
    /// Whether the backup counts as down (rule 2). The pair degrades once a write does not fit on its disk.
    ///
    /// A pass borrows the backup's reserve until its next trim, and writes must not take the rest meanwhile.
    package var isBackupOutOfSpace: Bool {
        guard settings.copiesMin < 2, now >= passProgressEnd, let backup = node.pairBackup else { return false }
        return peers.reachability.lacksSpace(backup, for: carryHeadroom)
    }

    package func recordCarry() {
        // A carry does not explain a lack of space that began before it.
        let mayBorrowReserve = isShortOfSpace && !isBackupOutOfSpace
        if mayBorrowReserve { passProgressEnd = now + settings.raft.stallTimeout }
    }

    /// The carried messages then have one copy until the backup has caught up, but writes would otherwise stop.
    package var mustCompactWithoutBackup: Bool {
        settings.copiesMin < 2 && node.status.isDegraded && isShortOfSpaceLocally
    }

    /// Whether this member is a pair's backup that has no space for what it needs next. The primary sends it no
    /// snapshot, because that deletes its messages, and only the entries through the last carry bring them back.
    package func isFullBackupOfPair(_ member: NodeID) -> Bool {
        guard node.membership.isInPair(member) else { return false }
        let base = log.summary.base.index
        let needsSnapshot = node.status.peers.contains { $0.id == member && $0.match < base && $0.next <= base.next }
        let bytes = needsSnapshot ? log.bytes(after: base.rawValue, through: node.carried.lastCarry.rawValue) : 0
        // A node reports half of its space.
        return peers.reachability.lacksSpace(member, for: bytes / 2)
    }

    /// Less than `carryHeadroom`, and enough for the smallest segment.
    private static let roomOfFullDisk = 2 << 20

    /// The space that this node reports to its primary. With a witness, large preallocated segments must not hide that
    /// other files have filled the disk, because writes would then stop under rule 1 instead of continuing.
    var roomBytes: Int {
        guard let freeBytes = diskSpace.freeBytes, freeBytes < diskSpace.proposalBytes,
            node.membership.members.contains(where: { $0.kind == .witness })
        else { return diskSpace.proposalBytes }
        return min(diskSpace.proposalBytes, freeBytes + Self.roomOfFullDisk)
    }
}
