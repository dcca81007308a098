package import TandemCoding

/// Stored messages that one filter can't describe, such as "all to `mail.*`, except those that a queue has handled".
///
/// Unlike the set operations of `MessageFilter`, these are exact.
///
/// It is an immutable class, because a takeover copies thousands of sets, and a filter is expensive to copy.
package final class MessageSet: Sendable {
    /// Every message of the set matches this filter, which has neither periods nor exceptions.
    package let filter: MessageFilter
    /// If there is a position, it has passed every message of the set.
    package let position: QueuePosition?
    /// No message of the set is in one of these.
    package let exceptions: [MessageSet]
    /// The number of levels of exceptions.
    private let depth: Int
    /// The number of sets, including this one and the exceptions of all levels.
    private let size: Int

    /// Bounds the recursion, and the time to check a message.
    package static let depthMax: Int = 16
    private static let sizeMax: Int = 256

    package init(_ filter: MessageFilter, passedBy position: QueuePosition? = nil, except: [MessageSet] = []) {
        assert(filter.periods.isEmpty && filter.exceptions.isEmpty, "a set's filter applies to all ids")
        self.filter = filter
        self.position = position
        exceptions = except
        depth = except.reduce(0) { max($0, $1.depth + 1) }
        size = except.reduce(1) { $0 + $1.size }
    }

    /// Only queues that continue each other many times without running their jobs have such sets.
    var isTooComplex: Bool { depth >= Self.depthMax || size > Self.sizeMax }

    private var isOnlyFilter: Bool { position == nil && exceptions.isEmpty }

    package func contains(_ envelope: Envelope, id: UInt64) -> Bool {
        filter.matches(envelope) && position?.hasPassed(id, in: envelope.lane) != false
            && !exceptions.contain(envelope, id: id)
    }

    /// The same messages, with the narrowest filter that the exceptions allow. Nil if they leave nothing of it.
    package var simplified: MessageSet? { exceptions.isEmpty ? self : narrowed(to: filter) }

    /// Nil if no message can be left.
    package func subtracting(_ other: MessageSet?) -> MessageSet? {
        guard let other, filter.overlaps(other.filter) else { return self }
        if other.isOnlyFilter, filter.canExclude(other.filter) { return narrowed(to: filter.subtracting(other.filter)) }
        // Subtracting "all except these" leaves those.
        let isComplement = other.position == nil && other.exceptions.count == 1 && other.exceptions[0].position == nil
        if isComplement, filter.isWithin(other.filter) { return intersection(other.exceptions[0]) }
        guard !exceptions.contains(other) else { return self }
        return MessageSet(filter, passedBy: position, except: exceptions + [other])
    }

    package func subtracting(filters: [MessageFilter?]) -> MessageSet? {
        filters.reduce(self) { rest, filter in rest?.subtracting(filter.map { MessageSet($0) }) }
    }

    /// Nil if there can't be any message in both.
    package func intersection(_ other: MessageSet?) -> MessageSet? {
        guard let other else { return nil }
        assert(other.position == nil, "only exceptions have positions")
        return other.exceptions.reduce(narrowed(to: other.filter)) { rest, exception in rest?.subtracting(exception) }
    }

    /// The messages that also match a filter, simplified; nil if there can't be any.
    package func narrowed(to other: MessageFilter?) -> MessageSet? {
        guard let shared = filter.narrowed(to: other) else { return nil }
        return exceptions.reduce(MessageSet(shared, passedBy: position)) { rest, exception in
            rest?.subtracting(exception.narrowed(to: rest?.filter))
        }
    }

    /// The messages of all sets; nil if there is no set. Its filter covers all of theirs, and it is not simplified.
    ///
    /// - Parameter bound: if it covers all sets, the filter is no wider.
    package static func union(_ sets: [MessageSet?], within bound: MessageFilter? = nil) -> MessageSet? {
        let parts = sets.compactMap { $0 }
        assert(parts.allSatisfy { $0.position == nil }, "only exceptions have positions")
        guard let first = parts.first, parts.count > 1 else { return parts.first }
        let filters = parts.map(\.filter)
        var covering = filters.reduce(first.filter) { $0.covering($1) }
        if filters.allSatisfy({ $0.isWithin(bound) }) { covering = covering.narrowed(to: bound) ?? covering }
        // This exception is always small. So a period that drops the other one still has no foreign recipient.
        let inNoFilter = MessageSet(covering).subtracting(filters: filters)
        let simplified = parts.compactMap(\.simplified)
        let inNoPart =
            parts.allSatisfy(\.isOnlyFilter) ? nil : simplified.reduce(MessageSet(covering)) { $0?.subtracting($1) }
        return MessageSet(covering, except: [inNoFilter, inNoPart].compactMap { $0 })
    }
}

extension MessageSet: Hashable {
    package static func == (left: MessageSet, right: MessageSet) -> Bool {
        if left === right { return true }
        return left.size == right.size && left.filter == right.filter && left.position == right.position
            && left.exceptions == right.exceptions
    }

    package func hash(into hasher: inout Hasher) {
        hasher.combine(filter)
        hasher.combine(size)
    }
}

extension [MessageSet] {
    func contain(_ envelope: Envelope, id: UInt64) -> Bool { contains { $0.contains(envelope, id: id) } }
}

/// How far a queue had come in each of its lanes.
package struct QueuePosition: Equatable, Sendable {
    /// The position in the lanes without a cursor.
    package let frontier: UInt64
    /// The sum of the ids below. Equality compares it before them, and so rarely needs to visit them.
    private let checksum: UInt64
    /// The key is the `fingerprint` of a lane, so that an erasure need not remove the names of groups here.
    package let cursors: [Fingerprint: UInt64]
    /// The ids that the queue has not passed, wherever its cursors are.
    package let pending: Set<UInt64>

    package init(frontier: UInt64, cursors: [Fingerprint: UInt64] = [:], pending: Set<UInt64> = []) {
        self.frontier = frontier
        self.cursors = cursors
        self.pending = pending
        checksum = cursors.values.reduce(0, &+) &+ pending.reduce(0, &+)
    }

    func hasPassed(_ id: UInt64, in lane: LaneKey) -> Bool {
        guard id <= frontier, !pending.contains(id) else { return false }
        return cursors.isEmpty || id <= cursors[lane.fingerprint] ?? frontier
    }

}

extension LaneKey {
    package var fingerprint: Fingerprint { Fingerprint(of: ([priority] + group.text.utf8)[...]) }
}
