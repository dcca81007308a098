import Messaging

/// Implements `collapse`: when a group's turn comes, a plan takes its latest unread message and passes the others.
///
/// The passed messages are counted in the batch that stores the lanes' cursors, so that a failover neither repeats nor
/// loses the count.
final class Collapser: DispatcherPart {
    /// How many messages each lane may cache, because a lease must see all of them.
    static let lanePrefetch: Int = 100

    private let positions: LanePositions

    init(_ positions: LanePositions) {
        self.positions = positions
        super.init(positions.context)
    }

    /// Adds the latest message of the lane's group to the plan, or returns the lane that must be read to find it.
    ///
    /// - Parameters:
    ///   - horizon: the messages up to this id must be considered.
    ///   - isDue: whether a message has waited for the consumer's `delay`. Only the lane's first one must have, so that
    ///     a steady stream can't postpone its group.
    func addLatest(
        inGroupOf lane: Lane,
        to plan: inout LeasePlan,
        _ queue: DeliveryQueue,
        horizon: UInt64,
        isDue: (Message) -> Bool
    ) -> Lane? {
        let lanes = queue.lanes.lanes(of: lane.key.group)
        guard lanes.allSatisfy({ $0.planned == 0 }) else { return nil }
        let floor = positions.unreadFloor(of: plan.consumer)
        for each in lanes { positions.refresh(each, of: queue.lanes, floor: floor) }
        if !lane.isCollapsing {
            guard let first = lane.unread.first else { return lane.isBehind ? lane : nil }
            guard isDue(first) else { return nil }
            lane.collapsesThrough = lanes.map(\.lastMatch).max() ?? 0
        }
        lane.collapsesThrough = max(lane.collapsesThrough, horizon)
        // A message that may have expired must not replace a valid one.
        guard trustedNow != nil || !lanes.contains(where: { $0.unread.contains(where: context.isExpiryInDoubt) })
        else { return nil }

        let behind = lanes.filter(\.isBehind).min { ($0.scanned, $0.key) < ($1.scanned, $1.key) }
        // All of the group's messages up to this id are cached. A later one could be followed by an older one.
        let known = behind?.scanned ?? .max
        if let behind, known < lane.collapsesThrough {
            if behind.isSearching || !queue.hasCacheSpace { dropSuperseded(in: behind, of: queue, floor: floor) }
            // Expired and deleted messages after the last valid one stay cached, so the cache limits the search.
            if behind.unread.count <= 1 || queue.hasCacheSpace { return behind }
        }
        let candidates = lanes.compactMap { each in lastAvailable(in: each, through: known).map { (each, $0) } }
        guard let (source, latest) = candidates.max(by: { $0.1.id < $1.1.id }) else { return behind }
        for each in lanes { pass(each, before: latest.id, in: &plan) }
        plan.add(latest, from: source)
        return nil
    }

    /// Closes and counts collapsed messages. Unlike most totals, this one does not require `keep`.
    func record(_ collapsed: [UInt64], of name: ExactText) {
        guard !collapsed.isEmpty else { return }
        context.write(.close(name, collapsed, isAck: false))
        context.recordExit(of: collapsed, from: name, as: .collapsed)
        context.write(.count(name, Departures(collapsed: UInt64(collapsed.count))))
    }

    private func lastAvailable(in lane: Lane, through last: UInt64) -> Message? {
        lane.unread.last { $0.id <= last && !positions.isUnavailable($0) }
    }

    private func pass(_ lane: Lane, before id: UInt64, in plan: inout LeasePlan) {
        while let message = lane.firstUnplanned, message.id < id {
            plan.pass(firstOf: lane)
            if !positions.isUnavailable(message) {
                plan.collapsed.append(message.id)
            } else if let outcome = positions.loss(of: message) {
                plan.losses.append((message.id, outcome, lane))
            }
        }
    }

    /// Makes progress without a lease, in a lane that is too long for the cache.
    private func dropSuperseded(in lane: Lane, of queue: DeliveryQueue, floor: UInt64) {
        guard let last = lastAvailable(in: lane, through: .max) else { return }
        var collapsed: [UInt64] = []
        while let first = lane.unread.first, first.id < last.id {
            lane.removeFirst()
            collapsed.append(first.id)
            positions.refresh(lane, of: queue.lanes, floor: floor)
        }
        if !collapsed.isEmpty { queue.lanes.markChanged(lane) }
        record(collapsed, of: queue.name)
    }
}
