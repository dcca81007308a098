import Consumers
import Messaging
import Replica

/// What simulated workers requested and were told.
struct ConsumerHistory {
    struct Reply {
        var request: ConsumerRequest
        var outcome: ConsumerOutcome
        /// The line of the node that replied, and its applied index at the time.
        var line: Int
        var applied: UInt64
        /// The last entry that any node of that line had applied when the request was sent.
        var knownBefore: UInt64
    }

    var acks: Set<Lease> = []
    var cancellations: Set<UInt64> = []
    var replies: [Reply] = []

    /// The recipient of the messages that are sent with an ack.
    static let resultRecipient = "results"
    static let deadRecipient = "dead"

    // A result's content names the change that must be in the same batch.
    static func result(of lease: Lease) -> String { "lease \(lease)" }
    static func result(from: UInt64, through: UInt64) -> String { "position \(from) to \(through)" }
}
