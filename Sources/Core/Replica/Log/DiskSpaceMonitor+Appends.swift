import TandemRaft
import TandemStorage

// A backup refuses entries that don't fit on its disk. Writes are ordered, so one that waited for space would also
// block the node's votes, and its replies to a new primary, which could then never free the disk.
extension DiskSpaceMonitor {
    /// A write of the primary that did not fit. The disk counts as full meanwhile, even if a smaller write would fit.
    enum RefusedWrite {
        case append(bytes: Int, time: Instant)
        case snapshot(bytes: Int)
    }

    /// A primary repeats an append much sooner.
    static let refusedAppendLifetime = Duration.seconds(5)

    /// Returns whether the append fits, and records a refusal.
    func checkSpace(for append: AppendEntries, isLogSynced: Bool) -> Bool {
        // Raft stores nothing of an append that leaves a gap, and its rejection tells the primary where the log ends.
        guard !diskSpace.hasPlenty, append.previous.index <= node.lastIndex else { return true }
        let stored = log.summary
        let new = Array(append.entries.drop { $0.index < stored.base.index || stored.term(at: $0.index) == $0.term })
        guard !new.isEmpty else { return true }
        let durable = node.status.durable
        let unsynced = durable < node.lastIndex ? node.entries(in: durable.next...node.lastIndex) ?? [] : []
        guard fitsReportedSpace(new, isLogSynced: isLogSynced && unsynced.isEmpty) else { return false }
        let bytes = log.spaceNeeded(for: unsynced + new)
        // The earlier writes may start a segment that is too small for this one.
        guard unsynced.isEmpty else { return log.hasSpace(forBatchOf: 2 * bytes) }
        let fits = log.hasSpace(forBatchOf: bytes)
        refusedWrite = fits ? nil : .append(bytes: bytes, time: now)
        return fits
    }

    /// The reported space excludes writes in progress, so on a nearly full disk it is reliable only after a sync.
    private func fitsReportedSpace(_ entries: [Entry], isLogSynced: Bool) -> Bool {
        let messages = entries.filter { $0.kind.holdsClientData }
        let bytes = messages.reduce(0) { $0 + $1.payload.count + Entry.overhead }
        let isSpaceKnown = reportedSpace.acceptsProposals || isLogSynced
        return bytes == 0 || isSpaceKnown && reportedSpace.fits(bytes)
    }

    /// Returns whether this node may install the snapshot, and records a refusal. Only the backup of a pair refuses
    /// one. Any other node makes space with a `FullLogTrim`.
    func checkSpace(for snapshot: Snapshot) -> Bool {
        guard node.membership.isInPair(context.identity.id) else { return true }
        let fits = fitsSnapshot(bytes: snapshot.state.count)
        refusedWrite = fits ? nil : .snapshot(bytes: snapshot.state.count)
        return fits
    }

    /// Ignores the reserve file and the log that the snapshot replaces. Whatever has filled the disk may take that
    /// space too, and the node could then not get its messages back.
    private func fitsSnapshot(bytes: Int) -> Bool {
        let current = context.directory.diskSpace
        // A snapshot is stored twice.
        let needed = 2 * bytes + segmentBytes / 4
        return current.acceptsProposals && needed <= current.freeBytes ?? .max
    }

    /// Forgets a refused write that would fit now, or that no primary repeats.
    func reviewRefusedWrite() {
        guard let refused = refusedWrite else { return }
        let isResolved =
            switch refused {
            case .append(let bytes, let time):
                now.since(time) >= Self.refusedAppendLifetime || log.hasSpace(forBatchOf: bytes)
            case .snapshot(let bytes): fitsSnapshot(bytes: bytes)
            }
        if isResolved || node.role == .leader { refusedWrite = nil }
    }
}
