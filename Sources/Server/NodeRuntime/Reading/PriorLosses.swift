import TandemBroker
import TandemRetention

/// What limits had hidden or removed when a new stream read its first page. The stream has not missed those messages.
struct PriorLosses: Sendable {
    /// No later message counts.
    let through: UInt64
    /// The last message that the stream's filter may have lost to a limit.
    let lastRemoved: UInt64
    let limits: RuleLimits?
    let time: Timestamp

    func includes(hidden message: Message) -> Bool {
        guard message.id <= through, let limits else { return false }
        return !limits.visibility(of: message, at: time).isVisible
    }

    /// Also true if an older message was removed since, which the node can't tell from an earlier loss.
    func includesRemovals(through last: UInt64) -> Bool { last <= min(lastRemoved, through) }
}
