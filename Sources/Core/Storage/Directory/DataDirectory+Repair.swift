import Synchronization
package import TandemRaft

extension DataDirectory {
    /// Repairs as many lost entries as these copies allow. The copies must be contiguous and include payloads, and may
    /// come from any node: the chain values on both sides verify them. With no copies, repairs only log metadata.
    /// Durable on return.
    ///
    /// Throws `.mismatch` if the copies do not match the lost entries. Retry with another node's copies, or from an
    /// earlier index.
    ///
    /// - Parameter withoutPayloads: whether to omit payloads, as a witness does.
    /// - Returns: the remaining corruption.
    @discardableResult
    package func repair(_ copies: [Entry], withoutPayloads: Bool = false) throws(StorageError) -> [Corruption] {
        try guarded { _ throws(StorageError) in
            _ = try log.repair(copies, withoutPayloads: withoutPayloads)
            guard !copies.isEmpty else { return }
            // Reload from the log, because unverified copies must not affect the membership.
            let readable = try LoggedMemberships(log)
            published.withLock { $0.memberships.add(readable) }
        }
        return log.corruption
    }

    /// The first entry of the log, rebuilt from the identity file. Nil unless this node is an initial member.
    var bootstrapRecord: Entry? { identity.bootstrap.map(Entry.init(bootstrapRecord:)) }

    /// Restores the first entry from the identity file, if it is lost and this node is an initial member.
    func repairBootstrapRecord() throws(StorageError) {
        guard let bootstrapRecord, log.corruption.lostRanges.first?.lowerBound == bootstrapRecord.index else { return }
        try ignoring({ $0.code == .mismatch }, repair([bootstrapRecord]))
    }

    /// The first index of the lost tail, which this node may have acknowledged. Nil if the tail is intact.
    package var lostFrom: LogIndex? { published.withLock { $0.lostFrom } }

    /// Records a lost tail if the log ends before an entry that this node has applied. Durable on return.
    package func checkLogReaches(applied: LogIndex) throws(StorageError) {
        let last = log.summary.last.index
        guard applied > last, identity.cluster != nil else { return }
        try guarded { state throws(StorageError) in
            try state.vote.write(lostFrom: last.next)
            let lostFrom = state.vote.record.lostFrom
            published.withLock { $0.lostFrom = lostFrom }
        }
    }

    /// The error that prevents a node from using this directory, or nil if it is usable.
    package var obstacle: StorageError? {
        if published.withLock({ $0.isOutdated }) { return .outdated }
        if let corruption = log.corruption.first(where: { $0.entries != nil }) { return .damaged(corruption) }
        return lostFrom.map { index in
            StorageError(
                .damaged(Corruption(file: "log", offset: 0)),
                "The end of the log is lost: entries from \(index) onward are missing, and this node may have "
                    + "acknowledged them. If this is the only node, you can recover the remaining entries: see tandem "
                    + "help salvage."
            )
        }
    }
}
