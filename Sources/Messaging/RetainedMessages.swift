/// Counts the retained messages. Ids are log indexes and most entries are messages, so only the others are recorded.
struct RetainedMessages: Hashable, Sendable {
    /// Entries up to this one are no longer kept.
    private(set) var after: UInt64
    /// The last message among them; 0 if there was none.
    private(set) var lastForgotten: UInt64
    /// The last entry.
    private(set) var end: UInt64
    /// The entries after `after` that are no messages, in their order.
    private(set) var others: [UInt64]

    init(after: UInt64 = 0, lastForgotten: UInt64 = 0, end: UInt64? = nil, others: [UInt64] = []) {
        self.after = after
        self.lastForgotten = lastForgotten
        self.end = end ?? after
        self.others = others
    }

    var count: UInt64 { end - after - UInt64(others.count) }

    /// The id of the first message; nil if there is none.
    var first: UInt64? {
        var first = after + 1
        for other in others {
            guard other == first else { break }
            first += 1
        }
        return first <= end ? first : nil
    }

    mutating func add(isMessage: Bool) {
        end += 1
        if !isMessage { others.append(end) }
    }

    /// - Parameter index: an entry that was added, or one before.
    mutating func forget(through index: UInt64) {
        guard index > after else { return }
        let gone = others.prefix { $0 <= index }
        var last = index
        for other in gone.reversed() {
            guard other == last else { break }
            last -= 1
        }
        if last > after { lastForgotten = last }
        others.removeFirst(gone.count)
        after = index
    }

    /// The last entry that must go so that at most `limit` messages are left.
    func excess(over limit: UInt64) -> UInt64 {
        guard count > limit else { return after }
        var last = end - limit
        for other in others.reversed() {
            guard other > last else { break }
            last -= 1
        }
        return last
    }
}
