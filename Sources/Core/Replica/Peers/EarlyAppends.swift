import Raft

/// Holds appends that overtook their predecessors, which travel on other connections. Raft would reject them, and the
/// leader would have to send them again. To Raft, a held append is merely one that the network delayed.
struct EarlyAppends {
    private struct Held {
        let request: InboundRPC
        let previous: EntryID
        let deadline: Instant
    }

    /// Oldest first, and fewer than `appendsInFlightMax`.
    private var held: [Held] = []

    /// When `rejectOverdue` is next due.
    var deadline: Instant? { held.first?.deadline }

    /// - Returns: whether the request is now held. If not, the caller must handle it.
    mutating func hold(_ request: InboundRPC, for node: RaftNode, now: Instant) -> Bool {
        guard case .appendEntries(let append) = request.request, append.previous.index > node.lastIndex else {
            return false
        }
        // Until this log has an entry of its term, the leader may be probing for the end, and needs the rejection.
        let isPipelined = append.term == node.lastEntry.term && request.from.id == node.leader
        guard isPipelined, held.count + 1 < node.settings.appendsInFlightMax else { return false }
        held.append(Held(request: request, previous: append.previous, deadline: now + node.settings.appendTimeout))
        return true
    }

    /// Removes and returns an append whose predecessor has arrived.
    mutating func takeNext(after last: LogIndex) -> InboundRPC? {
        held.firstIndex { $0.previous.index <= last }.map { held.remove(at: $0).request }
    }

    /// Raft never sees an overdue append, because it would take it as a sign that the leader is still alive.
    mutating func rejectOverdue(now: Instant) {
        while let deadline, deadline <= now {
            held.removeFirst().request.respond(.unavailable("the preceding entries did not arrive in time"))
        }
    }

    mutating func takeAll() -> [InboundRPC] {
        defer { held = [] }
        return held.map(\.request)
    }
}
