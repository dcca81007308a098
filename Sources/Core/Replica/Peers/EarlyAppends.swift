import TandemRaft

/// Holds appends that overtook their predecessors, which travel on other connections. Raft would reject them, and the
/// leader would have to send them again. To Raft, a held append is merely one that the network delayed.
struct EarlyAppends {
    private struct Held {
        let request: InboundRPC
        let previous: EntryID
        /// The last index of this log when the append arrived.
        let logEnd: LogIndex
        let deadline: Instant
    }

    /// Oldest first, and fewer than `appendsInFlightMax`.
    private var held: [Held] = []
    /// Where the log ended while an append waited in vain. Nothing is held until the log moves on: a leader that has
    /// trimmed the missing entries sends its snapshot only after a rejection.
    private var stalledEnd: LogIndex?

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
        guard node.lastIndex != stalledEnd else { return false }
        let deadline = now + node.settings.appendTimeout
        held.append(Held(request: request, previous: append.previous, logEnd: node.lastIndex, deadline: deadline))
        return true
    }

    /// Removes and returns an append whose predecessor has arrived.
    mutating func takeNext(after last: LogIndex) -> InboundRPC? {
        held.firstIndex { $0.previous.index <= last }.map { held.remove(at: $0).request }
    }

    /// Raft never sees an overdue append, because it would take it as a sign that the leader is still alive.
    mutating func rejectOverdue(now: Instant) {
        while let deadline, deadline <= now {
            let overdue = held.removeFirst()
            stalledEnd = overdue.logEnd
            overdue.request.respond(.unavailable("the preceding entries did not arrive in time"))
        }
    }

    mutating func takeAll() -> [InboundRPC] {
        defer { held = [] }
        return held.map(\.request)
    }
}
