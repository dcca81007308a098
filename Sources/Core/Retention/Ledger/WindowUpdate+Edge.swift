import TandemBroker
import TandemConsumers

extension WindowUpdate {
    /// A window while it moves: its old end, and the tally of the messages after that. `WindowUpdate` moves it one
    /// message at a time, and then stores `after` in the ledger's `LimitWindow`.
    struct Edge {
        let key: WindowKey
        let rule: RetentionRule
        /// The window has the recipient's messages after this id.
        var after: UInt64
        var tally = Tally()

        /// The size that an empty window assumes for its messages.
        private static let assumedBytes = 100

        /// The part of the tally that counts towards the rule's size limit.
        var amount: Amount { key.kind.amount(of: tally, under: rule) }
        var isFull: Bool { amount.fills(rule.limits) }

        /// Estimates how many messages must enter or leave until the window just fills the limit.
        var distance: Int {
            let averageSize = amount.messages > 0 ? max(1, amount.bytes / amount.messages) : Self.assumedBytes
            let countLimits = [rule.limits.maxMessages, rule.limits.maxBytes.map { $0 / UInt64(averageSize) }]
            let fitting = countLimits.compactMap { $0 }.min() ?? 0
            return abs(Int(clamping: fitting) - amount.messages)
        }

        /// Counts a message that enters (`.plus`) or leaves (`.minus`).
        mutating func add(_ charge: Charge, sign: Charge.Sign, in ledger: UsageLedger) {
            tally[ledger.hasEnded(charge) ? .finished : charge.category] += charge.amount(sign)
        }
    }
}
