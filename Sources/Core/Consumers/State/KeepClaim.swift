package import Messaging

/// The messages that a `keep` consumer protects. Those between the two ids depend on its lanes and open messages.
package struct KeepClaim {
    package let filter: MessageFilter
    /// The consumer has handled every message up to this id.
    package let handledThrough: UInt64
    /// The consumer has read no message after this id.
    package let unreadAfter: UInt64
}

extension ConsumerState {
    package func keeps(_ name: ExactText) -> Bool { keeping[name] != nil }

    /// Nil unless the consumer exists and has `keep`.
    package func claim(of name: ExactText) -> KeepClaim? {
        guard keeps(name), let consumer = table[name] else { return nil }
        let position = unreadAfter(consumer)
        return KeepClaim(
            filter: consumer.settings.filter,
            handledThrough: min(position, max(open[name]?.firstID ?? .max, 1) - 1),
            unreadAfter: max(position, frontier(of: consumer))
        )
    }
}
