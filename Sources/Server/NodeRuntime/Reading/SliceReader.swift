import TandemBroker
import TandemMessageIndex
import TandemMessageQueries

/// Reads the slices that one search has found, in their order.
struct SliceReader {
    private let reader: CarriedReader
    private let attributes: AttributeFinder?
    private let isDescending: Bool
    /// A search for a text reads many slices, so it reads those near each other together.
    private let readsAhead: Bool
    private var prefetch = PrefetchTrigger()
    /// The bytes of the next slices, which are all in the current block.
    private var nearby: ArraySlice<[UInt8]> = []

    init(_ reader: CarriedReader, for query: MessageQuery, attributes: AttributeFinder?) {
        self.reader = reader
        self.attributes = attributes
        isDescending = query.order == .descending
        readsAhead = query.contains != nil
    }

    /// The items of the first unread slice, in the query's order. Empty if its block lacks the query's attributes.
    mutating func items(ofFirst unread: ArraySlice<BlockSlice>, bytesLeft: inout Int) throws -> [Carry.Item] {
        guard let slice = unread.first else { return [] }
        // A small read costs as much as a log entry does in a scan.
        let readBytes = max(slice.bytes.count, ScanBudget.bytesPerEntry)
        if let attributes, !attributes.admits(slice) {
            bytesLeft -= attributes.maySkip ? AttributeFinder.skipBytes : readBytes
            nearby = []
            return []
        }
        bytesLeft -= readBytes
        if prefetch.isDue() { reader.willRead(unread.filter { attributes?.rulesOut(blockAt: $0.index) != true }[...]) }
        if readsAhead, nearby.isEmpty { nearby = reader.nearbyBytes(startOf: unread)[...] }
        var items = try reader.items(of: slice, bytes: nearby.popFirst())
        if isDescending { items.reverse() }
        return items
    }
}
