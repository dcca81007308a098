import TandemBroker
import TandemConsumers
import TandemReplica

/// The requests of simulated workers, and the replies.
struct ConsumerHistory {
    struct Reply {
        var request: ConsumerRequest
        var outcome: ConsumerOutcome
        /// The timeline of the node that replied, and its applied index at the time.
        var line: Int
        var applied: UInt64
        /// The last entry that any node of that timeline had applied when the request was sent.
        var knownBefore: UInt64

        /// The entry after which the reply is checked. A position must still hold at the last entry that anyone knew,
        /// which a primary with a hung disk has not applied.
        var basis: UInt64 {
            guard case .failure(.positionDiffers) = outcome else { return applied }
            return max(applied, knownBefore)
        }
    }

    private(set) var acks: Set<Lease> = []
    private(set) var nacks: Set<Lease> = []
    /// The leases that were nacked with `dead`.
    private(set) var finalNacks: Set<Lease> = []
    private(set) var extensions: Set<Lease> = []
    private(set) var cancellations: Set<UInt64> = []
    private(set) var cancelledJobs: Set<UInt64> = []
    /// The consumers that were asked to discard all dead messages, and the messages that were discarded by id.
    private(set) var discardingConsumers: Set<ExactText> = []
    private(set) var discards: Set<UInt64> = []
    var replies: [Reply] = []
    /// For each lease that a node has sent, its time when it did so, and the end that it stated.
    private(set) var sent: [Lease: (time: Timestamp, until: Timestamp)] = [:]

    mutating func record(_ outcome: ConsumerOutcome, sentAt time: Timestamp) {
        guard case .success(.leased(let deliveries), _) = outcome else { return }
        for delivery in deliveries { sent[delivery.lease] = (time, delivery.until) }
    }

    mutating func record(_ request: ConsumerRequest) {
        switch request {
        case .cancelScheduled(let number, _): cancellations.insert(number)
        case .consumer(_, .ack(let leases, _), _): acks.formUnion(leases)
        case .consumer(_, .cancel(let ids, _), _): cancelledJobs.formUnion(ids)
        case .consumer(_, .extend(let leases, _), _): extensions.formUnion(leases)
        case .consumer(_, .nack(let leases, _, _, let isFinal, _), _):
            nacks.formUnion(leases)
            if isFinal { finalNacks.formUnion(leases) }
        case .consumer(let name, .redrive(ids: nil, discard: true), _): discardingConsumers.insert(name)
        case .consumer(_, .redrive(let ids?, discard: true), _): discards.formUnion(ids)
        default: break
        }
    }

    /// The recipient of the messages that are sent with an ack.
    static let resultRecipient = "results"
    static let deadRecipient = "dead"
    /// The sender of all scheduled messages.
    static let scheduler: String = "scheduler"

    // The content of a lease's result. It names the lease, so that the checker can find the ack in the same batch.
    static func result(of lease: Lease) -> String { "lease \(lease)" }
    static func content(sentOnce key: UInt128) -> String { "once \(key)" }
    static func result(from: UInt64, through: UInt64) -> String { "position \(from) to \(through)" }
}
