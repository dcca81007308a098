import DequeModule
import Messaging

/// The primary's cache for one active consumer: its waiting lease requests and the messages to lease next.
final class DeliveryQueue {
    struct Waiter {
        let max: Int
        var duration: Duration?
        /// The id of the newest message when the request arrived. The reply must consider all messages up to it.
        let horizon: UInt64
        /// The request takes no message after this id.
        var lastID: UInt64 = .max
        var worker: String?
    }

    let name: ExactText
    fileprivate(set) var filter: MessageFilter
    var waiters = SortedMap<UInt64, Waiter>()
    /// Lease requests whose wait has ended. They get an empty reply as soon as no message is available.
    var overdue: [UInt64] = []
    private(set) var lanes: LaneSet
    /// The contents of open messages that are about to be leased again or moved.
    private(set) var loaded: [UInt64: Message] = [:]
    /// How many unread messages to prefetch. It grows with demand.
    var prefetch = 1
    /// How many messages of one group the latest lease request could take or collapse; nil before the first request.
    var groupBatch: Int?
    /// Whether a lease request has started to move dead letters, in a consumer with `movesDeadOnLease`.
    var isMovingDead: Bool = false
    /// How many messages the move task has moved in one second.
    var moveRate: (second: UInt32, count: Int) = (0, 0)
    /// Whether a read of messages is running, and one of lanes. A queue has at most one of each.
    var isReading = false
    var isDiscovering = false
    /// Whether `DeliveryQueues.nextPending` will return the queue.
    fileprivate(set) var isPending = false
    /// Whether the queue was used since the last sweep. A sweep removes unused queues.
    var wasUsed = true
    /// Whether to check if the consumer's retention hold can advance past messages that don't match its filter.
    var checksHold = false
    /// The progress of `LanePositions.checkCursors`; nil if no check is due.
    var cursorCheck: CursorCheck?
    /// The value of `DeliveryQueues.removalCount` when the queue last caught up.
    fileprivate var removalCount: Int
    private let usage: CacheUsage
    private unowned let queues: DeliveryQueues

    fileprivate init(_ consumer: Consumer, _ stored: LaneCursors?, lastMessage: UInt64, in queues: DeliveryQueues) {
        name = consumer.name
        filter = consumer.filter
        usage = CacheUsage(partOf: queues.usage)
        lanes = LaneSet(stored, lastMessage: lastMessage, usage: usage)
        removalCount = queues.removalCount
        self.queues = queues
    }

    var isUnused: Bool { !wasUsed && waiters.isEmpty && !isReading && !isDiscovering && !isPending }
    /// Only with workers may a search move the position, which a mailbox's client tracks.
    var hasWorkers: Bool { groupBatch != nil }
    var byteCount: Int { usage.bytes }
    var mayPrefetch: Bool { byteCount < CandidateRead.bytesMax && !queues.isCacheFull }
    /// Whether a lease request may wait for more messages to be read.
    var hasCacheSpace: Bool { byteCount < ConsumerLimits.leaseBytesMax && !queues.isCacheFull }
    /// Each lane's share of `prefetch`.
    var lanePrefetch: Int { max(prefetch / max(lanes.count, 1), groupBatch ?? 1) }

    /// How many messages to read for a lane. They cover at least its next visit.
    func share(of lane: Lane) -> Int { max(lanePrefetch, lane.deficit == 1 ? 1 : lanes.scheduler.quantum) }

    /// Whether what a lane has left after its visit would keep the next lanes out of the cache for a long round.
    func exceedsShare(_ lane: Lane) -> Bool { lane.unread.count * lanes.count > 2 * prefetch && !mayPrefetch }

    func load(_ message: Message) {
        usage.bytes +=
            message.approximateBytes - (loaded.updateValue(message, forKey: message.id)?.approximateBytes ?? 0)
    }

    func unload(_ id: UInt64) {
        if !loaded.isEmpty { usage.bytes -= loaded.removeValue(forKey: id)?.approximateBytes ?? 0 }
    }

    fileprivate func missed(through id: UInt64) {
        lanes.plain.lastMatch = id
        lanes.scheduler.activate(lanes.plain)
        lanes.recordUnobserved(through: id)
    }

    fileprivate func evict(_ removal: Removal) {
        for id in loaded.keys where removal.contains(id) { unload(id) }
        lanes.evict(removal)
    }

    func clearCache() {
        lanes.clearCache()
        loaded = [:]
        usage.bytes = 0
    }

    /// Starts again from the stored position, after a request has moved it or changed the limits of groups.
    func restart(from stored: LaneCursors?, lastMessage: UInt64 = 0) {
        clearCache()
        lanes = LaneSet(stored, lastMessage: max(lanes.lastMatch, lastMessage), usage: usage)
    }

    func takeWaiters() -> [UInt64] {
        overdue = []
        defer { waiters = SortedMap() }
        return waiters.map { $0.key }
    }
}

/// The queues of all active consumers. Idle consumers have none, so they add no cost to a send.
///
/// An event that concerns all queues visits none of them. Each catches up when `activate` or `nextPending` returns it,
/// so only such a queue's cached messages may be used.
final class DeliveryQueues {
    /// A queue that has missed more carries than this drops its whole cache.
    static let removalsMax = 64

    fileprivate let usage = CacheUsage()
    /// Sorted, because decisions must not depend on the order of a dictionary.
    private var names = SortedMap<ExactText, Void>()
    private var byName: [ExactText: DeliveryQueue] = [:]
    private var byFilter = FilterIndex<DeliveryQueue>()
    private var pending: Deque<DeliveryQueue> = []

    /// The last message that was applied without being observed.
    private var missedThrough: UInt64 = 0
    /// The latest of the `removalCount` carries so far.
    private var removals: Deque<Removal> = []
    fileprivate private(set) var removalCount = 0
    private var waking = Traversal<ExactText>()
    /// Whether `wakeAll` was called after `waking` had passed some queues.
    private var wakesAgain = false

    var isEmpty: Bool { names.isEmpty }
    var all: [DeliveryQueue] { names.compactMap { byName[$0.key] } }
    var hasPending: Bool { !pending.isEmpty || waking.isRunning }
    var isCacheFull: Bool { usage.bytes > 32 << 20 }

    subscript(name: ExactText) -> DeliveryQueue? { byName[name] }

    func activate(_ consumer: Consumer, lanes: SortedMap<ExactText, LaneCursors>, lastMessage: UInt64) -> DeliveryQueue
    {
        let existing = byName[consumer.name]
        let queue = existing ?? DeliveryQueue(consumer, lanes[consumer.name], lastMessage: lastMessage, in: self)
        if existing == nil {
            names.set(queue.name, ())
            byName[queue.name] = queue
            byFilter.insert(queue, for: queue.filter)
        }
        catchUp(queue)
        queue.wasUsed = true
        wake(queue)
        return queue
    }

    func remove(_ queues: [DeliveryQueue]) {
        for queue in queues {
            queue.clearCache()
            queue.isPending = false
            names.remove(queue.name)
            byName[queue.name] = nil
        }
        for filter in Set(queues.map(\.filter)) { byFilter.removeAll(for: filter) { byName[$0.name] == nil } }
    }

    /// Gives a queue another filter. Its lease requests keep waiting.
    func change(_ queue: DeliveryQueue, to filter: MessageFilter, _ stored: LaneCursors?, _ lastMessage: UInt64) {
        byFilter.removeAll(for: queue.filter) { $0 === queue }
        byFilter.insert(queue, for: filter)
        queue.filter = filter
        // The result of a read with the old filter is ignored.
        queue.isReading = false
        queue.isDiscovering = false
        queue.restart(from: stored, lastMessage: lastMessage)
    }

    /// The queues of a traversal's next step.
    func next(in traversal: inout Traversal<ExactText>) -> [DeliveryQueue] {
        traversal.next(in: names).compactMap { byName[$0.key] }
    }

    /// Marks a queue as possibly able to make progress.
    func wake(_ queue: DeliveryQueue?) {
        guard let queue, !queue.isPending else { return }
        queue.isPending = true
        pending.append(queue)
    }

    func nextPending() -> DeliveryQueue? {
        while let queue = pending.popFirst() {
            guard queue.isPending else { continue }
            queue.isPending = false
            catchUp(queue)
            return queue
        }
        return nil
    }

    func forEach(matching envelope: Envelope, id: UInt64, _ body: (DeliveryQueue) -> Void) {
        byFilter.forEach(matching: envelope, id: id) { queue in
            catchUp(queue)
            body(queue)
        }
    }

    // MARK: Events for all queues

    /// Wakes the first queues. `continueWaking` wakes the others.
    func wakeAll() {
        wakesAgain = waking.isRunning
        waking.start()
        continueWaking()
    }

    func continueWaking() {
        guard waking.isRunning else { return }
        for queue in next(in: &waking) { wake(queue) }
        guard wakesAgain, !waking.isRunning else { return }
        wakesAgain = false
        waking.start()
    }

    /// Records that messages up to this id were applied without being observed.
    func missed(through id: UInt64) {
        missedThrough = id
        wakeAll()
    }

    /// Removes the messages that a carry omits from all caches.
    func evict(_ removal: Removal) {
        if removals.count == Self.removalsMax { removals.removeFirst() }
        removals.append(removal)
        removalCount += 1
    }

    private func catchUp(_ queue: DeliveryQueue) {
        if queue.lanes.unobserved < missedThrough { queue.missed(through: missedThrough) }
        let lag = removalCount - queue.removalCount
        guard lag > 0 else { return }
        queue.removalCount = removalCount
        guard queue.byteCount > 0 else { return }
        guard lag <= removals.count else { return queue.clearCache() }
        for removal in removals.suffix(lag) { queue.evict(removal) }
    }
}
