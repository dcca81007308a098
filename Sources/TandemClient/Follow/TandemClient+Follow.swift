public import Messaging

extension TandemClient {
    /// Messages as they come, in the order of their ids, without end.
    ///
    /// Failovers are waited out. The sequence throws when no node answered for `Configuration.timeout`, or when the
    /// cluster refuses the read; go on from there with the id of the last message as `after`. It ends without an error
    /// when its task is cancelled. Where messages after `after` are no longer kept it throws `.rejected`, and
    /// `problem.firstId` is the first one that is left.
    ///
    /// ```swift
    /// for try await message in client.follow(recipient: "bob", after: lastSeen) {
    ///     lastSeen = message.id
    /// }
    /// ```
    ///
    /// Messages come as a stream from one node, and from the next one where that ends. Little more is fetched than is
    /// taken. Messages that expire before they are taken are skipped.
    ///
    /// - Parameters:
    ///   - recipient: Only messages to this one.
    ///   - sender: Only messages from this one.
    ///   - after: Only ids above this one; 0 begins at the start.
    public func follow(
        recipient: String? = nil,
        sender: String? = nil,
        after: UInt64 = 0
    ) -> AsyncThrowingStream<Message, any Error> {
        let follower = StreamSubscriber(client: self, recipient: recipient, sender: sender, after: after)
        return AsyncThrowingStream { try await follower.next() }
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
        let start = try await messages(recipient: recipient, sender: sender, since: since, limit: 1).start
        let follower = StreamSubscriber(client: self, recipient: recipient, sender: sender, after: start)
        return AsyncThrowingStream {
            while let message = try await follower.next() {
                if !since.excludes(message) { return message }
            }
            return nil
        }
    }

    /// Messages that come after this call, without end: `follow` from the latest id there is.
    ///
    /// ```swift
    /// for try await message in try await client.followLatest(recipient: "bob") { print(message.content) }
    /// ```
    ///
    /// - Parameters:
    ///   - recipient: Only messages to this one.
    ///   - sender: Only messages from this one.
    public func followLatest(
        recipient: String? = nil,
        sender: String? = nil
    ) async throws(TandemError) -> AsyncThrowingStream<Message, any Error> {
        follow(recipient: recipient, sender: sender, after: try await latestID())
    }
}
