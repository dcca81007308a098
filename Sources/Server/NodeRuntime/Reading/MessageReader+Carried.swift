import TandemBroker
import TandemMessageIndex
import TandemMessageQueries
import TandemRaft

// Reads the messages that compaction has moved into blocks.
extension MessageReader {
    /// Visits the carried messages that match the query's filter and lane, in its order, until `visit` returns false.
    ///
    /// - Parameters:
    ///   - skipsPlain: whether the messages of the plain lane may be left out.
    ///   - attributes: rules out the blocks that lack the query's attributes.
    ///   - screen: whether a payload may match, which saves decoding the others.
    ///   - didCheck: called with an id once all matching messages up to it were visited.
    /// - Returns: the last id that was checked, if the budget ran out.
    func visitCarried(
        _ ids: ClosedRange<UInt64>,
        _ query: MessageQuery,
        in snapshot: Snapshot,
        skipsPlain: Bool = false,
        bytesMax: Int = ScanBudget.bytesMax,
        namesMax: Int = IndexPlan.namesMax,
        attributes: AttributeFinder? = nil,
        visit: (Carry.Item) throws -> Bool,
        screen: ([UInt8]) throws -> Bool = { _ in true },
        didCheck: (UInt64) -> Void = { _ in }
    ) throws -> UInt64? {
        let directory = snapshot.contents.directory
        guard !directory.positions(overlapping: ids).isEmpty else { return nil }
        let isAscending = query.order == .ascending
        func end(of ids: ClosedRange<UInt64>) -> UInt64 { isAscending ? ids.upperBound : ids.lowerBound }
        func part(after id: UInt64) -> ClosedRange<UInt64> {
            isAscending ? id + 1...ids.upperBound : ids.lowerBound...id - 1
        }
        let reader = CarriedReader(snapshot.contents, in: log, indexer: indexer)
        let cut = snapshot.contents.cutThrough
        var conditions = lists(of: query, after: cut, through: reader.indexed, namesMax: namesMax)
        if skipsPlain { conditions.append([IndexedBlock.List.anyLane.name()]) }
        var rest = ids
        // A lookup of many names is slow, so a step of a search for a text makes only one.
        let isSingleLookup = query.contains != nil && conditions.contains { $0.count > IndexPlan.namesMax }
        var limit = isSingleLookup ? Self.slicesMax : min(query.limit, Self.slicesMax) + 1
        var bytesLeft = bytesMax
        while true {
            let search = reader.search(
                rest,
                conditions: conditions,
                onlyPlain: query.lane?.isPlain == true,
                newestFirst: !isAscending,
                limit: limit
            )
            var slices = SliceReader(reader, for: query, attributes: attributes)
            for (position, slice) in search.found.enumerated() {
                for item in try slices.items(ofFirst: search.found[position...], bytesLeft: &bytesLeft) {
                    guard try screen(item.payload), let envelope = try item.envelope else { continue }
                    guard query.filter.matches(envelope, id: item.id) else { continue }
                    guard query.lane == nil || query.lane == envelope.lane else { continue }
                    guard try visit(item) else { return nil }
                }
                didCheck(end(of: slice.ids))
                if bytesLeft <= 0, end(of: slice.ids) != end(of: ids) { return end(of: slice.ids) }
            }
            var checked = end(of: search.ids)
            guard checked != end(of: ids) else { return nil }
            // The search ended early without filling its limit, so its own budget ran out.
            guard search.found.count == limit else { return checked }
            rest = part(after: checked)
            limit = min(2 * limit, Self.slicesMax)
            let skipped = attributes?.skipBlocks(in: rest, of: directory, ascending: isAscending, bytesLeft: &bytesLeft)
            if let skipped {
                guard skipped != end(of: ids) else { return nil }
                didCheck(skipped)
                (checked, rest) = (skipped, part(after: skipped))
                if conditions.isEmpty { limit = Self.slicesAfterSkip }
            }
            if isSingleLookup || bytesLeft <= 0 { return checked }
        }
    }

    /// The most slices that one search returns.
    static let slicesMax: Int = 1024
    /// Enough for a block with a rare attribute. A search without names is cheap to repeat.
    private static let slicesAfterSkip: Int = 64

    /// The index's lists of carried messages for the query's lane and names.
    private func lists(of query: MessageQuery, after: UInt64, through: UInt64, namesMax: Int) -> [[ExactText]] {
        typealias List = IndexedBlock.List
        let filter = query.indexedFilter
        var recipients = filter.recipientNames.isEmpty ? nil : filter.recipientNames.map { List.recipient.name($0) }
        if let prefix = filter.recipientPrefix {
            let start = query.relatedTo == nil ? List.recipient.name(prefix) : prefix
            recipients = names(withPrefix: start, after: after, through: through, limit: namesMax)
        }
        var participants: [[ExactText]] = filter.participants.map { [List.recipient.name($0), List.sender.name($0)] }
        if filter.isUnion {
            recipients?.append(contentsOf: participants.joined())
            participants = []
        }
        let conditions: [[ExactText]?] = [
            query.lane.flatMap { $0.isPlain ? nil : [List.lane.name($0.indexName)] },
            recipients,
            query.predecessors.isEmpty ? nil : SuccessorList.names(of: query.predecessors),
            filter.sender.map { [List.sender.name($0)] },
        ]
        return conditions.compactMap { $0 } + participants
    }
}
