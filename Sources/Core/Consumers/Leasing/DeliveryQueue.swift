import DequeModule
import Messaging

/// The primary's cache for one active consumer: its waiting lease requests and the messages to lease next.
final class DeliveryQueue {
    struct Waiter {
        var max: Int
        var duration: Duration?
        /// The id of the newest message when the request arrived. The reply must consider all messages up to it.
        var horizon: UInt64
        /// The request takes no message after this id.
        var lastID: UInt64 = .max
    }

    let name: ExactText
    let filter: MessageFilter
    var waiters = SortedMap<UInt64, Waiter>()
    /// Lease requests whose wait has ended. They get an empty reply as soon as no message is available.
    var overdue: [UInt64] = []
    private(set) var lanes: LaneSet
    /// The contents of open messages that are about to be leased again or moved.
    private(set) var loaded: [UInt64: Message] = [:]
    /// How many unread messages to prefetch. It grows with demand.
    var prefetch = 1
    /// How many messages the latest lease request could take from one group as a batch.
    var groupBatch: Int = 1
    /// Whether a lease request has started to move dead letters, in a consumer with `movesDeadOnLease`.
    var isMovingDead: Bool = false
    /// How many messages the move task has moved in one second.
    var moveRate: (second: UInt32, count: Int) = (0, 0)
    /// Whether a `CandidateRead` is running. A queue has at most one.
    var isReading = false
    /// True exactly while the queue is in the list that `DeliveryQueues.nextPending` returns.
    var isPending = false
    /// Whether the queue was used since the last sweep. A sweep removes unused queues.
    var wasUsed = true
    /// Whether to check if the consumer's retention hold can advance past messages that don't match its filter.
    var checksHold = false
    /// Whether a lease request has arrived. Only then may a search move the position, which a mailbox's client tracks.
    var hasWorkers = false
    /// Whether any retry was leased, so that the queue knows whose turn it is.
    var hasLeasedRetries = false
    /// The progress of `LanePositions.checkCursors`; nil if no check is due.
    var cursorCheck: CursorCheck?
    private let usage: CacheUsage
    private unowned let queues: DeliveryQueues

    fileprivate init(_ consumer: Consumer, _ stored: LaneCursors?, lastMessage: UInt64, in queues: DeliveryQueues) {
        name = consumer.name
        filter = consumer.settings.filter
        usage = CacheUsage(partOf: queues.usage)
        lanes = LaneSet(stored, lastMessage: lastMessage, usage: usage)
        self.queues = queues
    }

    var isUnused: Bool { !wasUsed && waiters.isEmpty && !isReading && !isPending }
    var byteCount: Int { usage.bytes }
    var mayPrefetch: Bool { byteCount < CandidateRead.bytesMax && !queues.isCacheFull }
    /// Whether a lease request may wait for more messages to be read.
    var hasCacheSpace: Bool { byteCount < ConsumerLimits.leaseBytesMax && !queues.isCacheFull }
    /// Each lane's share of `prefetch`.
    var lanePrefetch: Int { max(prefetch / max(lanes.count, 1), groupBatch) }

    func load(_ message: Message) {
        usage.bytes += message.cachedBytes - (loaded.updateValue(message, forKey: message.id)?.cachedBytes ?? 0)
    }

    func unload(_ id: UInt64) {
        if !loaded.isEmpty { usage.bytes -= loaded.removeValue(forKey: id)?.cachedBytes ?? 0 }
    }

    func evict(_ removal: Removal) {
        for id in loaded.keys where removal.contains(id) { unload(id) }
        lanes.evict(removal)
    }

    func clearCache() {
        lanes.clearCache()
        loaded = [:]
        usage.bytes = 0
    }

    /// Starts again from the stored position, after a request has moved it or changed the limits of groups.
    func restart(from stored: LaneCursors?) {
        clearCache()
        lanes = LaneSet(stored, lastMessage: lanes.lastMatch, usage: usage)
    }

    func takeWaiters() -> [UInt64] {
        overdue = []
        defer { waiters = SortedMap() }
        return waiters.map { $0.key }
    }
}

/// The queues of all active consumers. Idle consumers have none, so they add no cost to a send.
final class DeliveryQueues {
    fileprivate let usage = CacheUsage()
    /// The queues in creation order, because decisions must not depend on the order of a dictionary.
    private(set) var all: [DeliveryQueue] = []
    private var byName: [ExactText: DeliveryQueue] = [:]
    private var byFilter = FilterIndex<DeliveryQueue>()
    private var pending: Deque<DeliveryQueue> = []

    var hasPending: Bool { !pending.isEmpty }
    var isCacheFull: Bool { usage.bytes > 32 << 20 }

    subscript(name: ExactText) -> DeliveryQueue? { byName[name] }

    func activate(_ consumer: Consumer, lanes: SortedMap<ExactText, LaneCursors>, lastMessage: UInt64) -> DeliveryQueue
    {
        let existing = byName[consumer.name]
        let queue = existing ?? DeliveryQueue(consumer, lanes[consumer.name], lastMessage: lastMessage, in: self)
        if existing == nil {
            all.append(queue)
            byName[queue.name] = queue
            byFilter.insert(queue, for: queue.filter)
        }
        queue.wasUsed = true
        wake(queue)
        return queue
    }

    func remove(where isRemoved: (DeliveryQueue) -> Bool) {
        var filters: Set<MessageFilter> = []
        for queue in all where isRemoved(queue) {
            queue.clearCache()
            byName[queue.name] = nil
            filters.insert(queue.filter)
        }
        all.removeAll(where: isRemoved)
        pending.removeAll(where: isRemoved)
        for filter in filters { byFilter.removeAll(for: filter, where: isRemoved) }
    }

    /// Marks a queue as possibly able to make progress.
    func wake(_ queue: DeliveryQueue?) {
        guard let queue, !queue.isPending else { return }
        queue.isPending = true
        pending.append(queue)
    }

    func nextPending() -> DeliveryQueue? {
        let queue = pending.popFirst()
        queue?.isPending = false
        return queue
    }

    func forEach(matching envelope: Envelope, _ body: (DeliveryQueue) -> Void) {
        byFilter.forEach(matching: envelope, body)
    }
}
