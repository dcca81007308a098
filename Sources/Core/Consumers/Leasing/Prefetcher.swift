import DequeModule
import Messaging

/// Supplies the messages of lanes: from newly applied messages while a consumer keeps up, and from the log otherwise.
final class Prefetcher: DispatcherPart {
    enum Next {
        case message(Message)
        case notLoaded, end
    }

    /// The maximum number of lanes that share a read.
    static let spansMax = 1000
    /// How many of the next lanes decide whether to read ahead. They are checked after every lease.
    private static let watchedLanesMax = 256
    /// How many messages a read may return for a lane that is passing expired or collapsed ones.
    private static let passedPerRead = 5000
    /// Fewer if rules have limits, because dropping a job takes longer and a slow event loop delays heartbeats.
    private static let passedPerReadWithLimits = 1000

    private let tracker: OpenTracker
    private let removals: Removals

    init(_ tracker: OpenTracker, _ removals: Removals) {
        self.tracker = tracker
        self.removals = removals
        super.init(tracker.context)
    }

    /// The lane's first available message that the plan has not taken.
    func next(in lane: Lane, for plan: inout LeasePlan) -> Next {
        while let message = lane.firstUnplanned {
            guard isUnavailable(message) else { return .message(message) }
            plan.skip(message.id, in: lane, as: loss(of: message))
        }
        return lane.isBehind ? .notLoaded : .end
    }

    /// Removes the first cached messages, if the consumer no longer needs them and no plan refers to them.
    func refresh(_ lane: Lane, of lanes: LaneSet, floor: UInt64) {
        guard lane.planned == 0 else { return }
        lane.skip(through: floor)
        while let first = lane.unread.first, isUnavailable(first) {
            lane.removeFirst()
            if let outcome = loss(of: first) { lanes.recordLoss(of: first.id, as: outcome, in: lane) }
        }
    }

    func isUnavailable(_ message: Message) -> Bool {
        context.hasExpired(message.expires) || context.state.deleted.contains(message.id)
            || context.isBeyondLimit(message)
    }

    /// How to count an unavailable message. A deleted one was counted by its deletion.
    func loss(of message: Message) -> JobOutcome? {
        guard !context.state.deleted.contains(message.id) else { return nil }
        return context.hasExpired(message.expires) ? .expired : .beyondLimit
    }

    /// The lane that has the first unread message, or that must be read to find it.
    func earliest(_ lanes: some Sequence<Lane>, of set: LaneSet, _ floor: UInt64) -> Lane? {
        for lane in lanes { refresh(lane, of: set, floor: floor) }
        return lanes.lazy.filter { !$0.isFinished }.min { ($0.position, $0.key) < ($1.position, $1.key) }
    }

    // MARK: Filling the cache

    func observe(_ payload: [UInt8], id: UInt64) {
        // Skip a payload that can't be decoded. A later `CandidateRead` reports the error.
        guard let envelope = try? Command.envelope(of: payload) else { return queues.missed(through: id) }
        var decoded: Message?
        func message() -> Message? {
            if decoded == nil, case .message(let draft, let hlc)? = try? Command(payload: payload) {
                decoded = Message(draft, id: id, hlc: hlc)
            }
            return decoded
        }
        queues.forEach(matching: envelope, id: id) { queue in
            if !queue.waiters.isEmpty { queues.wake(queue) }
            guard envelope.lane.isPlain else {
                return queue.lanes.recordArrival(id, in: envelope.lane, queue.mayPrefetch ? message() : nil)
            }
            let lane = queue.lanes.plain
            let isNext = !lane.isBehind && id > lane.scanned
            if isNext, lane.unread.count < queue.prefetch, queue.mayPrefetch, let message = message() {
                lane.append(CollectionOfOne(message), through: id)
            }
            lane.lastMatch = id
            queue.lanes.scheduler.activate(lane)
        }
    }

    func read(_ selection: CandidateRead.Selection, for queue: DeliveryQueue) {
        guard !queue.isReading else { return }
        queue.isReading = true
        start(selection, for: queue)
    }

    func readLanes(for queue: DeliveryQueue) {
        guard !queue.isDiscovering else { return }
        queue.isDiscovering = true
        let lanes = queue.lanes
        start(.lanes(after: lanes.discovered, through: lanes.unobserved, limit: lanes.discovery.readLimit), for: queue)
    }

    private func start(_ selection: CandidateRead.Selection, for queue: DeliveryQueue) {
        let time = (queue.lanes.countsExpired ? nil : trustedNow) ?? Timestamp(millisecondsSinceEpoch: 0)
        let read = CandidateRead(consumer: queue.name, filter: queue.filter, selection: selection, time: time)
        context.reads.append(read)
    }

    /// Reads the next messages of a lane. The lanes that follow it share the read, if they run low.
    func readUnread(of lane: Lane, for queue: DeliveryQueue) {
        guard !queue.isReading else { return }
        let others = queue.hasCacheSpace ? lanesToPrefetch(with: lane, of: queue) : []
        read([lane] + others.filter { $0 !== lane }, for: queue)
    }

    /// Starts a read if at least half of the next lanes run low.
    func prefetchUnread(for queue: DeliveryQueue) {
        guard !queue.isReading, queue.mayPrefetch, let priority = queue.lanes.scheduler.highestActivePriority
        else { return }
        let watched = queue.lanes.scheduler.upcoming(at: priority, limit: Self.watchedLanesMax)
        let low: [Lane] = watched.filter { $0.runsLow(of: queue.share(of: $0)) }
        guard 2 * low.count >= watched.count, let first = low.first else { return }
        read(lanesToPrefetch(with: first, of: queue), for: queue)
    }

    /// A read has one limit, so its lanes have the same share.
    private func lanesToPrefetch(with lane: Lane, of queue: DeliveryQueue) -> [Lane] {
        let share = queue.share(of: lane)
        let upcoming = queue.lanes.scheduler.upcoming(at: lane.priority, limit: Self.spansMax)
        return upcoming.filter { $0.runsLow(of: share) && queue.share(of: $0) == share }
    }

    func read(_ lanes: [Lane], for queue: DeliveryQueue) {
        let spans: [CandidateRead.Span] = lanes.map { .init(lane: $0.key, after: $0.scanned, through: $0.lastMatch) }
        let passesMany = lanes.contains(where: \.isSearching) && (queue.lanes.countsExpired || collapses(queue))
        let share = lanes.first.map(queue.share) ?? 1
        let passed = context.limits == nil ? Self.passedPerRead : Self.passedPerReadWithLimits
        read(.unread(spans, limit: max(share, passesMany ? passed : 0)), for: queue)
    }

    private func collapses(_ queue: DeliveryQueue) -> Bool { context[queue.name]?.settings.collapse == true }

    /// Returns the read's queue, unless that no longer wants the result.
    private func end(_ read: CandidateRead) -> DeliveryQueue? {
        guard let queue = queues[read.consumer], queue.filter == read.filter else { return nil }
        if case .lanes = read.selection { queue.isDiscovering = false } else { queue.isReading = false }
        return queue
    }

    func complete(_ read: CandidateRead, with found: Candidates) {
        guard let queue = end(read) else { return }
        queues.wake(queue)
        switch read.selection {
        case .unread(let spans, let limit):
            let isCollapsing = collapses(queue)
            for (span, result) in zip(spans, found.spans) {
                // Discard the result if a seek or an ack moved the lane's position during the read.
                guard let lane = queue.lanes[span.lane], lane.scanned == span.after, span.through <= lane.lastMatch
                else { continue }
                let messages = removals.survivors(of: result.messages)
                queue.lanes.append(messages, to: lane, through: min(result.through, span.through))
                let wasSearching = lane.isSearching
                let endsWithLoss = result.messages.last.map {
                    context.hasExpired($0.expires) || context.isBeyondLimit($0)
                }
                let hasFoundEnough = result.isFull(limit: limit) && endsWithLoss != true
                let needsLatest = isCollapsing && !span.lane.group.text.isEmpty
                lane.isSearching = result.through < span.through && (needsLatest || !hasFoundEnough)
                guard wasSearching || lane.isSearching else { continue }
                queue.lanes.markChanged(lane)
                queue.lanes.hasUnsavedSearch = true
            }
        case .lanes(let after, let through, _):
            let isCurrent = after == queue.lanes.discovered && queue.lanes.isRestored
            guard isCurrent else { break }
            queue.lanes.completeDiscovery(of: found.lanes, through: found.through, wanted: through)
        case .schedules: break
        case .ids(let ids):
            func isWanted(_ id: UInt64) -> Bool { (context.state.open[queue.name]?[id]?.state ?? .leased) != .leased }
            for message in removals.survivors(of: found.messages) where isWanted(message.id) { queue.load(message) }
            let gone = ids.filter { $0 <= found.through && queue.loaded[$0] == nil && isWanted($0) }
            tracker.close(gone, of: queue.name)
        }
    }

    func fail(_ read: CandidateRead) -> [UInt64] {
        guard let queue = end(read) else { return [] }
        queue.wasUsed = true
        return queue.takeWaiters()
    }
}
