package import Raft
import Synchronization

/// What a log lost, as far as this node can tell.
package struct LogLoss: Hashable, Sendable {
    /// The entries that can't be read, lowest first.
    package fileprivate(set) var entries: [ClosedRange<LogIndex>] = []
    /// Entries from this one on are missing at the end; nil: none.
    package fileprivate(set) var end: LogIndex?
    /// Whether there may have been a directive among them.
    package fileprivate(set) var mayHaveDirective = false
    /// Whether there may have been a record among them.
    package fileprivate(set) var mayHaveRecord = false
    /// Other members of the cluster, as far as the log still tells: they may have copies, and count on what this node
    /// acknowledged.
    package fileprivate(set) var others: [Membership.Member] = []

    package var isEmpty: Bool { entries.isEmpty && end == nil }
}

/// A node that is alone has nobody to ask for copies. An operator can give up what it lost, so that it serves the rest.
extension DataDirectory {
    /// Reads the whole log, and finds everything that is lost.
    package func findLoss() throws(StorageError) -> LogLoss {
        if let obstacle, obstacle.code == .foreign { throw obstacle }
        var scrub = ScrubCursor(log)
        while try !scrub.step(bytesMax: 1 << 20).isRoundComplete {}
        try log.readCorruptSegments()
        try repairBootstrapRecord()
        // Damage to the log's own bookkeeping loses nothing.
        try repair([])
        var loss = LogLoss()
        loss.end = lostFrom
        loss.entries = log.corruption.lostRanges.map { range in
            // What follows the founding may be lost as well. Then it is put back together with that.
            guard let bootstrapRecord, range.lowerBound == bootstrapRecord.index, range.count > 1 else { return range }
            return bootstrapRecord.index.next...range.upperBound
        }
        var mayHaveMembership = loss.end != nil
        let knowsDirectives = identity.format >= .second
        loss.mayHaveDirective = knowsDirectives && loss.end != nil
        loss.mayHaveRecord = identity.format >= .third && loss.end != nil
        let newest = published.withLock { $0.memberships.newest }
        for index in loss.entries.joined() {
            let kind = try log.kindIfKnown(of: index)
            if kind == nil || kind == .directive { loss.mayHaveDirective = knowsDirectives }
            if kind == nil || kind == .record { loss.mayHaveRecord = identity.format >= .third }
            if kind == nil || kind == .membership, index > newest?.index ?? .zero { mayHaveMembership = true }
        }
        // What removed a member may be lost as well.
        let members = mayHaveMembership ? try everyKnownMember() : try lastMembers(newest?.coding)
        loss.others = members.filter { $0.incarnation != identity.incarnation }
        return loss
    }

    /// Puts no-ops in the place of all entries that can't be read, and lets the log end where it does. Everything else
    /// stays, under the same indexes. Durable on return. After a crash, the call may be repeated. No other member may
    /// live, now or later: this log passes for the same as theirs.
    ///
    /// - Parameters:
    ///   - loss: from `findLoss`.
    ///   - directive: the payload of a directive for the end of the log, if one may be lost.
    package func discard(_ loss: LogLoss, directive: [UInt8]) throws(StorageError) {
        try guarded { state throws(StorageError) in
            // What this changes must be there before the loss can't be seen any more.
            if log.summary.last == .zero {
                guard let bootstrapRecord else { throw .damaged("log", at: 0, "the entire log is missing") }
                try log.append([.append([bootstrapRecord])])
            }
            if loss.mayHaveDirective {
                let summary = log.summary
                let term = max(hardState.term, summary.last.term).next
                try state.vote.write(HardState(term: term, vote: identity.node))
                published.withLock { $0.hardState = state.vote.hardState }
                let id = EntryID(term: term, index: summary.last.index.next)
                let entry = Entry(id: id, kind: .directive, payload: directive, after: summary.lastChain)
                try log.append([.append([entry])])
            }
            // The saved state counts the messages that were lost.
            log.derived.wait()
            try disk.remove(CheckpointFile.path)
            try disk.settleNames(in: "")
            if loss.end != nil {
                try state.vote.write(lostFrom: nil)
                published.withLock { $0.lostFrom = nil }
            }
        }
        for range in log.corruption.lostRanges { try repair(try log.standIns(for: range, foundedBy: bootstrapRecord)) }
        if let corruption = log.corruption.first(where: { $0.entries != nil }) { throw .damaged(corruption) }
    }

    /// The members after the newest membership that can be read.
    private func lastMembers(_ logged: [UInt8]?) throws(StorageError) -> [Membership.Member] {
        guard let coding = logged ?? base?.membership ?? identity.bootstrap else { return [] }
        return try Self.members(of: coding)
    }
}

extension SegmentedLog {
    /// The kind of an entry whose record has a readable header; nil for others.
    fileprivate func kindIfKnown(of index: LogIndex) throws(StorageError) -> Entry.Kind? {
        guard let record = positions.withLock({ $0.record(of: index) }),
            let header = try header(of: index, in: record.0, offset: record.offset), case .entry(let kind) = header.kind
        else { return nil }
        return kind
    }

    /// No-ops that fit between the entries before and behind a range that can't be read.
    ///
    /// - Parameter founding: the first entry of the log, if it is known.
    fileprivate func standIns(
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
            id = EntryID(term: try termIfKnown(of: index) ?? id.term, index: index)
            let entry =
                index == lost.upperBound
                ? Entry(standingInFor: id, chain: end, after: chain)
                : Entry(id: id, kind: .noop, payload: [], after: chain)
            entries.append(entry)
            chain = entry.chain
        }
        return entries
    }

    private func termIfKnown(of index: LogIndex) throws(StorageError) -> Term? {
        do throws(StorageError) {
            return try identity(at: index).0.term
        } catch {
            guard error.isCorruption else { throw error }
            return nil
        }
    }
}
