import TandemCollections

/// An ordered set of message ids that is cheap to copy.
package struct IDSet: Sendable {
    private var ids = SortedMap<UInt64, Void>()
    private var chunkMax = SortedMap<UInt64, Void>.defaultChunkMax

    package init() {}

    /// An empty set for millions of ids that is often copied. The first change after a copy duplicates one chunk and
    /// the list of all chunks, so larger chunks make that cheaper. They make `remove(_:)` slower.
    static func withLargeChunks() -> IDSet {
        var set = IDSet()
        set.chunkMax = 8192
        return set
    }

    package var count: Int { ids.count }
    package var isEmpty: Bool { ids.isEmpty }
    var first: UInt64? { ids.first?.key }

    package func contains(_ id: UInt64) -> Bool { ids[id] != nil }
    package mutating func insert(_ id: UInt64) { ids.set(id, (), chunkMax: chunkMax) }
    mutating func remove(_ id: UInt64) { ids.remove(id) }

    /// The ids greater than `id`, in ascending order.
    package func ids(after id: UInt64 = 0) -> some Sequence<UInt64> { ids.elements(after: id).lazy.map { $0.key } }

    package func first(after id: UInt64) -> UInt64? { ids(after: id).first { _ in true } }

    mutating func remove(through last: UInt64) { ids.remove(through: last) }

    mutating func removeAll(in range: ClosedRange<UInt64>, where isRemoved: (UInt64) -> Bool) {
        ids.removeAll(in: range, where: isRemoved)
    }
}
