import TandemRaft
import TandemStorage

// A backup refuses entries that don't fit on its disk. Writes are ordered, so one that waited for space would also
// block the node's votes, and its replies to a new primary, which could then never free the disk.
extension DiskSpaceMonitor {
    /// An append that did not fit. The disk counts as full meanwhile, even if a smaller write would fit.
    struct RefusedAppend {
        let time: Instant
        let bytes: Int

        /// A primary repeats an append much sooner.
        static let lifetime = Duration.seconds(5)
    }

    /// Returns whether the append fits, and records a refusal.
    func admit(_ append: AppendEntries, isLogSynced: Bool) -> Bool {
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
        refusedAppend = fits ? nil : RefusedAppend(time: now, bytes: bytes)
        return fits
    }

    /// The reported space excludes writes in progress, so on a nearly full disk it is reliable only after a sync.
    private func fitsReportedSpace(_ entries: [Entry], isLogSynced: Bool) -> Bool {
        let messages = entries.filter { $0.kind.holdsClientData }
        let bytes = messages.reduce(0) { $0 + $1.payload.count + Entry.overhead }
        let isSpaceKnown = reportedSpace.acceptsProposals || isLogSynced
        return bytes == 0 || isSpaceKnown && reportedSpace.fits(bytes)
    }

    /// Forgets a refused append that would fit now, or that no primary repeats.
    func reviewRefusedAppend() {
        guard let refused = refusedAppend else { return }
        let isAbandoned = node.role == .leader || now.since(refused.time) >= RefusedAppend.lifetime
        if isAbandoned || log.hasSpace(forBatchOf: refused.bytes) { refusedAppend = nil }
    }
}
