/// Counts the retained messages. Ids are log indexes, so a sparse bitmap of the non-message entries is enough.
struct RetainedMessages: Hashable, Sendable {
    /// 64 entries, at least one of which is not a message.
    struct Block: Hashable, Sendable {
        /// A multiple of 64.
        var start: UInt64
        /// Bit `n` is set if entry `start + n` is retained and is not a message.
        var bits: UInt64

        var count: UInt64 { UInt64(bits.nonzeroBitCount) }
        var indexes: [UInt64] { (0..<64).filter { bits >> $0 & 1 == 1 }.map { start + $0 } }

        /// The part of the block up to `index`, which must not be before `start`.
        func prefix(through index: UInt64) -> Block { Block(start: start, bits: bits & ~(~1 << (index - start))) }
    }

    /// Only the messages after this entry are counted. See `LogContents`.
    private(set) var floor: UInt64
    /// The id of the last message at or before `floor`; 0 if there is none.
    private(set) var lastAtFloor: UInt64
    /// The last entry.
    private(set) var end: UInt64
    private(set) var others: [Block] = []
    private(set) var count: UInt64 = 0
    /// The id of the first message; nil if there is none.
    private(set) var first: UInt64?

    init(floor: UInt64 = 0, lastAtFloor: UInt64 = 0) {
        self.floor = floor
        self.lastAtFloor = lastAtFloor
        end = floor
    }

    /// Returns nil if the blocks do not fit between `floor` and `end`.
    init?(floor: UInt64, lastAtFloor: UInt64, end: UInt64, others: [Block]) {
        let otherCount = others.reduce(0) { $0 + $1.count }
        guard floor <= end, end <= Int64.max, otherCount <= end - floor else { return nil }
        self.init(floor: floor, lastAtFloor: lastAtFloor)
        self.end = end
        self.others = others
        count = end - floor - otherCount
        first = message(skipping: 0)
    }

    mutating func add(isMessage: Bool) {
        end += 1
        guard isMessage else { return others.add(end) }
        count += 1
        if first == nil { first = end }
    }

    /// - Parameter index: at most `end`.
    mutating func forget(through index: UInt64) {
        guard index > floor else { return }
        let gone = count(through: index)
        if gone > 0, let last = message(skipping: gone - 1) { lastAtFloor = last }
        first = message(skipping: gone)
        others.removeFirst(others.prefix { $0.start <= index && $0.prefix(through: index) == $0 }.count)
        if let block = others.first, block.start <= index { others[0].bits ^= block.prefix(through: index).bits }
        count -= gone
        floor = index
    }

    /// The last entry that must be deleted so that at most `limit` messages remain.
    func excess(over limit: UInt64) -> UInt64 {
        guard count > limit else { return floor }
        return message(skipping: count - limit).map { $0 - 1 } ?? end
    }

    func first(after index: UInt64) -> UInt64? { index <= floor ? first : message(skipping: count(through: index)) }

    func last(through index: UInt64) -> UInt64? {
        let count = index > floor ? count(through: index) : 0
        return count > 0 ? message(skipping: count - 1) : nil
    }

    private func count(through index: UInt64) -> UInt64 {
        others.prefix { $0.start <= index }.reduce(index - floor) { $0 - $1.prefix(through: index).count }
    }

    /// The id of the message that follows the first `skipped` ones.
    private func message(skipping skipped: UInt64) -> UInt64? {
        guard skipped < count else { return nil }
        var id = floor + 1 + skipped
        for block in others {
            guard block.start <= id else { break }
            if id + block.count > block.start + 63 {
                id += block.count
            } else {
                for other in block.indexes where other <= id { id += 1 }
            }
        }
        return id
    }
}

extension [RetainedMessages.Block] {
    /// Adds an index that is greater than all others.
    mutating func add(_ index: UInt64) {
        if last?.start != index & ~63 { append(Element(start: index & ~63, bits: 0)) }
        self[count - 1].bits |= 1 << (index & 63)
    }
}
