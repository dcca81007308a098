/// A message of a batch whose own idempotency key is already stored.
package struct RepeatedMessage: Sendable {
    /// The result of comparing such messages with their originals.
    package enum Verdict: Equatable, Sendable {
        /// All are the same. These are the timestamps of the originals, by position.
        case same([Int: HybridTimestamp])
        /// - Parameters:
        ///   - original: describes what the key was used for.
        ///   - message: the original, if it is a single message that is still stored.
        case different(position: Int, original: String, message: Message?)
        /// An original was removed after its key was looked up.
        case removed
    }

    /// The message's index in its batch.
    package let position: Int
    /// The message, encoded without its key.
    package let payload: [UInt8]
    /// What is stored under the key.
    package let ids: ClosedRange<UInt64>

    package init(position: Int, payload: [UInt8], ids: ClosedRange<UInt64>) {
        self.position = position
        self.payload = payload
        self.ids = ids
    }
}
