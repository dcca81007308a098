import TandemRaft

extension LogRecovery {
    /// Whether all segments must be scanned, because the log is corrupt, was replaced by a snapshot, or does not match
    /// the checkpoint.
    ///
    /// - Parameter checkpoint: the checkpoint that allowed segments to be skipped.
    func mustReadAll(for checkpoint: Checkpoint) -> Bool {
        if hasLostEnd || isReplaced || !positions.corruption.isEmpty { return true }
        let index = checkpoint.entry.index
        guard let (id, chain) = Self.identity(at: index, in: positions) else { return true }
        return (id, chain) != (checkpoint.entry, checkpoint.chain)
    }

    /// Makes the recovered log durable and zeroes torn writes.
    ///
    /// - Parameter lose: persists the first index that may have been lost.
    mutating func finish(
        _ latencies: SyncLatencies,
        _ derived: DerivedFiles,
        lose: (LogIndex) throws(StorageError) -> Void
    ) throws(StorageError) -> SegmentedLog {
        if hasLostEnd {
            try lose(firstLost)
            for path in leftovers where unreadablePaths.contains(path) { try setAside(path) }
            if let missingEnd { try makeEnd(missingEnd) }
        }
        let reserve = ReserveFile(disk: disk, bytes: settings.reserveBytes)
        try reserve.spendIfFull { () throws(StorageError) in try rewriteEnd(latencies) }
        for path in leftovers { try disk.remove(path) }
        try removeStraySummaries()
        try disk.settleNames(in: "log")
        let log = makeLog(latencies, derived)
        try begin(log)
        for summary in missingSummaries { log.keep(summary) }
        return log
    }

    /// The log as it was read. Only `finish` makes it safe to write.
    func makeLog(_ latencies: SyncLatencies, _ derived: DerivedFiles) -> SegmentedLog {
        let preparer = SegmentPreparer(
            disk: disk,
            settings: settings,
            current: writer.segment?.header.sequence ?? 0,
            ready: prepared
        )
        return SegmentedLog(
            disk: disk,
            settings: settings,
            incarnation: incarnation,
            latencies: latencies,
            preparer: preparer,
            derived: derived,
            positions: positions,
            writer: writer
        )
    }

    /// Overwrites what the last process may have left unsynced or torn.
    private func rewriteEnd(_ latencies: SyncLatencies) throws(StorageError) {
        if let withoutHeader {
            try withoutHeader.file.write(withoutHeader.header.encoded(), at: 0)
            try latencies.sync(withoutHeader.file)
        }
        for (segment, offset, bytes) in lastBatch {
            try segment.file.write(bytes, at: offset)
            try latencies.sync(segment.file)
        }
        for (segment, torn) in torns {
            try segment.file.write([UInt8](repeating: 0, count: torn.count), at: torn.lowerBound)
            try latencies.sync(segment.file)
        }
    }

    /// Removes summaries whose segments are gone or not sealed.
    private func removeStraySummaries() throws(StorageError) {
        let sealed = Set(positions.segments.dropLast().map(\.file.header.sequence))
        for name in try disk.list("log") {
            guard let sequence = SegmentSummary.sequence(ofFileNamed: name), !sealed.contains(sequence) else {
                continue
            }
            try disk.remove("log/" + name)
        }
    }

    /// Applies the snapshot: resets the log if the snapshot replaced it, and otherwise trims it.
    private func begin(_ log: SegmentedLog) throws(StorageError) {
        guard let base = base?.base else { return }
        if isReplaced { return try log.replaceAll(with: base.entry, base.chain, voiding: voidsThrough ?? 0) }
        if log.corruption.isEmpty, try log.identity(at: base.entry.index) != (base.entry, base.chain) {
            throw .damaged(
                SnapshotFile.path,
                at: 0,
                "the snapshot through entry \(base.entry) does not match the log"
            )
        }
        try log.trim(to: base.entry, base.chain)
    }

    /// Continues the log in a new segment, and keeps an unusable file of the same name.
    private mutating func makeEnd(_ sequence: UInt64) throws(StorageError) {
        try setAside(SegmentHeader.path(of: sequence))
        proceed(in: try createSegment(sequence))
    }

    /// Adds the suffix `.damaged` to the file's name, if the file exists.
    private func setAside(_ path: String) throws(StorageError) {
        guard try disk.size(path) != nil else { return }
        var newPath = path + ".damaged"
        while try disk.size(newPath) != nil { newPath += ".damaged" }
        try disk.rename(path, to: newPath)
        try disk.settleNames(in: "log")
    }
}
