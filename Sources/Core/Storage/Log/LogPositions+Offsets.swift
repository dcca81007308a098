import Raft

extension LogPositions {
    /// Locates consecutive entries from `index` in one segment: as many as fit in `bytesMax`, but at least one. The
    /// caller has checked that `index...through` is in the log and readable.
    func span(from index: LogIndex, through: LogIndex, bytesMax: Int) -> Span {
        // Access the segment in place, because a copy retains each of its parts.
        let segment = place(of: index)
        let start = segments[segment].first.distance(to: index)
        let available = min(segments[segment].offsets.count - start, index.distance(to: through) + 1)
        let origin = Int(segments[segment].offsets[start])
        var low = 1
        var high = available
        while low < high {
            let middle = (low + high + 1) / 2
            // Subtract instead of adding, which could overflow.
            if end(of: start + middle - 1, in: segment) - origin <= bytesMax { low = middle } else { high = middle - 1 }
        }
        return Span(
            file: segments[segment].file,
            first: index,
            offsets: segments[segment].offsets.withUnsafeBufferPointer { Array($0.extracting(start..<start + low)) },
            end: end(of: start + low - 1, in: segment)
        )
    }

    /// Locates the entry before `index` and, if the same segment has it, that at `index`. Nil unless both are readable.
    func spanWithPredecessor(of index: LogIndex) -> Span? {
        guard index.previous > summary.base.index, index <= summary.last.index,
            unreadable.first(in: index.previous...index) == nil
        else { return nil }
        return span(from: index.previous, through: index, bytesMax: .max)
    }

    /// The total record size of the entries in `range` that the log contains. An estimate if some are unreadable.
    func bytes(of range: ClosedRange<LogIndex>) -> Int {
        let lowest = max(range.lowerBound, summary.base.index.next)
        var sum = 0
        for segment in segments.indices {
            let start = segments[segment].first
            let count = segments[segment].offsets.count
            guard count > 0, start <= range.upperBound else { continue }
            let last = start.distance(to: min(range.upperBound, start.advanced(by: count - 1)))
            var first = start < lowest ? start.distance(to: lowest) : 0
            while first <= last, segments[segment].offsets[first] == Self.nowhere { first += 1 }
            if first <= last { sum += end(of: last, in: segment) - Int(segments[segment].offsets[first]) }
        }
        return sum
    }

    /// The location of the entry at `index`, which must be in the log. Nil if its record is unreadable.
    func record(of index: LogIndex) -> (SegmentFile, offset: Int)? {
        let segment = segments[place(of: index)]
        let offset = segment.offsets[segment.first.distance(to: index)]
        return offset == Self.nowhere ? nil : (segment.file, Int(offset))
    }

    /// The ID and chain value of an unreadable entry, taken from the next segment's initial state. Nil unless a segment
    /// starts immediately after that entry.
    func identityBehindGap(at index: LogIndex) -> (EntryID, ChainValue)? {
        guard let next = segments.first(where: { $0.first == index.next && !$0.offsets.isEmpty }),
            next.start.id.index == index
        else { return nil }
        return (next.start.id, next.start.chain)
    }

    /// The oldest segment, if it can be deleted: it holds nothing that the log needs, and is not the last segment.
    var emptied: SegmentFile? {
        guard segments.count > 1 else { return nil }
        let oldest = segments[0]
        return oldest.offsets.isEmpty || oldest.next <= summary.base.index.next ? oldest.file : nil
    }

    /// The last index at or before `index` that ends a sealed segment, or nil if the log has no such entry. Trimming to
    /// that index frees whole segments.
    func endOfWholeSegments(through index: LogIndex) -> LogIndex? {
        let whole = segments.dropLast().prefix { $0.next <= index.next }
        guard let end = whole.last?.next.previous, end > summary.base.index else { return nil }
        return end
    }

    /// Drops the `emptied` segment after its file was deleted.
    mutating func removeEmptied() {
        segments.removeFirst()
    }

    /// The position in `segments` of the segment that contains the entry at `index`.
    func place(of index: LogIndex) -> Int {
        var low = 0
        var high = segments.count
        while high - low > 1 {
            let middle = (low + high) / 2
            if segments[middle].first <= index { low = middle } else { high = middle }
        }
        while segments[low].offsets.isEmpty { low -= 1 }
        precondition(
            index >= segments[low].first && index < segments[low].next,
            "no segment holds entry \(index) of \(summary)"
        )
        return low
    }

    /// - Parameter segment: a position in `segments`.
    private func end(of place: Int, in segment: Int) -> Int {
        for next in place + 1..<segments[segment].offsets.count where segments[segment].offsets[next] != Self.nowhere {
            return Int(segments[segment].offsets[next])
        }
        return segments[segment].end
    }

    // MARK: Corruption

    /// The entries of this segment that belong to the log; nil if there are none.
    func range(of segment: Segment) -> ClosedRange<LogIndex>? {
        let first = max(segment.first, summary.base.index.next)
        return first < segment.next ? first...segment.next.previous : nil
    }

    /// All known corruption, in segment order.
    var corruption: [Corruption] {
        segments.flatMap { segment -> [Corruption] in
            let ranges = range(of: segment).map { held in
                unreadable.ranges.filter { $0.overlaps(held) }.map { $0.clamped(to: held) }
            }
            guard let ranges, !ranges.isEmpty else {
                return segment.corruptAt.map { [Corruption(file: segment.file.path, offset: $0)] } ?? []
            }
            return ranges.map { Corruption(file: segment.file.path, offset: place(of: $0, in: segment), entries: $0) }
        }
    }

    /// The location to report for the corrupt entry at `index`, which must be in the log.
    func corruption(at index: LogIndex) -> Corruption {
        let segment = segments[place(of: index)]
        return Corruption(
            file: segment.file.path,
            offset: place(of: index...index, in: segment),
            entries: index...index
        )
    }

    /// Records corruption in a segment, and the entries that it makes unreadable.
    mutating func note(corruptionAt offset: Int, ofSegment sequence: UInt64, entries: ClosedRange<LogIndex>?) {
        guard let position = segments.firstIndex(where: { $0.file.header.sequence == sequence }) else { return }
        segments[position].corruptAt = min(segments[position].corruptAt ?? offset, offset)
        if let entries { unreadable.insert(entries) }
    }

    /// Updates the segment at `place` after it was rewritten with these entries.
    mutating func replace(_ place: Int, with file: SegmentFile, _ rewrite: SegmentRewrite, _ entries: [Entry]) {
        segments[place].file = file
        segments[place].offsets = rewrite.offsets
        segments[place].first = entries.first?.index ?? segments[place].first
        segments[place].end = rewrite.content.count
        segments[place].corruptAt = nil
        fill(entries[...])
    }

    private func place(of range: ClosedRange<LogIndex>, in segment: Segment) -> Int {
        let offset = segment.offsets[segment.first.distance(to: range.lowerBound)]
        return offset == Self.nowhere ? segment.corruptAt ?? segment.end : Int(offset)
    }
}
