import DequeModule
import Messaging

/// Fills the delivery queues: from newly applied messages while a consumer keeps up, and from the log otherwise.
final class QueueReader: DispatcherPart {
    /// The maximum number of lanes that share a read.
    static let spansMax = 1000
    /// How many of the next lanes decide whether to read ahead. They are checked after every lease.
    private static let watchedLanesMax = 256
    /// How many messages a read may return for a lane that is passing expired or collapsed ones.
    private static let passedPerRead = 5000

    private let tracker: OpenTracker
    private let removals: Removals

    init(_ tracker: OpenTracker, _ removals: Removals) {
        self.tracker = tracker
        self.removals = removals
        super.init(tracker.context)
    }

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
        queues.forEach(matching: envelope) { queue in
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
            queue.lanes.offer(lane)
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

    /// Reads the next messages of a lane. The lanes whose turns follow share the read, if they run low.
    func readUnread(of lane: Lane, for queue: DeliveryQueue) {
        guard !queue.isReading else { return }
        let others = queue.hasCacheSpace ? lanesToPrefetch(with: lane, of: queue) : []
        read([lane] + others.filter { $0 !== lane }, for: queue)
    }

    /// Starts a read if at least half of the lanes that are next in turn run low.
    func prefetchUnread(for queue: DeliveryQueue) {
        guard !queue.isReading, queue.mayPrefetch, let priority = queue.lanes.turns.lastIndex(where: { !$0.isEmpty })
        else { return }
        let watched = queue.lanes.turns[priority].upcoming(Self.watchedLanesMax)
        let low: [Lane] = watched.filter { $0.runsLow(of: queue.share(of: $0)) }
        guard 2 * low.count >= watched.count, let first = low.first else { return }
        read(lanesToPrefetch(with: first, of: queue), for: queue)
    }

    /// A read has one limit, so its lanes have the same share.
    private func lanesToPrefetch(with lane: Lane, of queue: DeliveryQueue) -> [Lane] {
        let share = queue.share(of: lane)
        let upcoming = queue.lanes.turns[Int(lane.key.priority)].upcoming(Self.spansMax)
        return upcoming.filter { $0.runsLow(of: share) && queue.share(of: $0) == share }
    }

    func read(_ lanes: [Lane], for queue: DeliveryQueue) {
        let spans: [CandidateRead.Span] = lanes.map { .init(lane: $0.key, after: $0.scanned, through: $0.lastMatch) }
        let passesMany = (queue.lanes.countsExpired || queue.collapses) && lanes.contains(where: \.isSearching)
        let share = lanes.first.map(queue.share) ?? 1
        read(.unread(spans, limit: max(share, passesMany ? Self.passedPerRead : 0)), for: queue)
    }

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
                let needsLatest = queue.collapses && !span.lane.group.text.isEmpty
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
