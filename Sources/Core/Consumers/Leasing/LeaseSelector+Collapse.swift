import TandemBroker
import TandemCollections

/// Implements `collapse`: a visit takes the group's latest unread message, and skips the others.
///
/// If a group has the unread messages 3, 5 and 9, the worker gets 9, and 3 and 5 are closed as *collapsed*.
/// `addUnread` calls `skipToLatest` for each visit, and the selector calls `recordCollapse` for a committed plan.
/// The lease of 9 also closes the group's retries. Only a running job makes it wait.
///
/// The latest message may still be on disk, so finding it can take several reads, with a new plan after each. Between
/// those plans, `Lane.collapsesThrough` remembers the id up to which the group must be read.
///
/// The skipped messages are counted in the batch that stores the lanes' cursors, so that a failover neither repeats nor
/// loses the count.
extension LeaseSelector {
    /// Each lane may read at least this many messages at a time, because a lease reads the group's whole backlog.
    static let collapsePrefetch: Int = 100

    /// Returns the latest message of the lane's group, and makes the plan skip the earlier ones.
    ///
    /// Returns `.notLoaded` if one of the group's lanes must be read first, and `.end` if the group supplies nothing.
    func skipToLatest(for lane: Lane, in plan: inout LeasePlan) -> Prefetcher.Next {
        let queue = plan.queue
        // The group has one lane for each priority that it uses.
        let lanes = queue.lanes.lanes(of: lane.key.group)
        let isGroupInPlan = lanes.contains { $0.planned > 0 }
        guard !isGroupInPlan else { return .end }
        // 1. Drop the leading messages that are lost, and decide how far the group must be read.
        for each in lanes { prefetcher.refresh(each, of: queue.lanes, watermark: plan.watermark) }
        if !lane.isCollapsing {
            // No earlier plan has begun to collapse this lane, so begin now.
            guard let first = lane.unread.first else { return lane.isBehind ? .notLoaded(lane) : .end }
            // Only the first message must have waited, so that a steady stream can't postpone its group.
            guard limits.endOfDelay(of: first, for: plan.consumer) == nil else { return .end }
            // Read as far as the group may have messages now, so that later ones can't prolong the reading.
            lane.collapsesThrough = lanes.reduce(0) { max($0, $1.lastMatch) }
        }
        // The reply must also consider every message that was stored before its request.
        lane.collapsesThrough = max(lane.collapsesThrough, plan.waiter.horizon)
        // A message that may have expired must not replace a valid one.
        guard !hasExpiryInDoubt(in: lanes) else { return .end }

        // 2. Read that far. Of the lanes that have more on disk, `leastRead` is the one whose reads have covered the
        //    fewest ids, or nil. All of the group's unread messages are cached up to `leastRead.scanned`.
        let leastRead = lanes.filter(\.isBehind).min { ($0.scanned, $0.key) < ($1.scanned, $1.key) }
        if let leastRead, leastRead.scanned < lane.collapsesThrough {
            let mayOutgrowCache = leastRead.isSearching || !queue.hasCacheSpace
            if mayOutgrowCache { collapseCached(in: leastRead, of: queue, watermark: plan.watermark) }
            // Lost messages after the latest valid one stay cached. If the cache is full as well, stop reading.
            let cachesOnlyLatest = leastRead.unread.count <= 1
            let canReadMore = cachesOnlyLatest || queue.hasCacheSpace
            if canReadMore { return .notLoaded(leastRead) }
        }
        // 3. Take the latest message, but none after `leastRead.scanned`, because an older one on disk could then be
        //    leased after it.
        guard let latest = latestAvailable(in: lanes, through: leastRead?.scanned) else {
            guard let leastRead else { return .end }
            return .notLoaded(leastRead)
        }
        for each in lanes { skipMessages(in: each, before: latest.message.id, for: &plan) }
        return .message(latest.message, latest.lane)
    }

    /// Adds the latest unread message of a retry's group in its place. Returns false if the retry must run after all.
    func addLatest(insteadOf retry: Message, to plan: inout LeasePlan) throws(LeasePlan.Interruption) -> Bool {
        // The state does not know the group of a packed retry, so that one would run after its replacement.
        guard context.state.open[plan.consumer.name]?.detailed[retry.id] != nil else { return false }
        let lanes = plan.queue.lanes.lanes(of: retry.lane.group)
        for lane in lanes {
            // A visit outside the round: the scheduler is not told, so the lane keeps its place.
            if try serve(Visit(flow: lane, allowance: 1, isFirst: false), for: &plan) > 0 { return true }
        }
        return plan.laneToRead != nil && lanes.contains(where: \.isSearching)
    }

    /// Closes and counts the earlier retries in the group of each unread message that a committed plan leases.
    func closeRetries(replacedBy plan: LeasePlan) {
        guard plan.consumer.counts.waiting > 0 else { return }
        let replaced = retries(replacedBy: plan).sorted()
        prefetcher.tracker.close(replaced, of: plan.consumer.name)
        countCollapse(of: replaced, from: plan.consumer.name)
    }

    private func retries(replacedBy plan: LeasePlan) -> [UInt64] {
        guard let open = context.state.open[plan.consumer.name] else { return [] }
        let latest = plan.messages.filter { open[$0.id] == nil && plan.consumer.settings.collapses($0.lane.group) }
        return latest.flatMap { message -> [UInt64] in
            open.activity(of: message.lane.group).waiting.ids().filter { $0 < message.id }
        }
    }

    /// Closes and counts collapsed messages that were never open, so that `OpenTracker` has nothing to update.
    func recordCollapse(of collapsed: [UInt64], from name: ExactText) {
        guard !collapsed.isEmpty else { return }
        context.write(.close(name, collapsed, isAck: false))
        countCollapse(of: collapsed, from: name)
    }

    /// Unlike `context.count`, this also counts for a consumer that is not watched.
    private func countCollapse(of collapsed: [UInt64], from name: ExactText) {
        guard !collapsed.isEmpty else { return }
        context.recordExit(of: collapsed, from: name, as: .collapsed)
        context.write(.count(name, Departures(collapsed: UInt64(collapsed.count))))
    }

    private func hasExpiryInDoubt(in lanes: [Lane]) -> Bool {
        guard context.trustedNow == nil else { return false }
        return lanes.contains { $0.unread.contains(where: context.isExpiryInDoubt) }
    }

    /// The newest cached message of these lanes that can be leased, up to an id if one is given.
    private func latestAvailable(in lanes: [Lane], through last: UInt64?) -> (message: Message, lane: Lane)? {
        var latest: (message: Message, lane: Lane)?
        for lane in lanes {
            guard let message = lastAvailable(in: lane, through: last ?? lane.scanned) else { continue }
            if let latest, latest.message.id > message.id { continue }
            latest = (message, lane)
        }
        return latest
    }

    /// The lane's newest cached message up to this id that is not lost (deleted, expired or beyond a retention limit).
    private func lastAvailable(in lane: Lane, through last: UInt64) -> Message? {
        lane.unread.last { $0.id <= last && prefetcher.loss(of: $0) == nil }
    }

    /// Makes the plan skip the lane's messages before this id. Each counts as collapsed, unless it is already lost.
    private func skipMessages(in lane: Lane, before id: UInt64, for plan: inout LeasePlan) {
        while let older = lane.firstUnplanned, older.id < id {
            plan.skip(older.id, in: lane, as: prefetcher.loss(of: older) ?? .collapsed)
        }
    }

    /// Frees cache space: closes the lane's cached messages before its latest valid one. A rollback does not undo this.
    private func collapseCached(in lane: Lane, of queue: DeliveryQueue, watermark: UInt64) {
        guard let last = lastAvailable(in: lane, through: lane.scanned) else { return }
        var collapsed: [UInt64] = []
        while let first = lane.unread.first, first.id < last.id {
            lane.removeFirst()
            collapsed.append(first.id)
            prefetcher.refresh(lane, of: queue.lanes, watermark: watermark)
        }
        if !collapsed.isEmpty { queue.lanes.markChanged(lane) }
        recordCollapse(of: collapsed, from: queue.name)
    }
}
