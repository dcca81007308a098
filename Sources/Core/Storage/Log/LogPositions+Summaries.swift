import TandemRaft

extension LogPositions {
    /// Summarizes the last segment, which was just sealed. Returns nil if a summary cannot represent it, or if some of
    /// its entries are trimmed or unreadable.
    ///
    /// - Parameter tip: the state of the log at the end of the segment.
    func summarizeLast(tip: LogTip) -> SegmentSummary? {
        guard let segment = segments.last, segment.isPlain, segment.corruptAt == nil, !suspectsNext else { return nil }
        let before = segment.cut?.id.index ?? segment.start.id.index
        guard before >= summary.base.index, (tip.id, tip.chain) == (summary.last, summary.lastChain) else { return nil }
        let held = before < tip.id.index ? before.next...tip.id.index : nil
        guard (held?.count ?? 0) == segment.records.count, held.map({ unreadable.first(in: $0) == nil }) ?? true else {
            return nil
        }
        return SegmentSummary(
            header: segment.file.header,
            start: segment.start,
            tip: tip,
            end: segment.end,
            cut: segment.cut,
            records: segment.records.thinned(end: segment.end),
            termRuns: held.map { summary.termRuns(of: $0) } ?? [],
            membershipIndexes: held.map { held in summary.membershipIndexes.filter { held.contains($0) } } ?? []
        )
    }

    /// Loads the entry positions of the newly added segment from its summary.
    mutating func take(_ segment: SegmentSummary) {
        let current = segments.count - 1
        precondition(
            segment.start.id.index == summary.last.index,
            "a segment that begins at \(segment.start.id) does not follow \(summary.last)"
        )
        if let cut = segment.cut {
            truncate(to: cut.id, cut.chain)
            segments[current].cut = cut
        }
        segments[current].end = segment.end
        guard !segment.records.isEmpty else { return }
        let first = segment.before.next
        if suspectsNext { unreadable.insert(first...first) }
        suspectsNext = false
        // The first segment may already hold placeholders for missing entries between the snapshot and its start.
        let placeholders = segments[current].records.count
        if placeholders == 0 { segments[current].first = first }
        segments[current].records = segment.records
        segments[current].records.prependUnreadable(placeholders)
        summary.append(segment)
    }

    /// Records a truncation for the current segment's summary, if it reaches into earlier segments.
    mutating func recordCut(to id: EntryID, _ chain: ChainValue) {
        let current = segments.count - 1
        guard segments[current].records.isEmpty, id.index <= segments[current].start.id.index else { return }
        segments[current].cut = SegmentSummary.Cut(id: id, chain: chain)
    }
}
