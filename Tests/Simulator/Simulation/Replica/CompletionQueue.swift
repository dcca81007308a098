import Synchronization
import TandemRaft
import TandemReplica

/// Holds a replica's completions until the simulation delivers them at the end of the turn.
final class CompletionQueue: Sendable {
    /// The outcome of one request.
    enum Completion: Sendable {
        /// A response to a client, by call number.
        case write(UInt64, WriteOutcome)
        case read(UInt64, ReadOutcome)
        case applied(UInt64, Bool)
        case consumer(UInt64, ConsumerOutcome)
        /// A response to an operator, by request number.
        case change(Int, Membership.Member.Kind, MembershipOutcome)
        case transfer(askedIn: Term, TransferOutcome)
        case promotion(Int, PromotionOutcome)
        /// A reply to a peer, by the local number of its packet.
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
