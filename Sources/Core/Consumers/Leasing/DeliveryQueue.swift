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
    var waiters = SortedMap<UInt64, Waiter>()
    /// Lease requests whose wait has ended. They get an empty reply as soon as no message is available.
    var overdue: [UInt64] = []
    private(set) var lanes: LaneSet
    let cache: MessageCache
    /// How many unread messages to prefetch. It grows with demand.
    var prefetch = 1
    /// How many messages of one group the latest lease request could take or collapse; nil before the first request.
    var groupBatch: Int?
    /// Whether a lease request has started to move dead letters, in a consumer with `movesDeadOnLease`.
    var isMovingDead: Bool = false
    /// How many messages the move task has moved in one second.
    var moveRate: (second: UInt32, count: Int) = (0, 0)
    /// The running reads whose results the queue wants: at most one of messages, and one of lanes.
    var reads: [CandidateRead] = []
    /// Whether `DeliveryQueues.nextPending` will return the queue.
    fileprivate(set) var isPending = false
    /// Whether the queue was used since the last sweep. A sweep removes unused queues.
    var wasUsed = true
    /// Whether to check if the consumer's retention hold can advance past messages that don't match its filter.
    var checksHold = false
    /// The last lane that `LanePositions.checkCursors` has checked; nil if no check is due.
    var cursorCheck: LaneKey?
    /// The value of `DeliveryQueues.removalCount` when the queue last caught up.
    fileprivate var removalCount: Int
    private unowned let queues: DeliveryQueues

    fileprivate init(_ consumer: Consumer, _ stored: LaneCursors?, lastMessage: UInt64, in queues: DeliveryQueues) {
        name = consumer.name
        cache = MessageCache(partOf: queues.cache)
        lanes = LaneSet(consumer.filter, stored, lastMessage: lastMessage, cache: cache)
        removalCount = queues.removalCount
        self.queues = queues
    }

    var isUnused: Bool { !wasUsed && waiters.isEmpty && reads.isEmpty && !isPending }
    var isReading: Bool { reads.contains { !$0.selection.isDiscovery } }
    /// Only with workers may a search move the position, which a mailbox's client tracks.
    var hasWorkers: Bool { groupBatch != nil }
    var mayPrefetch: Bool { cache.bytes < CandidateRead.bytesMax && !queues.isCacheFull }
    /// Whether a lease request may wait for more messages to be read.
    var hasCacheSpace: Bool { cache.bytes < ConsumerLimits.leaseBytesMax && !queues.isCacheFull }
    /// Each lane's share of `prefetch`.
    var lanePrefetch: Int { max(prefetch / max(lanes.count, 1), groupBatch ?? 1) }

    /// How many messages to read for a lane. They cover at least its next visit.
    func share(of lane: Lane) -> Int { max(lanePrefetch, lane.deficit == 1 ? 1 : lanes.scheduler.quantum) }

    /// Whether the lane has more to read, and less than half of its share of the cache.
    func runsLow(_ lane: Lane) -> Bool { lane.isBehind && 2 * lane.unread.count < share(of: lane) }

    /// Whether what a lane has left after its visit would keep the next lanes out of the cache for a long round.
    func exceedsShare(_ lane: Lane) -> Bool { lane.unread.count * lanes.count > 2 * prefetch && !mayPrefetch }

    /// Starts again from the stored position, after a request has moved it or changed the filter or a limit of groups.
    func restart(from stored: LaneCursors?, filter: MessageFilter? = nil, lastMessage: UInt64 = 0) {
        cache.clear()
        lanes = LaneSet(filter ?? lanes.filter, stored, lastMessage: max(lanes.lastMatch, lastMessage), cache: cache)
    }

    func takeWaiters() -> [UInt64] {
        overdue = []
        return exchange(&waiters, with: SortedMap()).map { $0.key }
    }
}

/// The queues of all active consumers. Idle consumers have none, so they add no cost to a send.
///
/// An event that concerns all queues visits none of them. Each catches up when `activate` or `nextPending` returns it,
/// so only such a queue's cached messages may be used.
final class DeliveryQueues {
    /// A queue that has missed more carries than this drops its whole cache.
    static let removalsMax = 64

    fileprivate let cache = MessageCache()
    /// Sorted, because decisions must not depend on the order of a dictionary.
    private(set) var byName = SortedMap<ExactText, DeliveryQueue>()
    private var byFilter = FilterIndex<DeliveryQueue>()
    private var pending: Deque<DeliveryQueue> = []

    /// The last message that was applied without being observed.
    private var missedThrough: UInt64 = 0
    /// The latest carries, numbered from 1.
    private var removals: Deque<(number: Int, removal: Removal)> = []
    /// The running traversal of `wakeAll`, and another one if that was called again meanwhile.
    private var waking: [Traversal<ExactText>] = []

    fileprivate var removalCount: Int { removals.last?.number ?? 0 }
    var hasPending: Bool { !pending.isEmpty || !waking.isEmpty }
    var isCacheFull: Bool { cache.bytes > 32 << 20 }

    subscript(name: ExactText) -> DeliveryQueue? { byName[name] }

    func activate(_ consumer: Consumer, cursors: LaneCursors?, lastMessage: UInt64) -> DeliveryQueue {
        let queue = byName[consumer.name] ?? DeliveryQueue(consumer, cursors, lastMessage: lastMessage, in: self)
        if byName.set(queue.name, queue) == nil { byFilter.insert(queue, for: queue.lanes.filter) }
        catchUp(queue)
        queue.wasUsed = true
        wake(queue)
        return queue
    }

    func remove(_ queues: [DeliveryQueue]) {
        for queue in queues {
            queue.cache.clear()
            byName.remove(queue.name)
        }
        for filter in Set(queues.map(\.lanes.filter)) { byFilter.removeAll(for: filter) { byName[$0.name] == nil } }
    }

    /// Gives a queue another filter. Its lease requests keep waiting.
    func change(_ queue: DeliveryQueue, to filter: MessageFilter, _ stored: LaneCursors?, _ lastMessage: UInt64) {
        byFilter.removeAll(for: queue.lanes.filter) { $0 === queue }
        byFilter.insert(queue, for: filter)
        queue.reads = []
        queue.restart(from: stored, filter: filter, lastMessage: lastMessage)
    }

    /// Marks a queue as possibly able to make progress.
    func wake(_ queue: DeliveryQueue?) {
        guard let queue, !queue.isPending else { return }
        queue.isPending = true
        pending.append(queue)
    }

    /// The queue may have been removed since it was woken.
    func nextPending() -> DeliveryQueue? {
        guard let queue = pending.popFirst() else { return nil }
        queue.isPending = false
        catchUp(queue)
        return queue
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
        if waking.count < 2 { waking.append(Traversal()) }
        continueWaking()
    }

    func continueWaking() {
        guard !waking.isEmpty else { return }
        for (_, queue) in waking[0].next(in: byName) { wake(queue) }
        if !waking[0].isRunning { waking.removeFirst() }
    }

    /// Records that messages up to this id were applied without being observed.
    func missed(through id: UInt64) {
        missedThrough = id
        wakeAll()
    }

    /// Removes the messages that a carry omits from all caches.
    func evict(_ removal: Removal) {
        if removals.count == Self.removalsMax { removals.removeFirst() }
        removals.append((removalCount + 1, removal))
    }

    private func catchUp(_ queue: DeliveryQueue) {
        if queue.lanes.unobserved < missedThrough {
            queue.lanes.extend(queue.lanes.plain, through: missedThrough)
            queue.lanes.dropArrivals(through: missedThrough)
        }
        let lag = removalCount - exchange(&queue.removalCount, with: removalCount)
        guard lag > 0, queue.cache.bytes > 0 else { return }
        guard lag <= removals.count else { return queue.cache.clear() }
        for (_, removal) in removals.suffix(lag) { queue.cache.evict(removal) }
    }
}
