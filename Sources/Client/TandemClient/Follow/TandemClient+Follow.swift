public import Messaging

extension TandemClient {
    /// Subscribes to messages in id order, reconnecting automatically after a failover.
    ///
    /// ```swift
    /// for try await message in client.follow(recipient: "bob", after: lastSeen) {
    ///     lastSeen = message.id
    /// }
    /// ```
    ///
    /// The sequence throws if no node responds within `Configuration.timeout` or the cluster rejects the read. To
    /// resume, pass the last id received as `after`. If later messages were deleted, it throws `.rejected` with the
    /// oldest retained id in `problem.firstId`. Cancelling the task ends the sequence without an error. With the
    /// package trait `ServiceLifecycle`, so does a graceful shutdown of the task's `ServiceGroup`.
    ///
    /// If the token expires or is revoked, the sequence resumes with a new one from `Configuration.tokenProvider`.
    /// Without a provider, it throws `.rejected`.
    ///
    /// The stream applies backpressure, and skips messages that expire before the caller consumes them. To outlast
    /// outages and gaps, and to show whether you are online, use ``subscribe(matching:from:)``.
    ///
    /// - Parameters:
    ///   - recipient: Filters by recipient.
    ///   - sender: Filters by sender.
    ///   - after: The id to resume after, or 0 to start at the oldest message.
    public func follow(
        recipient: String? = nil,
        sender: String? = nil,
        after: UInt64 = 0
    ) -> AsyncThrowingStream<Message, any Error> {
        follow(matching: ReadFilter(recipient: recipient, sender: sender), after: after)
    }

    /// Like ``follow(recipient:sender:after:)``, with any filter.
    public func follow(matching filter: ReadFilter, after: UInt64 = 0) -> AsyncThrowingStream<Message, any Error> {
        follow(matching: filter, after: after, since: nil)
    }

    /// Follows messages from a point in time, which may be in the future.
    ///
    /// ```swift
    /// for try await message in try await client.follow(since: .ago(.seconds(600))) { print(message.content) }
    /// ```
    public func follow(
        recipient: String? = nil,
        sender: String? = nil,
        since: StartTime
    ) async throws(TandemError) -> AsyncThrowingStream<Message, any Error> {
        try await follow(matching: ReadFilter(recipient: recipient, sender: sender), since: since)
    }

    /// Like ``follow(recipient:sender:since:)``, with any filter.
    public func follow(
        matching filter: ReadFilter,
        since: StartTime
    ) async throws(TandemError) -> AsyncThrowingStream<Message, any Error> {
        follow(matching: filter, after: try await id(before: .since(since), matching: filter), since: since)
    }

    /// Subscribes to the messages stored after this call.
    ///
    /// ```swift
    /// for try await message in try await client.followLatest(recipient: "bob") { print(message.content) }
    /// ```
    ///
    /// - Parameters:
    ///   - recipient: Filters by recipient.
    ///   - sender: Filters by sender.
    public func followLatest(
        recipient: String? = nil,
        sender: String? = nil
    ) async throws(TandemError) -> AsyncThrowingStream<Message, any Error> {
        try await followLatest(matching: ReadFilter(recipient: recipient, sender: sender))
    }

    /// Like ``followLatest(recipient:sender:)``, with any filter.
    public func followLatest(
        matching filter: ReadFilter
    ) async throws(TandemError) -> AsyncThrowingStream<Message, any Error> {
        follow(matching: filter, after: try await id(before: .latest, matching: filter))
    }

    /// The messages of a subscription, up to its first gap.
    private func follow(matching filter: ReadFilter, after: UInt64, since: StartTime?)
        -> AsyncThrowingStream<Message, any Error>
    {
        let subscription = Subscription(client: self, filter: filter, start: .after(after), interruptions: .fatal)
        return AsyncThrowingStream(serializing: {
            while let event = try await subscription.next() {
                if case .message(let message) = event, since?.excludes(message) != true { return message }
            }
            return nil
        })
    }
}
