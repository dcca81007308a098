import Messaging
import TandemConsumers

extension WindowUpdate {
    /// A window while it moves: its old end, and the tally of the messages after that.
    struct Edge {
        let key: WindowKey
        let rule: RetentionRule
        var after: UInt64
        var tally = Tally()

        /// The size that an empty window assumes for its messages.
        private static let assumedBytes = 100

        var amount: Amount { key.kind.amount(of: tally, under: rule) }
        var isFull: Bool { amount.fills(rule.limits) }

        /// Estimates how many messages must enter or leave.
        var distance: Int {
            let averageSize = amount.messages > 0 ? max(1, amount.bytes / amount.messages) : Self.assumedBytes
            let countLimits = [rule.limits.maxMessages, rule.limits.maxBytes.map { $0 / UInt64(averageSize) }]
            let fitting = countLimits.compactMap { $0 }.min() ?? 0
            return abs(Int(clamping: fitting) - amount.messages)
        }

        mutating func add(_ charge: Charge, sign: Charge.Sign, in ledger: UsageLedger) {
            guard charge.category != .finished, !ledger.hasEnded(charge) else { return }
            tally[charge.category] += charge.amount(sign)
        }
    }
}
