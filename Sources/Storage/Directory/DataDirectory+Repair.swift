package import Raft
import Synchronization

extension DataDirectory {
    /// Takes copies of lost entries from any other node, contiguous and with their payloads, and repairs what they
    /// suffice for. The chain values on both sides prove that they are the very same entries. Without copies, it
    /// repairs what needs none. Durable on return.
    ///
    /// Throws `.mismatch` if the copies are not the lost entries: try those of another node, or begin with an earlier
    /// entry.
    ///
    /// - Parameter withoutPayloads: keep the entries as a witness does.
    /// - Returns: what still can't be read.
    @discardableResult
    package func repair(_ copies: [Entry], withoutPayloads: Bool = false) throws(StorageError) -> [Corruption] {
        try guarded { _ throws(StorageError) in
            _ = try log.repair(copies, withoutPayloads: withoutPayloads)
            guard !copies.isEmpty else { return }
            // Copies that were not proved to be right yet say nothing about the members.
            let readable = try LoggedMemberships(log)
            published.withLock { $0.memberships.add(readable) }
        }
        return log.corruption
    }

    /// The first entry of the log, if this node was there at the founding of the cluster, and has it in its identity.
    var bootstrapRecord: Entry? { identity.bootstrap.map(Entry.init(bootstrapRecord:)) }

    /// Puts the first entry back, if it is lost and this node has it elsewhere.
    func repairBootstrapRecord() throws(StorageError) {
        guard let bootstrapRecord, log.corruption.lostRanges.first?.lowerBound == bootstrapRecord.index else { return }
        do throws(StorageError) {
            try repair([bootstrapRecord])
        } catch {
            guard error.code == .mismatch else { throw error }
        }
    }

    /// Entries from this one on may have been acknowledged by this node, and are lost; nil if there are none.
    package var lostFrom: LogIndex? { published.withLock { $0.lostFrom } }

    /// Why a node can't use this directory as it is; nil if it can.
    package var obstacle: StorageError? {
        if published.withLock({ $0.isOutdated }) { return .outdated }
        if let corruption = log.corruption.first(where: { $0.entries != nil }) { return .damaged(corruption) }
        return lostFrom.map { index in
            StorageError(
                .damaged(Corruption(file: "log", offset: 0)),
                "The end of the log is lost: entries from \(index) onward are missing, and this node may have "
                    + "acknowledged them. Move this directory aside, and start the node with an empty one and --join "
                    + "URL --rejoin. If this is the only node, you can recover the remaining entries: see tandem help "
                    + "salvage."
            )
        }
    }
}
