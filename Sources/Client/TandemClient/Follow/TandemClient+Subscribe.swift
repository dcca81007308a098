public import Messaging

extension TandemClient {
    /// Where a subscription starts.
    public enum SubscriptionStart: Hashable, Sendable {
        /// After the message with this id. With 0, at the oldest message.
        case after(UInt64)
        /// With the messages that are stored once the subscription is first online.
        case latest
        /// At a point in time, which may be in the future.
        case since(StartTime)
    }

    /// An element of a subscription.
    public enum SubscriptionEvent: Hashable, Sendable {
        /// The next message. Each arrives once, in id order.
        case message(Message)
        /// Messages up to this id were removed, so the subscription may have missed some. It continues after this id,
        /// which can be lower than that of the last message if the cluster has lost data.
        case gap(through: UInt64)
        /// The subscription is connected: for the first time, or after `offline`. Missed messages follow.
        case online
        /// The subscription has had no connection for two seconds, and keeps trying. It reports each outage once,
        /// with the error of its latest attempt.
        case offline(TandemError)
    }

    /// Subscribes to messages, and reports gaps and the state of the connection.
    ///
    /// ```swift
    /// for try await event in client.subscribe(matching: ReadFilter(recipients: ["bob"]), from: .latest) {
    ///     switch event {
    ///     case .message(let message): print(message.content)
    ///     case .gap: print("some messages were removed")
    ///     case .online: print("online")
    ///     case .offline(let reason): print("offline: \(reason.message)")
    ///     }
    /// }
    /// ```
    ///
    /// The subscription outlasts any outage, also at its start. A failed token fetch, an invalid certificate and a
    /// proxy's own response count as outages, because a phone meets them in other networks. It notices a silent
    /// connection by ``Configuration/keepAlive``, and makes no requests while it is idle.
    ///
    /// The sequence throws `.rejected` if the cluster or the token provider rejects the subscription, `.closed` after
    /// ``close()``, and `.invalidResponse` if it can't decode a node's event. Cancelling the task ends it without an
    /// error. With the package trait `ServiceLifecycle`, so does a graceful shutdown of the task's `ServiceGroup`.
    ///
    /// It applies backpressure, so it reports a change of state only while the caller waits for an event. It skips
    /// messages that expire before the caller consumes them.
    ///
    /// - Parameters:
    ///   - filter: Selects the messages.
    ///   - start: Where to start. To resume after a relaunch, pass the id of the last message or gap in `.after`.
    public func subscribe(
        matching filter: ReadFilter,
        from start: SubscriptionStart = .after(0)
    ) -> AsyncThrowingStream<SubscriptionEvent, any Error> {
        let subscription = Subscription(client: self, filter: filter, start: start, interruptions: .reported)
        return AsyncThrowingStream(serializing: { try await subscription.next() })
    }
}
