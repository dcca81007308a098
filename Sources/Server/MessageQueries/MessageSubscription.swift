import Synchronization

/// An event for a subscriber.
package enum FeedEvent: Sendable {
    /// New messages that match the filter.
    case messages(NewMessages)
    /// The log may have matching messages up to this id, which the subscriber must read itself.
    case stored(through: UInt64)
    /// All matching messages up to this id have been delivered.
    case passed(through: UInt64)
    /// The filter of some consumer has changed.
    case filterChanged
    /// This node is stopping or has lost its primary, so it may miss new messages.
    case cutOff
}

/// A subscription to new messages.
package final class MessageSubscription: Sendable {
    private let end: Mutex<(@Sendable () -> Void)?>
    /// How far the subscriber has been notified. It also advances over messages that don't match the filter.
    package let position: @Sendable () -> UInt64

    package init(position: @escaping @Sendable () -> UInt64, end: @escaping @Sendable () -> Void) {
        self.position = position
        self.end = Mutex(end)
    }

    /// Ends the subscription. Events in flight may still arrive. Thread-safe and idempotent.
    package func cancel() {
        let end = end.withLock { $0.take() }
        end?()
    }
}
