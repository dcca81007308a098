import Synchronization
import TandemRaft

/// Repairs unreadable entries from copies. Copies are accepted only if their chain values link them to the entries on
/// both sides, which proves that they are the original entries.
///
/// A corrupt segment is rewritten to a temporary file, which is then renamed over the original.
extension SegmentedLog {
    /// All known corruption in the log.
    package var corruption: [Corruption] { positions.withLock { $0.corruption } }

    /// The log's part of `DataDirectory.repair`, which states the contract. Also repairs segments in which only
    /// metadata is corrupt. If a segment needs further copies, those received so far stay in memory for later calls.
    func repair(_ copies: [Entry], withoutPayloads: Bool) throws(StorageError) -> [Corruption] {
        for (entry, next) in zip(copies, copies.dropFirst()) {
            guard next.index == entry.index.next, next.follows(entry.chain) else {
                throw Self.mismatch(next.index...next.index)
            }
        }
        for copy in copies where copy.payloadElsewhere { throw Self.mismatch(copy.index...copy.index) }
        try writer.withLock { writer throws(StorageError) in
            try take(copies, &writer.repairs)
            try clearSuspects(writer.repairs)
            let ready = try verified(&writer.repairs)
            try rewriteCorrupt(ready, &writer, withoutPayloads: withoutPayloads)
        }
        return corruption
    }

    /// Buffers the copies of entries that are unreadable or differ from the local ones.
    private func take(_ copies: [Entry], _ repairs: inout RepairBuffer) throws(StorageError) {
        let (unreadable, summary) = positions.withLock { ($0.unreadable, $0.summary) }
        for copy in copies where copy.index > summary.base.index && copy.index <= summary.last.index {
            if unreadable.contains(copy.index) {
                repairs.add(copy)
            } else if try identity(at: copy.index).1 != copy.chain {
                repairs.add(copy)
            }
        }
    }

    /// Marks suspect entries as readable if a copy of the preceding entry now verifies them.
    private func clearSuspects(_ repairs: RepairBuffer) throws(StorageError) {
        for range in positions.withLock({ $0.unreadable.ranges }) {
            var before: ChainValue?
            for index in range {
                if let copy = repairs[index] {
                    before = copy.chain
                } else {
                    guard let chain = before, let entry = try entry(at: index, after: chain) else { break }
                    positions.withLock { $0.unreadable.remove(index...index) }
                    before = entry.chain
                }
            }
        }
    }

    /// Reads an entry from disk. Returns nil if it fails verification against `chain`, its predecessor's chain value.
    private func entry(at index: LogIndex, after chain: ChainValue) throws(StorageError) -> Entry? {
        let span = positions.withLock { positions in
            positions.record(of: index).map { _ in positions.span(from: index, through: index, bytesMax: 1) }
        }
        guard let span else { return nil }
        return try decode(span, after: chain, noting: false)?.first
    }

    /// The unreadable ranges for which verified copies are available.
    private func verified(_ repairs: inout RepairBuffer) throws(StorageError) -> IndexRanges {
        var ready = IndexRanges()
        for range in positions.withLock({ $0.unreadable.ranges }) {
            guard let covered = repairs.covered(range) else { continue }
            guard try fits(repairs.copies(of: covered)) else {
                repairs.forget(covered)
                throw Self.mismatch(covered)
            }
            ready.insert(covered)
        }
        return ready
    }

    /// Whether the copies chain correctly with the local entries on both sides.
    private func fits(_ copies: [Entry]) throws(StorageError) -> Bool {
        guard let first = copies.first else { return false }
        let (id, chain) = try identity(at: first.index.previous)
        return try chainContinues(from: id, chain, with: copies)
    }

    /// Whether the chain leads from the entry `id`, through `copies`, to this log's next entry or its end.
    func chainContinues(from id: EntryID, _ chain: ChainValue, with copies: [Entry]) throws(StorageError) -> Bool {
        var (id, chain) = (id, chain)
        for copy in copies {
            guard copy.index == id.index.next, copy.follows(chain) else { return false }
            (id, chain) = (copy.id, copy.chain)
        }
        let summary = self.summary
        if id.index == summary.last.index { return (id, chain) == (summary.last, summary.lastChain) }
        return try entry(at: id.index.next, after: chain) != nil
    }

    private static func mismatch(_ range: ClosedRange<LogIndex>) -> StorageError {
        StorageError(
            .mismatch,
            "The repair entries \(range.lowerBound)...\(range.upperBound) do not match the lost entries."
        )
    }

    // MARK: Rewriting segments

    /// Rewrites each corrupt segment whose unreadable entries are all in `ready`.
    private func rewriteCorrupt(
        _ ready: IndexRanges,
        _ writer: inout LogTail,
        withoutPayloads: Bool
    ) throws(StorageError) {
        let places = positions.withLock { positions in
            positions.segments.indices.filter { Self.canRewrite($0, with: ready, in: positions) }
        }
        for place in places {
            let includesNext = places.contains(place + 1)
            try rewrite(place, ready, &writer, movesEnd: includesNext, withoutPayloads: withoutPayloads)
        }
    }

    private static func canRewrite(_ place: Int, with ready: IndexRanges, in positions: LogPositions) -> Bool {
        let segment = positions.segments[place]
        guard let held = positions.range(of: segment), ready.first(in: held) != nil else {
            // The corrupt bytes may hold entries that recovery attributed to another segment. After a temporary read
            // error, they can be the only copy.
            return segment.corruptAt != nil && positions.unreadable.ranges.allSatisfy { ready.first(in: $0) == $0 }
        }
        let unreadable = positions.unreadable.ranges.filter { $0.overlaps(held) }.map { $0.clamped(to: held) }
        return unreadable.allSatisfy { ready.first(in: $0) == $0 }
    }

    private func rewrite(
        _ place: Int,
        _ ready: IndexRanges,
        _ writer: inout LogTail,
        movesEnd: Bool,
        withoutPayloads: Bool
    ) throws(StorageError) {
        let (segment, next, held, summary) = positions.withLock { positions in
            let segment = positions.segments[place]
            let next = positions.segments.indices.contains(place + 1) ? positions.segments[place + 1] : nil
            return (segment, next, positions.range(of: segment), positions.summary)
        }
        let before = try held.map { held throws(StorageError) in
            try known(held.lowerBound.previous, writer.repairs, ready)
        }
        guard let entries = try contents(held, before?.1, writer.repairs, ready) else { return }
        var end = next?.start ?? writer.tip
        if movesEnd {
            end.id = entries.last?.id ?? before?.0 ?? segment.start.id
            end.chain = entries.last?.chain ?? before?.1 ?? segment.start.chain
        }
        let rewrite = SegmentRewrite(
            SegmentRewrite.Parts(
                header: segment.file.header,
                start: segment.start,
                before: before ?? (segment.start.id, segment.start.chain),
                entries: withoutPayloads ? entries.map(\.withoutPayload) : entries,
                end: end,
                base: summary.base,
                isLast: next == nil
            )
        )
        try removeSummary(of: segment.file)
        let file = try SegmentFile.replace(rewrite.header, with: rewrite.content, on: disk)
        positions.withLock { positions in
            positions.replace(place, with: file, rewrite, entries)
            if movesEnd { positions.segments[place + 1].start = end }
        }
        if let held { writer.repairs.forget(held) }
        guard next == nil else { return }
        writer.proceed(in: file, behind: rewrite)
    }

    /// Removes the summary of a segment that is about to be rewritten. Durable on return.
    private func removeSummary(of segment: SegmentFile) throws(StorageError) {
        derived.wait()
        let path = SegmentSummary.path(of: segment.header.sequence)
        guard try disk.size(path) != nil else { return }
        try disk.remove(path)
        try disk.settleNames(in: "log")
    }

    /// The ID and chain value of an entry, taken from its verified copy if there is one.
    private func known(
        _ index: LogIndex,
        _ repairs: RepairBuffer,
        _ ready: IndexRanges
    ) throws(StorageError) -> (EntryID, ChainValue) {
        if ready.contains(index), let copy = repairs[index] { return (copy.id, copy.chain) }
        return try identity(at: index)
    }

    /// Assembles a segment's entries from disk and from copies. Returns nil if it finds more corruption.
    private func contents(
        _ range: ClosedRange<LogIndex>?,
        _ chain: ChainValue?,
        _ repairs: RepairBuffer,
        _ ready: IndexRanges
    ) throws(StorageError) -> [Entry]? {
        guard let range, var chain else { return [] }
        var entries: [Entry] = []
        var next = range.lowerBound
        while next <= range.upperBound {
            if let copied = ready.first(in: next...range.upperBound), copied.lowerBound == next {
                entries += repairs.copies(of: copied)
            } else {
                let through = ready.first(in: next...range.upperBound)?.lowerBound.previous ?? range.upperBound
                let span = positions.withLock { $0.span(from: next, through: through, bytesMax: 1 << 20) }
                guard let read = try decode(span, after: chain) else { return nil }
                entries += read
            }
            guard let last = entries.last else { return nil }
            next = last.index.next
            chain = last.chain
        }
        return entries
    }
}
