import Synchronization

/// Limits the readers of all shards together, so that open files and page caches don't grow with the index.
///
/// The page caches have a fixed total, which is divided by a capacity. That starts small, so that a small index has
/// large caches, and doubles whenever more readers are needed.
final class OpenReaders: Sendable {
    private struct State {
        /// Every open reader. A few may have been closed since.
        var slots: [IndexReaders.Slot] = []
        var capacity = OpenReaders.countMin
    }

    /// This many descriptors are always set aside for readers.
    static let countMin: Int = 32
    /// Enough for two threads that read 128 shards. More readers would leave each too small a cache.
    static let countMax: Int = 256
    static let cachesKiB: Int = 64_000

    private let limit: Int
    private let state = Mutex(State())

    /// - Parameter spareDescriptors: how many descriptors are set aside for nothing else. Readers use at most a
    ///   quarter, because a long log needs them for its segments.
    init(spareDescriptors: Int) { limit = min(Self.countMin + spareDescriptors / 4, Self.countMax) }

    /// The cache size for a reader that is opened now.
    var cacheKiB: Int { Self.cachesKiB / state.withLock { $0.capacity } }

    /// Records that a reader was opened, and closes others if there are too many.
    func add(_ slot: IndexReaders.Slot) {
        let surplus = state.withLock { state -> [IndexReaders.Slot] in
            guard !state.slots.contains(where: { $0 === slot }) else { return [] }
            state.slots.append(slot)
            guard state.slots.count > state.capacity else { return [] }
            guard state.capacity < limit else {
                // Searches visit the shards in order, so the oldest reader is the one that they need next.
                return [state.slots.remove(at: Int.random(in: 0..<state.capacity))]
            }
            // All readers are reopened with smaller caches.
            state.capacity = min(2 * state.capacity, limit)
            defer { state.slots = [] }
            return state.slots
        }
        for slot in surplus { slot.close() }
    }

    /// Waits for the reads in progress.
    func close(_ slots: [IndexReaders.Slot]) {
        // Remove them first. In the other order, a reader that is reopened meanwhile would not be counted.
        state.withLock { state in
            state.slots.removeAll { open in slots.contains { $0 === open } }
        }
        for slot in slots { slot.close() }
    }
}
