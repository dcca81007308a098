package import Messaging

extension ConsumerState {
    /// A backward seek replays messages with the current filter. A period stays if its jobs need it.
    ///
    /// - Returns: nil if the periods stay as they are.
    package func periods(of consumer: Consumer, afterSeekTo target: UInt64) -> [MessageFilter.Period]? {
        let position = unreadAfter(consumer)
        let handled = retentionHold(of: consumer.name)
        let passed = consumer.periods.prefix { period in
            guard let filter = period.filter else { return period.through < .max }
            // The seek makes open jobs unread, so a narrower filter would lose them.
            let isCovered = filter.subtracting(consumer.settings.filter) == nil
            return period.through <= (isCovered ? position : handled)
        }
        guard let last = passed.last?.through, target < min(last, position) else { return nil }
        let pending = Array(consumer.periods.dropFirst(passed.count))
        return pending.isEmpty ? [] : [.init(consumer.settings.filter, through: last)] + pending
    }
}
