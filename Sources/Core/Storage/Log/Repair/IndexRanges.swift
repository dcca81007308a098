import TandemRaft

/// A set of log indexes, read and updated as closed ranges.
struct IndexRanges: Hashable, Sendable {
    private var indexes = RangeSet<LogIndex>()

    var ranges: [ClosedRange<LogIndex>] { indexes.ranges.map(ClosedRange.init) }

    func contains(_ index: LogIndex) -> Bool { indexes.contains(index) }

    /// The lowest contiguous run of indexes within `range`.
    func first(in range: ClosedRange<LogIndex>) -> ClosedRange<LogIndex>? {
        indexes.isEmpty ? nil : ranges.first { $0.overlaps(range) }?.clamped(to: range)
    }

    mutating func insert(_ range: ClosedRange<LogIndex>) { indexes.insert(contentsOf: Range(range)) }
    mutating func remove(_ range: ClosedRange<LogIndex>) { indexes.remove(contentsOf: Range(range)) }
    mutating func truncate(after index: LogIndex) { indexes.remove(contentsOf: index.next..<LogIndex(.max)) }
    mutating func trim(through index: LogIndex) { remove(.zero...index) }
}
