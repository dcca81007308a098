import DequeModule
import Messaging

/// The lanes of one active consumer.
///
/// The plain lane, of the messages without a group or priority, always exists. The others are *discovered* in id order,
/// from three sources:
///
///     stored cursors      a read of the message index      `arrivals`, in memory
///     ───────────────┬────────────────────────────────┬──────────────────────────▶ ids
///               `discovered`                     `unobserved`
///
/// Discovery moves `discovered` to the right, and past `unobserved` once no read is needed. No message after `frontier`
/// may be leased, because an undiscovered message of its group may precede it.
final class LaneSet {
    private struct Arrival {
        let id: UInt64
        let lane: LaneKey
        /// Nil if the cache had no space.
        var message: Message?
    }

    let plain: Lane
    /// All lanes, including the plain one. Decisions must not depend on the order of this dictionary, or of `cached`.
    private var byGroup: [ExactText: [Lane]]
    /// The number of lanes, apart from the plain one.
    private(set) var count = 0

    /// The stored cursors that have no `Lane` yet.
    private var restoring: SortedMap<LaneCursor, Void>.Iterator?
    /// Every lane that has an unread message up to this id is in the set, once `restoring` is nil.
    private(set) var discovered: UInt64
    /// Messages up to this id were applied without being added to `arrivals`. Only a read can discover their lanes.
    private(set) var unobserved: UInt64
    /// The messages after `unobserved` that are not plain, and whose lanes are not discovered yet, in id order.
    private var arrivals: [Arrival] = []
    private var lastArrival: UInt64 = 0
    var discovery = LaneDiscovery()

    let scheduler = DeficitRoundRobin<Lane>(priorities: LaneKey.priorities.count)
    /// For each priority that has had retries, whether they went first in its latest lease.
    var unreadGoesFirst: [UInt8: Bool] = [:]

    /// The lanes in `byGroup` whose `isChanged` is set. The plain lane is never among them.
    private var changed: [Lane] = []
    /// Whether a long search has made progress that is not stored yet.
    var hasUnsavedSearch = false

    /// Whether the consumer has a total of expired messages. Reads then return those too.
    var countsExpired = false
    /// The lost messages that the lanes have passed, but the stored position has not. They are counted in the batch
    /// that stores the position, so that a failover neither repeats nor loses the count.
    private(set) var losses = SortedMap<UInt64, JobOutcome>()

    /// Every lane other than the plain one that has cached messages, so that eviction need not visit all lanes.
    private var cached: [LaneKey: Lane] = [:]
    /// Counts the messages in the lanes and in `arrivals`.
    private let usage: CacheUsage

    init(_ stored: LaneCursors?, lastMessage: UInt64, usage: CacheUsage) {
        self.usage = usage
        plain = Lane(.plain, after: stored?.unreadAfter(in: .plain) ?? 0, lastMatch: lastMessage, usage: usage)
        byGroup = [plain.key.group: [plain]]
        discovered = stored?.frontier ?? 0
        unobserved = lastMessage
        restoring = stored?.byPosition.makeIterator()
        scheduler.activate(plain)
    }

    var all: some Sequence<Lane> { byGroup.values.joined() }
    var isRestored: Bool { restoring == nil }
    var needsDiscoveryRead: Bool { discovered < unobserved }
    /// The id through which all lanes are discovered; `.max` if that covers all applied messages.
    var frontier: UInt64 { needsDiscoveryRead ? discovered : arrivals.first.map { $0.id - 1 } ?? .max }
    /// No applied message after this id matches the consumer's filter.
    var lastMatch: UInt64 { max(plain.lastMatch, unobserved, lastArrival) }
    /// Whether the consumer certainly has no unread message.
    var isIdle: Bool { plain.isFinished && count == 0 && isRestored && frontier == .max }

    func lanes(of group: ExactText) -> [Lane] { byGroup[group] ?? [] }

    subscript(key: LaneKey) -> Lane? { key.isPlain ? plain : lanes(of: key.group).first { $0.key == key } }

    /// Call this when an open message of the group changes, its rate allows a lease, or its delay ends.
    func unblock(_ group: ExactText) {
        guard scheduler.blockedCount > 0 else { return }
        for lane in lanes(of: group) { scheduler.unblock(lane) }
    }

    /// Describes a count or list that disagrees with the lanes. See `LeasingInvariants`.
    var brokenInvariant: String? {
        let others = all.filter { $0 !== plain }
        guard others.count == count else { return "the lanes are miscounted" }
        let blockedCount = all.count { $0.state == .blocked }
        guard blockedCount == scheduler.blockedCount else { return "blocked lanes are miscounted" }
        guard others.count(where: \.isChanged) == changed.count else { return "a changed lane is not listed once" }
        let isEvictable = others.allSatisfy { $0.unread.isEmpty || cached[$0.key] === $0 }
        return isEvictable ? nil : "eviction would miss a lane"
    }

    // MARK: Discovery

    /// Creates the lanes of up to `limit` stored cursors. Returns whether all of them exist.
    func restore(limit: Int) -> Bool {
        guard restoring != nil else { return true }
        for _ in 0..<limit {
            guard let cursor = restoring?.next()?.key else {
                restoring = nil
                return true
            }
            if !cursor.lane.isPlain { scheduler.activate(add(cursor.lane, after: cursor.after, lastMatch: discovered)) }
        }
        return false
    }

    /// Records an applied message that is not plain.
    func recordArrival(_ id: UInt64, in lane: LaneKey, _ message: Message?) {
        lastArrival = id
        guard arrivals.count < DispatcherPart.stepsPerTurn else { return recordUnobserved(through: id) }
        arrivals.append(Arrival(id: id, lane: lane, message: message))
        usage.bytes += message?.approximateBytes ?? 0
    }

    func recordUnobserved(through id: UInt64) {
        uncacheArrivals { _ in true }
        arrivals = []
        unobserved = id
    }

    /// Moves the arrivals into their lanes, which keep up to `cachedMax` messages each.
    func discoverArrivals(cachedMax: Int) {
        guard !needsDiscoveryRead, !arrivals.isEmpty else { return }
        for arrival in arrivals {
            usage.bytes -= arrival.message?.approximateBytes ?? 0
            guard arrival.id > discovered else { continue }
            let lane = discover(arrival.lane, first: arrival.id, through: arrival.id)
            // A lane caches its messages without gaps, so this one must wait on disk if an earlier one does.
            let isNext = lane.scanned == arrival.id - 1
            if let message = arrival.message, isNext, lane.unread.count < cachedMax {
                append([message], to: lane, through: arrival.id)
            }
            discovered = arrival.id
        }
        arrivals.removeAll(keepingCapacity: true)
    }

    /// Records that the set has the lanes of all unread messages up to `id`.
    func markDiscovered(through id: UInt64) { discovered = max(discovered, id) }

    /// Adds the lanes that a read has found after `discovered`, or the first of them if too many are new.
    ///
    /// - Parameters:
    ///   - last: the last id that the read has checked.
    ///   - wanted: the last id that it was asked to check.
    func completeDiscovery(of found: [(lane: LaneKey, first: UInt64)], through last: UInt64, wanted: UInt64) {
        let lastAdded = found.filter { self[$0.lane] == nil }.dropFirst(LaneDiscovery.newLanesMax - 1).first
        let end = lastAdded?.first ?? last
        for (key, first) in found where first <= end { _ = discover(key, first: first, through: end) }
        markDiscovered(through: end)
        if end < wanted {
            hasUnsavedSearch = true
            discovery.recordPartialRead(wasTruncated: lastAdded != nil)
        } else {
            discovery = LaneDiscovery()
        }
    }

    private func discover(_ key: LaneKey, first: UInt64, through last: UInt64) -> Lane {
        let known = self[key]
        let lane = known ?? add(key, after: first - 1, lastMatch: 0)
        if known == nil { markChanged(lane) }
        // A lane that has read all its known messages has none before `first`, so no read needs to look there.
        if !lane.isBehind { lane.append([], through: max(lane.scanned, first - 1)) }
        lane.lastMatch = last
        scheduler.activate(lane)
        return lane
    }

    private func add(_ key: LaneKey, after: UInt64, lastMatch: UInt64) -> Lane {
        let lane = Lane(key, after: after, lastMatch: lastMatch, usage: usage)
        byGroup[key.group, default: []].append(lane)
        count += 1
        return lane
    }

    // MARK: Cursors

    func markChanged(_ lane: Lane) {
        guard !lane.isChanged, lane !== plain else { return }
        lane.isChanged = true
        changed.append(lane)
    }

    /// Records that a lane has passed a message that has expired or is beyond a limit.
    func recordLoss(of id: UInt64, as outcome: JobOutcome, in lane: Lane) {
        guard countsExpired || outcome == .beyondLimit else { return }
        losses.set(id, outcome)
        markChanged(lane)
        // Unlike an expired message, it stays in the backlog until the stored position passes it.
        if outcome == .beyondLimit { hasUnsavedSearch = true }
    }

    /// Removes and returns the losses up to an id that meet a condition.
    func takeLosses(through last: UInt64, where isTaken: (UInt64) -> Bool = { _ in true }) -> [(
        key: UInt64, value: JobOutcome
    )] {
        let taken = losses.prefix { $0.key <= last }.filter { isTaken($0.key) }
        for (id, _) in taken { losses.remove(id) }
        return taken
    }

    /// The cursors of the lanes that have changed, except the plain one. Removes the finished lanes.
    func takeChanges() -> [LaneCursor] {
        defer { changed.removeAll(keepingCapacity: true) }
        return changed.map { lane in
            lane.isChanged = false
            if lane.unread.isEmpty { cached[lane.key] = nil }
            guard lane.isFinished else { return LaneCursor(lane: lane.key, after: lane.position) }
            remove(lane)
            return LaneCursor(lane: lane.key, after: LaneCursor.finished)
        }
    }

    /// Removes the finished lanes. None of them may have a stored cursor.
    func removeFinished() {
        for lane in changed where lane.isFinished { remove(lane) }
        changed.removeAll(where: \.isFinished)
        scheduler.removeAll { $0.isFinished && $0 !== plain }
    }

    private func remove(_ lane: Lane) {
        cached[lane.key] = nil
        scheduler.forget(lane)
        // The lane may still be scheduled. It must not be reported again, because its key may be reused.
        lane.isChanged = true
        let others = lanes(of: lane.key.group).filter { $0 !== lane }
        byGroup[lane.key.group] = others.isEmpty ? nil : others
        count -= 1
    }

    // MARK: Cache

    func append(_ messages: [Message], to lane: Lane, through id: UInt64) {
        lane.append(messages, through: id)
        if !messages.isEmpty, lane !== plain { cached[lane.key] = lane }
    }

    func evict(_ removal: Removal) {
        plain.evict(removal)
        for lane in cached.values { lane.evict(removal) }
        uncacheArrivals(where: removal.contains)
    }

    func clearCache() {
        plain.clearCache()
        for lane in cached.values { lane.clearCache() }
        cached = [:]
        uncacheArrivals { _ in true }
    }

    var cachedBytes: Int {
        (all.flatMap(\.unread) + arrivals.compactMap(\.message)).reduce(0) { $0 + $1.approximateBytes }
    }

    private func uncacheArrivals(where isUncached: (UInt64) -> Bool) {
        for position in arrivals.indices where isUncached(arrivals[position].id) {
            usage.bytes -= arrivals[position].message.take()?.approximateBytes ?? 0
        }
    }
}
