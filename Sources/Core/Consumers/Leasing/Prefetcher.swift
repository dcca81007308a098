import DequeModule
import Messaging

/// Supplies the messages of lanes: from newly applied messages while a consumer keeps up, and from the log otherwise.
struct Prefetcher {
    enum Next {
        case message(Message, Lane)
        case notLoaded(Lane)
        case end
    }

    /// The maximum number of lanes that share a read.
    static let spansMax = 1000
    /// How many of the next lanes decide whether to read ahead. They are checked after every lease.
    private static let watchedLanesMax = 256
    /// How many messages a read may return for a lane that is passing expired or collapsed ones.
    private static let passedPerRead = 5000
    /// Fewer if rules have limits, because dropping a job takes longer and a slow event loop delays heartbeats.
    private static let passedPerReadWithLimits = 1000

    let context: DispatchContext
    let tracker: OpenTracker
    let removals: Removals

    /// The lane's first available message that the plan has not taken.
    func next(in lane: Lane, for plan: inout LeasePlan) -> Next {
        while let message = lane.firstUnplanned {
            guard let loss = loss(of: message) else { return .message(message, lane) }
            plan.skip(message.id, in: lane, as: loss)
        }
        return lane.isBehind ? .notLoaded(lane) : .end
    }

    /// Removes the first cached messages, if the consumer no longer needs them and no plan refers to them.
    func refresh(_ lane: Lane, of lanes: LaneSet, floor: UInt64) {
        guard lane.planned == 0 else { return }
        lane.skip(through: floor)
        while let first = lane.unread.first, let loss = loss(of: first) {
            lane.removeFirst()
            lanes.recordLoss(of: first.id, as: loss, in: lane)
        }
    }

    /// Why a message can no longer be leased; nil if it can.
    func loss(of message: Message) -> JobOutcome? {
        if context.state.deleted.contains(message.id) { return .deleted }
        if context.hasExpired(message.expires) { return .expired }
        return context.isBeyondLimit(message) ? .beyondLimit : nil
    }

    /// The lane that has the first unread message, or that must be read to find it.
    func earliest(_ lanes: some Sequence<Lane>, of set: LaneSet, _ floor: UInt64) -> Lane? {
        for lane in lanes { refresh(lane, of: set, floor: floor) }
        return lanes.lazy.filter { !$0.isFinished }.min { ($0.position, $0.key) < ($1.position, $1.key) }
    }

    // MARK: Filling the cache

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
        guard !queue.reads.contains(where: { $0.selection.isDiscovery == selection.isDiscovery }) else { return }
        let time = (queue.lanes.countsExpired ? nil : context.trustedNow) ?? Timestamp(millisecondsSinceEpoch: 0)
        let read = CandidateRead(consumer: queue.name, filter: queue.lanes.filter, selection: selection, time: time)
        queue.reads.append(read)
        context.reads.append(read)
    }

    /// Reads the next messages of a lane. The lanes that follow it share the read, if they run low.
    func readUnread(of lane: Lane, for queue: DeliveryQueue) {
        guard !queue.isReading else { return }
        // A read has one limit, so its lanes have the same share.
        let share = queue.share(of: lane)
        let others = queue.lanes.scheduler.upcoming(at: lane.priority).prefix(queue.hasCacheSpace ? Self.spansMax : 0)
        read([lane] + others.filter { $0 !== lane && queue.runsLow($0) && queue.share(of: $0) == share }, for: queue)
    }

    /// Starts a read if at least half of the next lanes run low.
    func prefetchUnread(for queue: DeliveryQueue) {
        guard !queue.isReading, queue.mayPrefetch else { return }
        guard let priority = LaneKey.priorities.last(where: queue.lanes.scheduler.hasFlows) else { return }
        let watched = Array(queue.lanes.scheduler.upcoming(at: priority).prefix(Self.watchedLanesMax))
        let low = watched.filter(queue.runsLow)
        if 2 * low.count >= watched.count { readUnread(of: low[0], for: queue) }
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
        guard let queue = context.queues[read.consumer], queue.reads.contains(read) else { return nil }
        queue.reads.removeAll { $0 == read }
        return queue
    }

    func complete(_ read: CandidateRead, with found: Candidates) {
        guard let queue = end(read) else { return }
        context.queues.wake(queue)
        switch read.selection {
        case .unread(let spans, let limit):
            let isCollapsing = collapses(queue)
            for (span, result) in zip(spans, found.spans) {
                // Discard the result if a seek or an ack moved the lane's position during the read.
                guard let lane = queue.lanes[span.lane], lane.scanned == span.after, span.through <= lane.lastMatch
                else { continue }
                lane.append(removals.survivors(of: result.messages), through: min(result.through, span.through))
                let wasSearching = lane.isSearching
                let lastLoss = result.messages.last.flatMap(loss)
                let hasFoundEnough = result.isFull(limit: limit) && (lastLoss == nil || lastLoss == .deleted)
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
            removals.survivors(of: found.messages).filter { isWanted($0.id) }.forEach(queue.cache.load)
            let gone = ids.filter { $0 <= found.through && queue.cache.loaded[$0] == nil && isWanted($0) }
            tracker.close(gone, of: queue.name)
        }
    }

    func fail(_ read: CandidateRead) -> [UInt64] {
        guard let queue = end(read) else { return [] }
        queue.wasUsed = true
        return queue.takeWaiters()
    }
}

extension CandidateRead.Selection {
    var isDiscovery: Bool { if case .lanes = self { true } else { false } }
}
