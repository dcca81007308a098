import Synchronization

/// An event for a subscriber.
package enum FeedEvent: Sendable {
    /// New messages that fit the filter.
    case messages(NewMessages)
    /// The log may have messages that fit, up to here.
    case stored(through: UInt64)
    /// All messages that fit, up to here, have been told.
    case passed(through: UInt64)
    /// This node stops, or has lost its primary, so it may miss news.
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

    /// Ends the subscription; calls that are under way still arrive. Any thread, any number of times.
    package func cancel() {
        let end = end.withLock { end in
            defer { end = nil }
            return end
        }
        end?()
    }
}
