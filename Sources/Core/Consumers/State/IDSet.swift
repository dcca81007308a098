import TandemCollections

/// An ordered set of message ids that is cheap to copy.
package struct IDSet: Sendable {
    private var ids = SortedMap<UInt64, Void>()

    package init() {}

    package var count: Int { ids.count }
    package var isEmpty: Bool { ids.isEmpty }
    var first: UInt64? { ids.first?.key }

    package func contains(_ id: UInt64) -> Bool { ids[id] != nil }
    package mutating func insert(_ id: UInt64) { ids.set(id, ()) }
    mutating func remove(_ id: UInt64) { ids.remove(id) }

    /// The ids greater than `id`, in ascending order.
    package func ids(after id: UInt64 = 0) -> some Sequence<UInt64> { ids.elements(after: id).lazy.map { $0.key } }

    package func first(after id: UInt64) -> UInt64? { ids(after: id).first { _ in true } }

    mutating func remove(through last: UInt64) {
        while let first = ids.first?.key, first <= last { ids.remove(first) }
    }
}
