package import TandemRaft

/// Another member that can be asked for copies of entries.
package protocol CopySource {
    var id: NodeID { get }

    /// Returns copies of a prefix of `range`: as many entries as the member sends at once, but at least one.
    func copies(of range: ClosedRange<LogIndex>) -> Result<[Entry], CopyUnavailable>
}

/// The reason why a peer provided no copy of an entry.
package struct CopyUnavailable: Error, Hashable, Sendable {
    package var reason: String
    /// The peer's snapshot, if it covers the requested entries.
    package var base: StoredSnapshot?

    package init(reason: String, base: StoredSnapshot? = nil) {
        self.reason = reason
        self.base = base
    }
}

/// Repairs unreadable entries with copies from other members.
package struct LogRepair {
    private let directory: DataDirectory
    private let sources: [any CopySource]
    private let withoutPayloads: Bool
    private let mustStop: () -> Bool

    /// The maximum number of entries preceding a corrupt range that a repair requests. Copies may not match because the
    /// lost records replaced earlier entries. The repair must then fetch those entries too.
    private static let reachMax: UInt64 = 1 << 16

    /// - Parameters:
    ///   - sources: the members that may have copies.
    ///   - withoutPayloads: whether to omit payloads, as a witness does.
    ///   - mustStop: polled between requests. Returning true cancels the repair.
    package init(
        directory: DataDirectory,
        sources: [any CopySource],
        withoutPayloads: Bool,
        mustStop: @escaping () -> Bool
    ) {
        self.directory = directory
        self.sources = sources
        self.withoutPayloads = withoutPayloads
        self.mustStop = mustStop
    }

    /// Repairs all entries for which copies are available.
    ///
    /// - Returns: the reasons why entries remain unreadable. Empty if the repair completed or was cancelled.
    package func run() throws(StorageError) -> [String] {
        // Log metadata and the bootstrap record can be repaired without copies.
        try directory.repair([], withoutPayloads: withoutPayloads)
        try directory.repairBootstrapRecord()
        var lost = directory.log.corruption.lostRanges
        while !lost.isEmpty, !mustStop() {
            var reasons: [String] = []
            // A segment is rewritten once copies of all its lost entries are available.
            for range in lost { reasons += try fetch(range) }
            let left = directory.log.corruption.lostRanges
            if left != lost {
                lost = left
                continue
            }
            // Find all corrupt entries, because a read detects only the first. A copy cannot be verified while the
            // entry after it is also corrupt.
            try directory.log.readCorruptSegments()
            lost = directory.log.corruption.lostRanges
            if lost == left { return reasons.isEmpty ? ["no other known member stores messages"] : reasons }
        }
        return []
    }

    /// - Returns: each member's reason for not providing the entries. Empty if one member provided them.
    private func fetch(_ lost: ClosedRange<LogIndex>) throws(StorageError) -> [String] {
        var reasons: [String] = []
        for source in sources where !mustStop() {
            guard let reason = try fetch(lost, from: source) else { return [] }
            reasons.append(reason)
        }
        return reasons
    }

    /// - Returns: the reason why this member did not provide the entries, or nil if it did.
    private func fetch(_ lost: ClosedRange<LogIndex>, from source: any CopySource) throws(StorageError) -> String? {
        let beginning = directory.log.summary.base.index.next
        var reach: UInt64 = 0
        while true {
            let headroom = beginning.distance(to: lost.lowerBound)
            let first = LogIndex(lost.lowerBound.rawValue - min(UInt64(max(headroom, 0)), reach))
            do throws(StorageError) {
                return try give(first...lost.upperBound, from: source)
            } catch {
                guard error.code == .mismatch else { throw error }
            }
            guard first > beginning, reach < Self.reachMax else {
                return "the entries from \(source.id) do not match the lost entries"
            }
            reach = max(64, reach * 4)
        }
    }

    /// Adopts a peer's snapshot in place of lost entries that the peer has already trimmed. Succeeds only if the local
    /// log continues from that snapshot, which proves that both have the same history.
    private func proceed(
        from base: StoredSnapshot,
        without lost: ClosedRange<LogIndex>,
        _ source: any CopySource
    ) throws(StorageError) -> Bool {
        let log = directory.log
        let index = base.entry.index
        guard lost.lowerBound <= index, index <= log.summary.last.index else { return false }
        // The copies must link the snapshot to a readable entry, so include adjacent corruption outside `lost`.
        let lostAtBeginning = log.corruption.lostRanges.first { $0.contains(index.next) }
        let last = max(lost.upperBound, lostAtBeginning?.upperBound ?? index)
        var copies: [Entry] = []
        while let next = Optional(copies.last?.index.next ?? index.next), next <= last {
            guard case .success(let more) = source.copies(of: next...last), !more.isEmpty else { return false }
            copies += more
        }
        // If the entries after this snapshot are lost too, another member's snapshot may still be usable.
        let continues = try ignoring(\.isCorruption, log.chainContinues(from: base.entry, base.chain, with: copies))
        guard continues == true else { return false }
        try directory.begin(after: base)
        // Rewrite the first segment if it still has corrupt bytes, or the next startup cannot verify the next entry.
        try directory.repair([], withoutPayloads: withoutPayloads)
        return true
    }

    private func give(_ wanted: ClosedRange<LogIndex>, from source: any CopySource) throws(StorageError) -> String? {
        var next = wanted.lowerBound
        while next <= wanted.upperBound {
            switch source.copies(of: next...wanted.upperBound) {
            case .failure(let refusal):
                if let base = refusal.base, try proceed(from: base, without: wanted, source) { return nil }
                return refusal.reason
            case .success(let copies):
                try directory.repair(copies, withoutPayloads: withoutPayloads)
                guard let last = copies.last else { return "\(source.id) sent no entries" }
                next = last.index.next
            }
        }
        return nil
    }
}

extension SegmentedLog {
    /// Reads entries, committed or not, for a peer that is repairing its log. Returns as many as fit in `bytesMax`, but
    /// at least one batch. The result is empty if the first entry is not in the log or is unreadable here too.
    package func copies(of range: ClosedRange<LogIndex>, bytesMax: Int) throws(StorageError) -> [Entry] {
        let summary = summary
        guard range.lowerBound > summary.base.index, range.lowerBound <= summary.last.index else { return [] }
        let last = min(range.upperBound, summary.last.index)
        let isUnreadable: (StorageError) -> Bool = { $0.isCorruption || $0.code == .outOfRange }
        return try ignoring(isUnreadable, entries(from: range.lowerBound, through: last, bytesMax: bytesMax)) ?? []
    }
}

extension [Corruption] {
    /// The unreadable index ranges. Adjacent ranges in different segments are merged.
    package var lostRanges: [ClosedRange<LogIndex>] {
        var ranges: [ClosedRange<LogIndex>] = []
        for range in compactMap(\.entries) {
            if let last = ranges.last, last.upperBound.next == range.lowerBound {
                ranges[ranges.count - 1] = last.lowerBound...range.upperBound
            } else {
                ranges.append(range)
            }
        }
        return ranges
    }
}
