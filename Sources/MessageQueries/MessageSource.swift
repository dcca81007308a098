package import Messaging

/// Reads stored messages. No call blocks, and completions run on any thread.
package protocol MessageSource: Sendable {
    /// The time by which messages and tokens expire.
    var time: Timestamp { get }
    func message(id: UInt64, completion: @escaping @Sendable (Result<Message?, ReadFailure>) -> Void)
    func page(_ query: MessageQuery, completion: @escaping @Sendable (Result<QueryResult, ReadFailure>) -> Void)
    /// Finds the id, at most `index`, after which the messages from `moment` on begin.
    func place(
        before moment: Timestamp,
        through index: UInt64,
        completion: @escaping @Sendable (Result<UInt64, ReadFailure>) -> Void
    )
    /// Reports new messages. The first event says how far to read the earlier ones.
    func subscribe(to filter: MessageFilter, _ receive: @escaping @Sendable (FeedEvent) -> Void) -> MessageSubscription
}
