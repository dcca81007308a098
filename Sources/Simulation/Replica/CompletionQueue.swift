import Messaging
import Raft
import Replica
import Synchronization

/// Holds a replica's completions until the simulation delivers them at the end of the turn.
final class CompletionQueue: Sendable {
    /// The outcome of one request.
    enum Completion: Sendable {
        /// An answer to a client, by the number of its call.
        case write(UInt64, WriteOutcome)
        case read(UInt64, ReadOutcome)
        case applied(UInt64, Bool)
        case consumer(UInt64, ConsumerOutcome)
        /// An answer to an operator, by the number of the request.
        case change(Int, Membership.Member.Kind, MembershipOutcome)
        case transfer(askedIn: Term, TransferOutcome)
        case promotion(Int, PromotionOutcome)
        /// An answer to a peer, by the number that its parcel got here.
        case peer(UInt64, RPCDisposition)
    }

    private let given = Mutex<[Completion]>([])

    func enqueue(_ answer: Completion) { given.withLock { $0.append(answer) } }

    func takeAll() -> [Completion] {
        given.withLock { given in
            defer { given.removeAll(keepingCapacity: true) }
            return given
        }
    }
}
