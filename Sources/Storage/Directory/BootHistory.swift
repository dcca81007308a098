/// The number of times a node has booted on its data directory, with a random id for each recent boot. Copies of a
/// directory count alike but draw different ids, so peers can tell them apart.
package struct BootHistory: Hashable, Sendable {
    /// The number of starts, including this one.
    package var count: UInt64
    /// The random numbers, newest first. Missing or zero for starts of a release without them.
    package var ids: [UInt64]

    /// How many numbers are kept.
    package static let idsMax = 48

    package init(count: UInt64, ids: [UInt64] = []) {
        self.count = count
        self.ids = ids
    }

    /// The latest start, as other nodes record it.
    package var latest: KnownBoot { KnownBoot(count: count, id: ids.first ?? 0) }

    /// Whether this history does not continue from a start that somebody has recorded. Then the node has run on another
    /// directory since, and this one is an older copy or a copy beside the original.
    package func lacks(_ start: KnownBoot) -> Bool {
        guard start.count <= count else { return true }
        guard start.id != 0, count - start.count < UInt64(ids.count) else { return false }
        let own = ids[Int(count - start.count)]
        return own != 0 && own != start.id
    }

    /// The history after one more start.
    package func next(id: UInt64) -> BootHistory {
        BootHistory(count: count + 1, ids: Array(([id] + ids).prefix(Self.idsMax)))
    }
}

/// One boot of a node, as recorded by a peer.
package struct KnownBoot: Hashable, Sendable {
    /// The number of starts, including this one.
    package var count: UInt64
    /// The random number of the start; zero if it is not known.
    package var id: UInt64

    package init(count: UInt64, id: UInt64 = 0) {
        self.count = count
        self.id = id
    }
}
