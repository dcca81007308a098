import TandemRaft

/// A client that runs one operation at a time, and retries a failed one on other machines up to `attemptsMax` times.
struct SimulatedClient {
    let number: Int
    var random: SplitMix64
    /// The machine that probably runs the primary.
    var target = 0
    /// The number of the client's current operation in the history.
    var operation: Int?
    var request: ClientCall.Request?
    /// The number of attempts at this operation.
    var attempts = 0
    /// Whether any attempt at the current operation may have been stored.
    var isInDoubt = false
    /// The highest message id that the client has seen.
    var seen: UInt64 = 0
    /// The last write with a key for each message, which the next such write repeats.
    var lastKeyedBatch: ClientCall.AcknowledgedBatch?
    /// Whether the client has finished.
    var isDone = false

    static let attemptsMax = 6
}
