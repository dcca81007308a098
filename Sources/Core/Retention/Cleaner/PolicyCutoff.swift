import Messaging
import TandemStateMachine
import TandemStorage

/// Finds the last id that the policy's `maxMessages` and `maxAge` remove.
struct PolicyCutoff {
    let broker: Broker
    let log: SegmentedLog
    /// The cutoff of `maxMessages` from a `LimitScan`. Nil if every message counts towards that limit.
    var scanned: UInt64?

    /// Returns 0 if they remove nothing.
    ///
    /// - Parameter now: nil if the clock may be wrong.
    func last(under policy: RetentionPolicy, now: Timestamp?) throws -> UInt64 {
        let excess = try policy.maxMessages.map { try scanned ?? last(keeping: $0) } ?? 0
        guard let age = policy.maxAge, let now = now?.millisecondsSinceEpoch, age < now else { return excess }
        let oldest = Timestamp(millisecondsSinceEpoch: now - age)
        return max(excess, try LogContents(broker).place(before: oldest, through: broker.appliedIndex, in: log))
    }

    /// The last id to remove so that `most` messages remain.
    private func last(keeping most: UInt64) throws -> UInt64 {
        guard broker.messageCount - broker.directory.messageCount < most else { return broker.excess(over: most) }
        guard broker.messageCount > most else { return 0 }
        // Count from the oldest block, because the excess is usually small.
        var excess = Int(broker.messageCount - most)
        for block in broker.directory.blocks {
            let count = Int(block.summary.messageCount)
            if excess <= count {
                return try LogContents(broker).read(block, in: log).items.filter(\.isMessage)[excess - 1].id
            }
            excess -= count
        }
        return 0
    }
}
