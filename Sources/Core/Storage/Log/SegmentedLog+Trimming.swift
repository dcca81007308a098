import Synchronization
package import TandemRaft

/// Removes the entries that a snapshot covers, and deletes the segments that they leave empty.
extension SegmentedLog {
    /// The last index at or before `index` where a trim would delete at least one whole segment, or nil if there is
    /// none.
    package func possibleBeginning(through index: LogIndex) -> LogIndex? {
        positions.withLock { $0.endOfWholeSegments(through: index) }
    }

    /// The first index where a trim would delete a whole segment, or nil if there is none.
    package var endOfOldestSegment: LogIndex? { positions.withLock { $0.endOfOldestSegment } }

    /// The number of the last batch.
    var lastBatch: UInt64 { writer.withLock { $0.tip.batch } }

    /// Removes the entries through `id`, which must be in the log or immediately precede it, and deletes the segments
    /// left empty. The caller has already persisted the snapshot that covers them.
    func trim(to id: EntryID, _ chain: ChainValue) throws(StorageError) {
        // Closing a deleted file frees its blocks, which is slow. Keep the files open until appends can continue.
        let files = positions.withLock { $0.segments.map(\.file) }
        defer { withExtendedLifetime(files) {} }
        try writer.withLock { _ throws(StorageError) in
            positions.withLock { $0.trim(to: id, chain) }
            try removeEmptied()
        }
    }

    /// Empties the log and restarts it after `id`. The caller has already marked all batches through `batch` as invalid
    /// on disk. If the disk is full, the reset record is written with the next append.
    func replaceAll(with id: EntryID, _ chain: ChainValue, voiding batch: UInt64) throws(StorageError) {
        writer.withLock { writer in
            positions.withLock { $0.reset(to: id, chain) }
            writer.owed = [.number(batch + 1), .reset(id, chain)]
        }
        try ignoring(\.isShortage, recordReset())
        try writer.withLock { _ throws(StorageError) in try removeEmptied() }
    }

    /// Writes the reset record of `replaceAll`, if it is still pending.
    func recordReset() throws(StorageError) {
        let isOwed = writer.withLock { !$0.owed.isEmpty }
        if isOwed { try append([]) }
    }

    /// Deletes segments one at a time, oldest first, so that a crash leaves no gaps.
    func removeEmptied() throws(StorageError) {
        while let segment = positions.withLock({ $0.emptied }) {
            try disk.finish { () throws(StorageError) in try disk.remove(segment.path) }
            derived.remove(SegmentSummary.path(of: segment.header.sequence))
            try disk.settleNames(in: "log")
            positions.withLock { $0.removeEmptied() }
        }
    }
}
