import TandemCoding
import TandemRaft

/// An in-memory index from log entries to their locations on disk. Except in the newest segments, it uses
/// eight bytes for each run of small entries. See `RecordOffsets`.
struct LogPositions: Sendable {
    /// One segment's part of the log. Its entries are contiguous, because truncation only removes a suffix.
    struct Segment: Sendable {
        var file: SegmentFile
        /// The state of the log where the segment begins.
        var start: LogTip
        /// The index of the first entry, or of the next entry if the segment is empty.
        var first: LogIndex
        var records = RecordOffsets()
        /// The sum of `heldBytes` over all earlier segments, including deleted ones.
        var bytesBefore = 0
        /// The end of the last committed batch.
        var end: Int
        /// The offset of the first known corruption.
        var corruptAt: Int?
        /// If this segment truncated entries of earlier segments, the last entry that it kept.
        var cut: SegmentSummary.Cut?
        /// Whether the segment contains only appends and truncations.
        var isPlain = true

        var bytesLeft: Int { file.header.capacity - end }

        /// The index after the last entry.
        var next: LogIndex { first.advanced(by: records.count) }

        /// The size of the entries, with the marks between them.
        var heldBytes: Int { bytes(before: records.count) }

        /// The part of `heldBytes` that precedes the entry at this position in the segment.
        func bytes(before position: Int) -> Int {
            records.estimatedOffset(from: position, end: end) - (records.offset(from: 0) ?? end)
        }
    }

    /// The number of newest segments that keep the offset of every entry, because most reads are of recent entries.
    private static let exactSegments = 3

    var summary = LogSummary.empty
    var segments: [Segment] = []
    /// The sum and the maximum of the segments' capacities.
    private(set) var storedBytes = 0
    private(set) var largestSegmentBytes = 0
    /// Entries whose contents can't be read. They are never served.
    var unreadable = IndexRanges()
    /// Whether the next entry cannot be verified, because the preceding chain value is unknown.
    var suspectsNext = false
    /// Incremented by each truncation and reset. Data read under an earlier generation may be stale.
    private(set) var generation: UInt64 = 0
    /// The snapshot's last entry. Records up to it are ignored.
    private var floor: (id: EntryID, chain: ChainValue)

    /// - Parameter floor: the ID and chain value of the snapshot's last entry, if there is a snapshot.
    init(floor: (EntryID, ChainValue) = (.zero, .empty)) {
        self.floor = (floor.0, floor.1)
    }

    /// Sets the entry that precedes the log. The log must still be empty.
    mutating func begin(after base: EntryID, _ chain: ChainValue) {
        precondition(summary.last == .zero, "the log already holds entries up to \(summary.last)")
        summary = LogSummary(emptyAfter: base, chain)
    }

    /// Appends a segment, which becomes the current one.
    mutating func add(_ file: SegmentFile, start: LogTip) {
        let aged = segments.count - Self.exactSegments
        if aged >= 0, segments[aged].isPlain, segments[aged].corruptAt == nil {
            segments[aged].records = segments[aged].records.thinned(end: segments[aged].end)
        }
        segments.append(
            Segment(file: file, start: start, first: summary.last.index.next, end: SegmentHeader.byteCount)
        )
        sumHeldBytes(from: segments.count - 1)
        storedBytes += file.header.capacity
        largestSegmentBytes = max(largestSegmentBytes, file.header.capacity)
        if (start.id, start.chain) == (summary.last, summary.lastChain) { suspectsNext = false }
    }

    /// Updates the totals after a segment was deleted or replaced.
    mutating func measureSegments() {
        storedBytes = segments.reduce(0) { $0 + $1.file.header.capacity }
        largestSegmentBytes = segments.reduce(0) { max($0, $1.file.header.capacity) }
        sumHeldBytes(from: 0)
    }

    private mutating func sumHeldBytes(from position: Int) {
        for next in segments.indices.dropFirst(max(position, 1)) {
            segments[next].bytesBefore = segments[next - 1].bytesBefore + segments[next - 1].heldBytes
        }
    }

    /// Applies a batch that was written to the last segment and ends at offset `end`.
    mutating func apply(_ changes: [LogChange], end: Int) {
        for change in changes {
            switch change {
            case .appended(let id, let kind, let chain, let offset):
                summary.append(id, kind, chain)
                place(offset, of: id.index)
                if suspectsNext { unreadable.insert(id.index...id.index) }
                suspectsNext = false
            case .truncated(let id, let chain):
                truncate(to: id, chain)
                recordCut(to: id, chain)
            case .reset(let id, let chain): reset(to: id, chain)
            case .skipped(let id, let chain):
                skip(to: id, chain)
                segments[segments.count - 1].isPlain = false
            case .spoiled(let index):
                unreadable.insert(index...index)
                segments[segments.count - 1].isPlain = false
            }
        }
        segments[segments.count - 1].end = end
    }

    /// Removes all entries and restarts the log after `id`.
    mutating func reset(to id: EntryID, _ chain: ChainValue) {
        generation += 1
        suspectsNext = false
        for position in segments.indices {
            segments[position].first = id.index.next
            segments[position].records = RecordOffsets()
            segments[position].isPlain = false
        }
        sumHeldBytes(from: 0)
        unreadable = IndexRanges()
        summary = LogSummary(emptyAfter: id, chain)
    }

    /// Removes the entries through `id`, which must be in the log or immediately precede it.
    mutating func trim(to id: EntryID, _ chain: ChainValue) {
        summary.trim(to: id, chain)
        unreadable.trim(through: id.index)
    }

    /// Moves the end of the log to `id`, skipping unreadable records, which may also have replaced earlier entries.
    mutating func skip(to id: EntryID, _ chain: ChainValue) {
        if id.index < floor.id.index { return reset(to: id, chain) }
        if id.index == floor.id.index { return reset(to: floor.id, floor.chain) }
        if summary.last.index < floor.id.index { reset(to: floor.id, floor.chain) }
        if id.index > summary.last.index {
            let missing = summary.last.index.next...id.index
            for index in missing { place(RecordOffsets.nowhere, of: index) }
            unreadable.insert(missing)
            summary.skip(to: id, chain)
        } else {
            truncate(to: id, chain)
            unreadable.insert(id.index...id.index)
        }
        suspectsNext = true
    }

    /// Marks repaired entries as readable. They must be contiguous and within the log.
    mutating func fill(_ entries: ArraySlice<Entry>) {
        summary.fill(entries)
        guard let first = entries.first?.index, let last = entries.last?.index else { return }
        unreadable.remove(first...last)
    }

    private mutating func place(_ offset: UInt32, of index: LogIndex) {
        let current = segments.count - 1
        if segments[current].records.isEmpty { segments[current].first = index }
        segments[current].records.append(offset)
    }

    mutating func truncate(to id: EntryID, _ chain: ChainValue) {
        generation += 1
        let emptied = partitionPoint(segments.count) { segments[$0].first > id.index }
        for position in emptied..<segments.count {
            segments[position].first = id.index.next
            segments[position].records = RecordOffsets()
        }
        if emptied > 0 {
            let kept = segments[emptied - 1].first.distance(to: id.index) + 1
            segments[emptied - 1].records.truncate(keeping: kept)
        }
        sumHeldBytes(from: emptied)
        unreadable.truncate(after: id.index)
        summary.truncate(to: id, chain)
        suspectsNext = id.index > summary.base.index && record(of: id.index) == nil
    }
}
