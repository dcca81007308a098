import Synchronization
import TandemFormat
package import TandemRaft

/// The entries that a log has lost, as far as this node can determine.
package struct LogLoss: Hashable, Sendable {
    /// The unreadable entries, in ascending order.
    package fileprivate(set) var entries: [ClosedRange<LogIndex>] = []
    /// The first index of the lost tail, or nil if the tail is intact.
    package fileprivate(set) var end: LogIndex?
    /// Whether the lost entries may include a directive.
    package fileprivate(set) var mayHaveDirective = false
    /// Whether the lost entries may include an entry of kind `record`.
    package fileprivate(set) var mayHaveRecord = false
    /// The ranges of `entries` that may include an entry of kind `record`.
    package fileprivate(set) var possibleRecords: [ClosedRange<LogIndex>] = []
    /// The total payload size of the lost records, or nil if it is unknown.
    package fileprivate(set) var recordBytes: Int?
    /// Whether the lost entries may include a membership that is newer than all readable ones.
    package fileprivate(set) var mayHaveMembership = false
    /// The other known members. They may have copies of the lost entries, and rely on this node's acknowledgements.
    package fileprivate(set) var others: [Membership.Member] = []

    package var isEmpty: Bool { entries.isEmpty && end == nil }

    /// - Parameter bytes: the size of the entry's payload; nil if it is unknown.
    fileprivate mutating func addRecord(in range: ClosedRange<LogIndex>, bytes: Int?) {
        mayHaveRecord = true
        if possibleRecords.last != range { possibleRecords.append(range) }
        recordBytes = recordBytes.flatMap { total in bytes.map { total + $0 } }
    }
}

/// Salvage: a single node has no peers to repair its log from, so an operator can discard the lost entries.
extension DataDirectory {
    /// Scans the whole log and returns all lost entries.
    package func findLoss() throws(StorageError) -> LogLoss {
        if let obstacle, obstacle.code == .foreign { throw obstacle }
        var scrub = ScrubCursor(log)
        while try !scrub.step(bytesMax: 1 << 20).isRoundComplete {}
        try log.readCorruptSegments()
        try repairBootstrapRecord()
        // Corrupt log metadata can be repaired without copies, so it is not a loss.
        try repair([])
        var loss = LogLoss()
        loss.end = lostFrom
        loss.entries = log.corruption.lostRanges.map { range in
            // Leave the bootstrap record out of a longer range, because `discard` restores it.
            guard let bootstrapRecord, range.lowerBound == bootstrapRecord.index, range.count > 1 else { return range }
            return bootstrapRecord.index.next...range.upperBound
        }
        loss.mayHaveMembership = loss.end != nil
        loss.recordBytes = loss.end == nil ? 0 : nil
        let knowsDirectives = identity.format >= .second
        let knowsRecords = identity.format >= .third
        loss.mayHaveDirective = knowsDirectives && loss.end != nil
        loss.mayHaveRecord = knowsRecords && loss.end != nil
        let newest = published.withLock { $0.memberships.newest }
        for range in loss.entries {
            for index in range {
                let header = try log.headerIfKnown(of: index)
                let kind = header?.kind
                if kind == nil || kind == .directive { loss.mayHaveDirective = knowsDirectives }
                if knowsRecords, kind == nil || kind == .record { loss.addRecord(in: range, bytes: header?.bytes) }
                let isAfterNewest = index > (newest?.index ?? .zero)
                if isAfterNewest, kind == nil || kind == .membership { loss.mayHaveMembership = true }
            }
        }
        // If a membership entry may be lost, list every known member, because the current membership is unknown.
        let members = loss.mayHaveMembership ? try everyKnownMember() : try lastMembers(newest?.coding)
        loss.others = members.filter { $0.incarnation != identity.incarnation }
        return loss
    }

    /// The directives in the log that are still readable, in order.
    ///
    /// - Parameter loss: the result of `findLoss`.
    package func readableDirectives(despite loss: LogLoss) throws(StorageError) -> [Entry] {
        let summary = log.summary
        var directives: [Entry] = []
        for number in summary.base.index.rawValue..<summary.last.index.rawValue {
            let index = LogIndex(number + 1)
            let isLost = loss.entries.contains { $0.lowerBound <= index && index <= $0.upperBound }
            guard !isLost, try log.headerIfKnown(of: index)?.kind == .directive else { continue }
            if let entry = try ignoring(\.isCorruption, log.entry(at: index)) { directives.append(entry) }
        }
        return directives
    }

    /// Replaces all unreadable entries with no-ops and accepts the loss of the tail. Other entries keep their indexes.
    /// Durable on return, and safe to retry after a crash. No other member may be running, now or later, because the
    /// chain values do not show that this log differs from theirs.
    ///
    /// - Parameters:
    ///   - loss: the result of `findLoss`.
    ///   - directives: the payloads of the directives to append if one may have been lost.
    ///   - membership: the payload of a membership entry to append, if any.
    ///   - skipIDs: called if the tail is lost, once the log is readable. The directory stays unusable until it has
    ///     returned, so that no crash lets the node assign the lost IDs again.
    package func discard(
        _ loss: LogLoss,
        directives: [[UInt8]],
        membership: [UInt8]? = nil,
        skipIDs: () throws -> Void = {}
    ) throws {
        try replaceLostEntries(loss, directives: directives, membership: membership)
        guard loss.end != nil else { return }
        try skipIDs()
        try guarded { state throws(StorageError) in
            // Otherwise the next startup would find the same loss.
            if let file = state.base, file.applied > .zero { try write(file.base, voidsThrough: nil, &state) }
            try state.vote.write(lostFrom: nil)
            published.withLock { $0.lostFrom = nil }
        }
    }

    private func replaceLostEntries(_ loss: LogLoss, directives: [[UInt8]], membership: [UInt8]?) throws(StorageError) {
        try guarded { state throws(StorageError) in
            // Make these appends durable before clearing the record that entries were lost.
            if log.summary.last == .zero {
                guard let bootstrapRecord else { throw .damaged("log", at: 0, "the entire log is missing") }
                try log.append([.append([bootstrapRecord])])
            }
            if loss.mayHaveDirective { try appendInNewTerm(directives, as: .directive, &state) }
            if let membership { try appendInNewTerm([membership], as: .membership, &state) }
            // Discard the checkpoint and the usage, which still include the lost messages.
            removeUsage()
            log.derived.wait()
            try disk.remove(CheckpointFile.path)
            try disk.settleNames(in: "")
        }
        for range in log.corruption.lostRanges {
            try repair(try log.placeholders(for: range, foundedBy: bootstrapRecord))
        }
        if let corruption = log.corruption.first(where: { $0.entries != nil }) { throw .damaged(corruption) }
    }

    private func appendInNewTerm(
        _ payloads: [[UInt8]],
        as kind: Entry.Kind,
        _ state: inout State
    ) throws(StorageError) {
        let summary = log.summary
        let term = max(hardState.term, summary.last.term).next
        try state.vote.write(HardState(term: term, vote: identity.node))
        published.withLock { $0.hardState = state.vote.hardState }
        var entries: [Entry] = []
        for payload in payloads {
            let id = EntryID(term: term, index: (entries.last?.index ?? summary.last.index).next)
            let chain = entries.last?.chain ?? summary.lastChain
            entries.append(Entry(id: id, kind: kind, payload: payload, after: chain))
        }
        try log.append([.append(entries)])
        published.withLock { $0.memberships.add(entries) }
    }

    /// The members according to the newest readable membership.
    private func lastMembers(_ logged: [UInt8]?) throws(StorageError) -> [Membership.Member] {
        guard let coding = logged ?? base?.membership ?? identity.bootstrap else { return [] }
        return try Self.members(of: coding)
    }
}

extension SegmentedLog {
    /// The kind and the payload size of an entry, or nil if its record header is unreadable.
    fileprivate func headerIfKnown(of index: LogIndex) throws(StorageError) -> (kind: Entry.Kind, bytes: Int)? {
        guard let record = positions.withLock({ $0.record(of: index) }),
            let header = try record.header(of: index).header, case .entry(let kind) = header.kind
        else { return nil }
        return (kind, header.payloadLength)
    }

    /// Builds no-ops that replace an unreadable range and chain correctly with the entries on both sides.
    ///
    /// - Parameter bootstrapRecord: the first entry of the log, if it is known.
    fileprivate func placeholders(
        for lost: ClosedRange<LogIndex>,
        foundedBy bootstrapRecord: Entry?
    ) throws(StorageError) -> [Entry] {
        var (id, chain) = try identity(at: lost.lowerBound.previous)
        let (_, end) = try identity(at: lost.upperBound)
        var entries: [Entry] = []
        if let bootstrapRecord, lost.lowerBound == bootstrapRecord.index, lost.count > 1 {
            entries = [bootstrapRecord]
            (id, chain) = (bootstrapRecord.id, bootstrapRecord.chain)
        }
        for index in lost.dropFirst(entries.count) {
            let knownTerm = try ignoring(\.isCorruption, identity(at: index).0.term)
            id = EntryID(term: knownTerm ?? id.term, index: index)
            let entry =
                index == lost.upperBound
                ? Entry(standingInFor: id, chain: end, after: chain)
                : Entry(id: id, kind: .noop, payload: [], after: chain)
            entries.append(entry)
            chain = entry.chain
        }
        return entries
    }
}
