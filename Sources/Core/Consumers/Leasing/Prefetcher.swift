import DequeModule
import Messaging

/// Supplies the messages of lanes: from newly applied messages while a consumer keeps up, and from the log otherwise.
///
/// A `Lane` caches the next unread messages of one group and priority. If it runs low, the prefetcher starts a read,
/// whose result arrives in a later turn (`Prefetcher+Results.swift`). `docs/develop/leasing.md` has the other terms.
struct Prefetcher {
    /// What a lane can supply next.
    enum Next {
        /// A message, and the lane that caches it.
        case message(Message, Lane)
        /// This lane must be read first.
        case notLoaded(Lane)
        /// The lane has no message for this plan.
        case end
    }

    /// The maximum number of lanes that share a read.
    static let spansMax = 1000
    /// How many of the next lanes decide whether to read ahead. They are checked after every lease.
    private static let watchedLanesMax = 256
    /// How many messages a read may return for a lane that is skipping expired or collapsed ones.
    private static let passedPerRead = 5000
    /// Fewer if retention rules have limits, because dropping a job takes longer, which delays heartbeats.
    private static let passedPerReadWithLimits = 1000

    let context: DispatchContext
    let tracker: OpenTracker
    let removals: Removals

    /// The lane's first message that the plan has not taken. The plan skips the lost ones before it.
    func next(in lane: Lane, for plan: inout LeasePlan) -> Next {
        while let message = lane.firstUnplanned {
            guard let loss = loss(of: message) else { return .message(message, lane) }
            plan.skip(message.id, in: lane, as: loss)
        }
        return lane.isBehind ? .notLoaded(lane) : .end
    }

    /// Drops the lane's messages up to the floor, and then its leading lost ones, unless a plan refers to the lane.
    func refresh(_ lane: Lane, of lanes: LaneSet, floor: UInt64) {
        guard lane.planned == 0 else { return }
        lane.skip(through: floor)
        while let first = lane.unread.first, let loss = loss(of: first) {
            lane.removeFirst()
            lanes.recordLoss(of: first.id, as: loss, in: lane)
        }
    }

    /// Why a message is lost, so that it can no longer be leased; nil if it is not.
    func loss(of message: Message) -> JobOutcome? {
        let isDeleted = context.state.deleted.contains(message.id)
        switch context.visibility(of: message, isDeleted: isDeleted) {
        case .visible: return nil
        case .deleted: return .deleted
        case .expired: return .expired
        case .beyondLimit: return .beyondLimit
        }
    }

    /// The lane that has the first unread message, or that must be read to find it.
    func earliest(_ lanes: some Sequence<Lane>, of set: LaneSet, _ floor: UInt64) -> Lane? {
        for lane in lanes { refresh(lane, of: set, floor: floor) }
        return lanes.lazy.filter { !$0.isFinished }.min { ($0.position, $0.key) < ($1.position, $1.key) }
    }

    // MARK: Filling the cache

    /// Offers a newly applied message to the queues that receive it. It is decoded only if one of them caches it.
    func observe(_ payload: [UInt8], id: UInt64) {
        // Skip a payload that can't be decoded. A later `CandidateRead` reports the error.
        guard let envelope = try? Command.envelope(of: payload) else { return context.queues.missed(through: id) }
        lazy var message: Message? = {
            guard case .message(let draft, let hlc)? = try? Command(payload: payload) else { return nil }
            return Message(draft, id: id, hlc: hlc)
        }()
        context.queues.forEach(matching: envelope, id: id) { queue in
            if !queue.waiters.isEmpty { context.queues.wake(queue) }
            guard envelope.lane.isPlain else {
                return queue.lanes.recordArrival(id, in: envelope.lane, queue.mayPrefetch ? message : nil)
            }
            let lane = queue.lanes.plain
            let isNext = !lane.isBehind && id > lane.scanned
            if isNext, lane.unread.count < queue.prefetch, queue.mayPrefetch, let message {
                lane.append(CollectionOfOne(message), through: id)
            }
            queue.lanes.extend(lane, through: id)
        }
    }

    /// Starts a read, unless the queue has one of the same kind.
    func read(_ selection: CandidateRead.Selection, for queue: DeliveryQueue) {
        let isBusy = queue.reads.contains { $0.selection.isDiscovery == selection.isDiscovery }
        guard !isBusy else { return }
        // A read omits the messages that have expired by this time. A queue that counts them must see them all.
        var time = Timestamp(millisecondsSinceEpoch: 0)
        if !queue.lanes.countsExpired, let now = context.trustedNow { time = now }
        let read = CandidateRead(consumer: queue.name, filter: queue.lanes.filter, selection: selection, time: time)
        queue.reads.append(read)
        context.reads.append(read)
    }

    /// Reads the next messages of a lane. The lanes that follow it share the read, if they run low.
    func readUnread(of lane: Lane, for queue: DeliveryQueue) {
        guard !queue.isReading else { return }
        guard queue.hasCacheSpace else { return read([lane], for: queue) }
        // A read has one limit, so its lanes have the same share.
        let share = queue.share(of: lane)
        let upcoming = queue.lanes.scheduler.upcoming(at: lane.priority).prefix(Self.spansMax)
        let others: [Lane] = upcoming.filter { $0 !== lane && queue.runsLow($0) && queue.share(of: $0) == share }
        read([lane] + others, for: queue)
    }

    /// Starts a read if at least half of the next lanes run low.
    func prefetchUnread(for queue: DeliveryQueue) {
        guard !queue.isReading, queue.mayPrefetch else { return }
        guard let priority = queue.lanes.scheduler.highestActivePriority else { return }
        let watched = Array(queue.lanes.scheduler.upcoming(at: priority).prefix(Self.watchedLanesMax))
        let low = watched.filter(queue.runsLow)
        guard 2 * low.count >= watched.count, let first = low.first else { return }
        readUnread(of: first, for: queue)
    }

    /// Starts one read of the next messages of these lanes.
    func read(_ lanes: [Lane], for queue: DeliveryQueue) {
        let spans = lanes.map { CandidateRead.Span(lane: $0.key, after: $0.scanned, through: $0.lastMatch) }
        var limit = lanes.first.map(queue.share) ?? 1
        let passesMany = lanes.contains(where: \.isSearching) && (queue.lanes.countsExpired || collapses(queue))
        if passesMany {
            let passed = context.limits == nil ? Self.passedPerRead : Self.passedPerReadWithLimits
            limit = max(limit, passed)
        }
        read(.unread(spans, limit: limit), for: queue)
    }

    func collapses(_ queue: DeliveryQueue) -> Bool {
        guard let consumer = context[queue.name] else { return false }
        return consumer.settings.collapse
    }
}

extension CandidateRead.Selection {
    /// Whether the read looks for lanes instead of messages.
    var isDiscovery: Bool {
        guard case .lanes = self else { return false }
        return true
    }
}
