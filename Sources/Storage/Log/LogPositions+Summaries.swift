import Raft

extension LogPositions {
    /// What the last segment did to the log, which has just continued in another one; nil if a summary can't express
    /// it, or if not all of it is known any more.
    ///
    /// - Parameter tip: the state of the log at the end of the segment.
    func summarizeLast(tip: LogTip) -> SegmentSummary? {
        guard let segment = segments.last, segment.isPlain, segment.corruptAt == nil, !suspectsNext else { return nil }
        let before = segment.cut?.id.index ?? segment.start.id.index
        guard before >= summary.base.index, (tip.id, tip.chain) == (summary.last, summary.lastChain) else { return nil }
        let held = before < tip.id.index ? before.next...tip.id.index : nil
        guard held?.count ?? 0 == segment.offsets.count, held.map({ unreadable.first(in: $0) == nil }) ?? true else {
            return nil
        }
        return SegmentSummary(
            header: segment.file.header,
            start: segment.start,
            tip: tip,
            end: segment.end,
            cut: segment.cut,
            offsets: segment.offsets,
            termRuns: held.map { summary.termRuns(of: $0) } ?? [],
            membershipIndexes: held.map { held in summary.membershipIndexes.filter { held.contains($0) } } ?? []
        )
    }

    /// Adds everything that the last segment holds, according to its summary. The segment was just added.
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
        guard !segment.offsets.isEmpty else { return }
        let first = segment.before.next
        if suspectsNext { unreadable.insert(first...first) }
        suspectsNext = false
        // If this is the first segment, missing entries between the base and its first one still take their places.
        if segments[current].offsets.isEmpty {
            segments[current].first = first
            segments[current].offsets = segment.offsets
        } else {
            segments[current].offsets += segment.offsets
        }
        summary.append(segment)
    }

    /// Notes that the log was truncated within this segment.
    mutating func recordCut(to id: EntryID, _ chain: ChainValue) {
        let current = segments.count - 1
        guard segments[current].offsets.isEmpty, id.index <= segments[current].start.id.index else { return }
        segments[current].cut = SegmentSummary.Cut(id: id, chain: chain)
    }
}
