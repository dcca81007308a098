import TandemBroker
import TandemCoding

/// The older dead letters of a consumer, in eight bytes each. Only the id, attempt count and expiry are kept.
struct PackedMessages: Sendable {
    /// A row's time is the expiry, rounded up so that no message is dropped early. Its tag is the number of attempts.
    private(set) var dead = PackedIDs()
    /// Redriven dead letters. They stay packed until they are leased, so that a redrive does not grow the state.
    private(set) var redriven = PackedIDs()
    /// The time of the earliest unfinished redrive.
    private(set) var redrivenAt = Timestamp.latest

    private static let never = UInt32.max

    init() {}

    var isEmpty: Bool { dead.isEmpty && redriven.isEmpty }
    var encodedSize: Int { isEmpty ? 0 : 14 + dead.encodedSize + redriven.encodedSize }
    var firstID: UInt64? { lesser(dead.firstID, redriven.firstID) }

    var firstExpiry: Timestamp? { lesser(dead.earliestSecond, redriven.earliestSecond).flatMap(Self.expiry) }

    private static func expiry(_ second: UInt32) -> Timestamp? {
        second == never ? nil : Timestamp(packedSecond: second)
    }

    subscript(id: UInt64) -> OpenMessage? {
        guard let row = dead[id] ?? redriven[id] else { return nil }
        let isDead = dead[id] != nil
        let time = isDead ? Timestamp(millisecondsSinceEpoch: 0) : redrivenAt
        return OpenMessage(
            id: id,
            state: isDead ? .dead : .waiting,
            attempt: Int(row.tag),
            stamp: .zero,
            since: time,
            until: time,
            expires: Self.expiry(row.second)
        )
    }

    /// Returns up to `limit` ids per state, unsorted. A nil `state` selects both dead and redriven messages.
    func ids(_ state: OpenMessage.State?, after: UInt64 = 0, through: UInt64 = .max, limit: Int) -> [UInt64] {
        var rows: [PackedIDs.Row] = []
        if state == nil || state == .dead { rows += dead.rows(after: after, through: through, limit: limit) }
        if state == nil || state == .waiting { rows += redriven.rows(after: after, through: through, limit: limit) }
        return rows.map(\.id)
    }

    /// Up to `limit` ids of each state that have expired.
    func expired(by time: Timestamp, limit: Int) -> [UInt64] {
        let last = min(time.packedSecond, Self.never - 1)
        return (dead.earliest(through: last, limit: limit) + redriven.earliest(through: last, limit: limit)).map(\.id)
    }

    mutating func insert(_ message: OpenMessage) {
        let second = message.expires?.adding(.milliseconds(999)).packedSecond ?? Self.never
        let row = PackedIDs.Row(second: second, id: message.id, tag: UInt32(clamping: message.attempt))
        guard message.state != .dead else { return dead.insert(row) }
        if redriven.isEmpty { redrivenAt = message.until }
        redriven.insert(row)
    }

    mutating func remove(_ id: UInt64) {
        dead.remove(id)
        redriven.remove(id)
    }

    mutating func remove(through last: UInt64) {
        dead.remove(through: last)
        redriven.remove(through: last)
    }

    func encode(into bytes: inout [UInt8]) {
        dead.encode(into: &bytes)
        redriven.encode(into: &bytes)
        bytes.append(time: redriven.isEmpty ? nil : redrivenAt)
    }

    init(from reader: inout ByteReader) throws(ByteCodingError) {
        dead = try PackedIDs(from: &reader)
        redriven = try PackedIDs(from: &reader)
        redrivenAt = try reader.time()
    }
}

/// The lesser of the values that are not nil.
@inlinable package func lesser<Value: Comparable>(_ one: Value?, _ other: Value?) -> Value? {
    one.map { min($0, other ?? $0) } ?? other
}
