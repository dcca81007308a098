/// How many messages a lane supplies in one turn. They share a search, a read and a cursor.
///
/// Turns become shorter only after a whole round. Otherwise workers with different batch sizes could keep giving the
/// short turns to the same lanes.
struct TurnLength {
    static let limit = 25

    private(set) var value = 1
    private var messagesLeft = 0

    /// Adapts to a lease of up to `wanted` messages.
    mutating func update(wanted: Int, _ settings: ConsumerSettings, laneCount: Int) {
        let groupLimit = min(settings.groupLimit ?? .max, settings.ratePerGroup?.count ?? .max)
        let length = settings.collapse ? 1 : max(min(wanted / 4, Self.limit, groupLimit), 1)
        guard length >= value || messagesLeft <= 0 else { return }
        value = length
        messagesLeft = wanted + length * laneCount
    }

    mutating func record(leased count: Int) { messagesLeft -= count }
}
