package import Raft

/// Another member that can be asked for copies of entries.
package protocol CopySource {
    var id: NodeID { get }

    /// Copies of the first of these entries: as many as the other member sends at a time, but at least one.
    func copies(of range: ClosedRange<LogIndex>) -> Result<[Entry], CopyUnavailable>
}

/// The reason why a peer provided no copy of an entry.
package struct CopyUnavailable: Error, Hashable, Sendable {
    package var reason: String
    /// The state that the other member's log continues from, if it covers these entries.
    package var base: StoredSnapshot?

    package init(reason: String, base: StoredSnapshot? = nil) {
        self.reason = reason
        self.base = base
    }
}

/// Repairs entries that can't be read, with copies from other members.
package struct LogRepair {
    private let directory: DataDirectory
    private let sources: [any CopySource]
    private let withoutPayloads: Bool
    private let mustStop: () -> Bool

    /// How far before the damage copies are asked for at most. If the copies of the lost entries don't fit, the lost
    /// ones may have replaced earlier entries, which are needed too.
    private static let reachMax: UInt64 = 1 << 16

    /// - Parameters:
    ///   - sources: the members that may have copies.
    ///   - withoutPayloads: keep the entries as a witness does.
    ///   - mustStop: called between two questions.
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

    /// Repairs as much as there are copies of.
    ///
    /// - Returns: why the rest can't be repaired; empty if everything can be read again.
    package func run() throws(StorageError) -> [String] {
        // Damage to this node's own bookkeeping, and to what stands there as well, needs no copies.
        try directory.repair([], withoutPayloads: withoutPayloads)
        try directory.repairBootstrapRecord()
        var lost = directory.log.corruption.lostRanges
        while !lost.isEmpty, !mustStop() {
            var reasons: [String] = []
            // A segment is rewritten once there are copies of everything it lost.
            for range in lost { reasons += try fetch(range) }
            let left = directory.log.corruption.lostRanges
            if left != lost {
                lost = left
                continue
            }
            // A read finds one damaged entry. If the next one is damaged too, no copy would seem to fit, so all of them
            // must be known.
            try directory.log.readCorruptSegments()
            lost = directory.log.corruption.lostRanges
            if lost == left { return reasons.isEmpty ? ["no other known member stores messages"] : reasons }
        }
        return []
    }

    /// - Returns: why no member has the entries; empty if one has.
    private func fetch(_ lost: ClosedRange<LogIndex>) throws(StorageError) -> [String] {
        var reasons: [String] = []
        for source in sources where !mustStop() {
            guard let reason = try fetch(lost, from: source) else { return [] }
            reasons.append(reason)
        }
        return reasons
    }

    /// - Returns: why this member has no copies; nil if it has those of the lost entries.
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

    /// Lets the log begin where another member's begins, because nobody has the lost entries any more. Only if it is
    /// the same log: the entries here must continue from that beginning.
    private func proceed(
        from base: StoredSnapshot,
        without lost: ClosedRange<LogIndex>,
        _ source: any CopySource
    ) throws(StorageError) -> Bool {
        let (log, index) = (directory.log, base.entry.index)
        guard lost.lowerBound <= index, index <= log.summary.last.index else { return false }
        // Copies must reach from that beginning to an entry that can be read, also across damage other than `lost`.
        let lostAtBeginning = log.corruption.lostRanges.first { $0.contains(index.next) }
        let last = max(lost.upperBound, lostAtBeginning?.upperBound ?? index)
        var copies: [Entry] = []
        while let next = Optional(copies.last?.index.next ?? index.next), next <= last {
            guard case .success(let more) = source.copies(of: next...last), !more.isEmpty else { return false }
            copies += more
        }
        do throws(StorageError) {
            guard try log.goesOn(from: base.entry, base.chain, with: copies) else { return false }
        } catch {
            // The entries after that beginning are lost too. Another member's log may begin elsewhere.
            if error.isCorruption { return false }
            throw error
        }
        try directory.begin(after: base)
        // The damaged bytes may still be in the first segment, where the next start would doubt the entry behind them.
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
    /// Copies of entries in this range for another node that lost them: whatever this node can read, committed or not,
    /// as many as fit into `bytesMax`, but at least one batch. Empty if the log does not have the first entry, or can't
    /// read it either.
    package func copies(of range: ClosedRange<LogIndex>, bytesMax: Int) throws(StorageError) -> [Entry] {
        let summary = summary
        guard range.lowerBound > summary.base.index, range.lowerBound <= summary.last.index else { return [] }
        let last = min(range.upperBound, summary.last.index)
        do throws(StorageError) {
            return try entries(from: range.lowerBound, through: last, bytesMax: bytesMax)
        } catch {
            switch error.code {
            case .damaged, .outOfRange: return []
            default: throw error
            }
        }
    }
}

extension [Corruption] {
    /// The ranges of entries that can't be read. A range may go on in the next segment.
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
