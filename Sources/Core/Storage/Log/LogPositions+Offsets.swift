import TandemCoding
import TandemRaft

extension LogPositions {
    /// Locates consecutive entries from `index` in one segment: as many runs as fit in `bytesMax`, but at least one.
    /// The caller has checked that `index...through` is in the log and readable.
    func span(from index: LogIndex, through: LogIndex, bytesMax: Int) -> RecordSpan {
        // Access the segment in place, because a copy retains each of its parts.
        let segment = place(of: index)
        let first = segments[segment].first
        let last = min(segments[segment].records.count - 1, first.distance(to: through))
        let firstRun = segments[segment].records.run(of: first.distance(to: index))
        let origin = Int(segments[segment].records.offsets[firstRun])
        let furtherRuns = partitionPoint(segments[segment].records.run(of: last) - firstRun) {
            // Subtract instead of adding, which could overflow.
            end(ofRun: firstRun + $0 + 1, in: segment) - origin > bytesMax
        }
        let runs = firstRun..<firstRun + furtherRuns + 1
        let next = min(last + 1, segments[segment].records.positions(of: runs.upperBound - 1).upperBound)
        var span = RecordSpan(
            file: segments[segment].file,
            first: index,
            count: next - first.distance(to: index),
            offsets: segments[segment].records.offsets.withUnsafeBufferPointer { Array($0.extracting(runs)) },
            end: end(ofRun: runs.upperBound - 1, in: segment)
        )
        if !segments[segment].records.starts.isEmpty {
            span.runStarts = segments[segment].records.starts[runs].map { first.advanced(by: Int($0)) }
        }
        return span
    }

    /// Locates the entry at `index` and the one before it. Nil unless both are readable, and in one segment.
    func pair(endingAt index: LogIndex) -> RecordPair? {
        guard index.previous > summary.base.index, index <= summary.last.index,
            unreadable.first(in: index.previous...index) == nil
        else { return nil }
        let segment = place(of: index)
        let first = segments[segment].first
        guard first < index else { return nil }
        func locate(_ run: Int) -> RecordPair.Run {
            let position = segments[segment].records.positions(of: run).lowerBound
            return (first.advanced(by: position), Int(segments[segment].records.offsets[run]))
        }
        let number = segments[segment].records.run(of: first.distance(to: index))
        let run = locate(number)
        return RecordPair(
            file: segments[segment].file,
            index: index,
            previousRun: run.first == index ? locate(number - 1) : run,
            run: run,
            end: end(ofRun: number, in: segment)
        )
    }

    /// The total record size of the entries in `range` that the log contains. An estimate if some are unreadable, or if
    /// the range begins or ends within a run.
    func bytes(of range: ClosedRange<LogIndex>) -> Int {
        let first = max(range.lowerBound, summary.base.index.next)
        let last = min(range.upperBound, summary.last.index)
        guard first <= last else { return 0 }
        func bytes(before index: LogIndex, in segment: Int) -> Int {
            segments[segment].bytesBefore + segments[segment].bytes(before: segments[segment].first.distance(to: index))
        }
        return bytes(before: last.next, in: place(of: last)) - bytes(before: first, in: place(of: first))
    }

    /// The entries that share one known offset with the entry at `index`.
    func run(containing index: LogIndex) -> ClosedRange<LogIndex> {
        guard index > summary.base.index, index <= summary.last.index else { return index...index }
        let segment = segments[place(of: index)]
        let positions = segment.records.positions(of: segment.records.run(of: segment.first.distance(to: index)))
        return segment.first.advanced(by: positions.lowerBound)...segment.first.advanced(by: positions.upperBound - 1)
    }

    /// The location of the entry at `index`, which must be in the log. Nil if its record is unreadable.
    func record(of index: LogIndex) -> RecordLocation? {
        let segment = place(of: index)
        let position = segments[segment].first.distance(to: index)
        let run = segments[segment].records.run(of: position)
        let offset = segments[segment].records.offsets[run]
        guard offset != RecordOffsets.nowhere else { return nil }
        let startsRun = segments[segment].records.positions(of: run).lowerBound == position
        return RecordLocation(
            file: segments[segment].file,
            runOffset: Int(offset),
            search: startsRun ? nil : span(from: index, through: index, bytesMax: 0)
        )
    }

    /// The ID and chain value of an unreadable entry, taken from the next segment's initial state. Nil unless a segment
    /// starts immediately after that entry.
    func identityBehindGap(at index: LogIndex) -> (EntryID, ChainValue)? {
        guard let next = segments.first(where: { $0.first == index.next && !$0.records.isEmpty }),
            next.start.id.index == index
        else { return nil }
        return (next.start.id, next.start.chain)
    }

    /// Recovery can't tell which corrupt segment holds an unreadable entry, so even one that seems empty may.
    private func mayHoldUnreadableEntries(_ segment: Segment) -> Bool {
        segment.corruptAt != nil && !unreadable.ranges.isEmpty
    }

    /// The oldest segment, if it can be deleted: it holds nothing that the log needs, and is not the last segment.
    var emptied: SegmentFile? {
        guard segments.count > 1 else { return nil }
        let oldest = segments[0]
        guard !mayHoldUnreadableEntries(oldest) else { return nil }
        return oldest.records.isEmpty || oldest.next <= summary.base.index.next ? oldest.file : nil
    }

    /// The last index at or before `index` that ends a sealed segment, or nil if the log has no such entry. Trimming to
    /// that index frees whole segments.
    func endOfWholeSegments(through index: LogIndex) -> LogIndex? {
        let whole = segments.prefix(partitionPoint(max(0, segments.count - 1)) { segments[$0].next > index.next })
        guard let end = whole.last?.next.previous, end > summary.base.index else { return nil }
        return end
    }

    /// The lowest result of `endOfWholeSegments`.
    var endOfOldestSegment: LogIndex? {
        segments.dropLast().lazy.map(\.next.previous).first { $0 > summary.base.index }
    }

    /// Drops the `emptied` segment after its file was deleted.
    mutating func removeEmptied() {
        segments.removeFirst()
        measureSegments()
    }

    /// The position in `segments` of the segment that contains the entry at `index`.
    func place(of index: LogIndex) -> Int {
        var place = partitionPoint(segments.count) { index < segments[$0].first } - 1
        while segments[place].records.isEmpty { place -= 1 }
        precondition(index < segments[place].next, "no segment holds entry \(index) of \(summary)")
        return place
    }

    /// - Parameter segment: a position in `segments`.
    private func end(ofRun run: Int, in segment: Int) -> Int {
        segments[segment].records.offset(from: run + 1) ?? segments[segment].end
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
        segments[place].records = RecordOffsets(rewrite.offsets)
        segments[place].first = entries.first?.index ?? segments[place].first
        segments[place].end = rewrite.content.count
        segments[place].corruptAt = nil
        measureSegments()
        fill(entries[...])
    }

    /// The offset to report for corrupt entries.
    private func place(of range: ClosedRange<LogIndex>, in segment: Segment) -> Int {
        let position = segment.first.distance(to: range.lowerBound)
        let run = segment.records.run(of: position)
        let offset = segment.records.offsets[run]
        guard offset != RecordOffsets.nowhere else { return segment.corruptAt ?? segment.end }
        // Within a run, only the offset of the segment's first corruption is known.
        let startsRun = segment.records.positions(of: run).lowerBound == position
        return startsRun ? Int(offset) : max(Int(offset), segment.corruptAt ?? 0)
    }
}
