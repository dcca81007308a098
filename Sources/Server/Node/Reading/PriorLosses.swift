import TandemBroker
import TandemRetention

/// What limits had hidden or removed when a new stream read its first page. The stream has not missed those messages.
struct PriorLosses: Sendable {
    /// No later message counts.
    let through: UInt64
    let lastCarry: CompactionState.Position?
    let limits: RuleLimits?
    let time: Timestamp

    func includes(hidden message: Message) -> Bool {
        guard message.id <= through, let limits else { return false }
        return !limits.visibility(of: message, at: time).isVisible
    }

    /// False after any further carry, because it can remove an older message without changing `lastRemoved`.
    func includesRemovals(through lastRemoved: UInt64, in contents: LogContents) -> Bool {
        lastRemoved <= through && lastCarry != nil && lastCarry == contents.compaction.lastCarry
    }
}
