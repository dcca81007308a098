import DequeModule
import TandemRaft

/// Maps tickets to values. Tickets are consecutive and mostly complete in order, so a queue needs no hashing.
struct TicketTable<Value> {
    private struct Slot {
        let ticket: UInt64
        let expiry: Instant
        var isEmpty = false
    }

    private var slots: Deque<Slot> = []
    /// The value of each slot. They are stored separately so that reading a slot does not copy its value.
    private var contents: Deque<Value?> = []
    private var lastTicket: UInt64 = 0
    private(set) var count = 0

    var values: [Value] { contents.compactMap { $0 } }

    /// - Parameter expiry: must not be earlier than the expiry of the previous value.
    mutating func add(_ value: consuming Value, expiry: Instant) -> Ticket {
        lastTicket += 1
        count += 1
        slots.append(Slot(ticket: lastTicket, expiry: expiry))
        contents.append(.some(value))
        return Ticket(lastTicket)
    }

    func contains(_ ticket: Ticket) -> Bool { position(of: ticket).map { !slots[$0].isEmpty } ?? false }

    mutating func remove(_ ticket: Ticket) -> Value? {
        guard let position = position(of: ticket), !slots[position].isEmpty else { return nil }
        count -= 1
        slots[position].isEmpty = true
        return contents[position].take()
    }

    /// Drops the values that have expired, and frees empty slots.
    mutating func prune(now: Instant) {
        while let first = slots.first, first.isEmpty || first.expiry <= now {
            if !first.isEmpty { count -= 1 }
            slots.removeFirst()
            contents.removeFirst()
        }
        // Compact the queue, because empty slots accumulate behind a long-waiting request.
        if slots.count > 2 * count + 1024 {
            slots.removeAll { $0.isEmpty }
            contents.removeAll { $0 == nil }
        }
    }

    private func position(of ticket: Ticket) -> Int? {
        guard ticket.rawValue <= lastTicket else { return nil }
        // Binary search. The ticket is exactly at the lower bound, unless later slots were pruned.
        var (low, high) = (max(0, slots.count - 1 - Int(lastTicket - ticket.rawValue)), slots.count)
        var probe = low
        while low < high {
            let found = slots[probe].ticket
            if found == ticket.rawValue { return probe }
            if found < ticket.rawValue { low = probe + 1 } else { high = probe }
            probe = (low + high) / 2
        }
        return nil
    }
}
