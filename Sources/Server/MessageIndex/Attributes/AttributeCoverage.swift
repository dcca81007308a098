import TandemCoding

/// Says which attribute table covers an entry. None does if release 0.18 has indexed the entry, if a snapshot has
/// skipped it, or if the index has not reached it.
enum AttributeCoverage {
    /// A position in the list of tables.
    case table(Int)
    /// The entry and its neighbors that no table covers.
    case gap(ClosedRange<UInt64>)

    /// - Parameters:
    ///   - bounds: contains the entry and all tables.
    ///   - tables: in the order of the log.
    init<Table>(
        of index: UInt64,
        within bounds: ClosedRange<UInt64>,
        by tables: [Table],
        entries: (Table) -> ClosedRange<UInt64>
    ) {
        let position = partitionPoint(tables.count) { entries(tables[$0]).upperBound >= index }
        let last = position < tables.count ? entries(tables[position]).lowerBound - 1 : bounds.upperBound
        let first = position > 0 ? entries(tables[position - 1]).upperBound + 1 : bounds.lowerBound
        self = index <= last ? .gap(first...last) : .table(position)
    }
}
