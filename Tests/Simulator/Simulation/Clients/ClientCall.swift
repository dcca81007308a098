import TandemBroker
import TandemReplica

/// One request of a client to one machine.
final class ClientCall {
    enum Request {
        case send([Draft], keys: Keys?, copies: Int)
        case read(Consistency)
    }

    enum Keys {
        case ofRequest(IdempotencyKey)
        /// Each message has its own key. The batch starts with the messages of `repeating`.
        case ofMessages(repeating: AcknowledgedBatch?)
    }

    /// Messages with their own keys, and the ids that they got in a timeline.
    struct AcknowledgedBatch {
        let drafts: [Draft]
        let ids: ClosedRange<UInt64>
        let line: Int
    }

    /// The result of comparing a send's condition with the recipient's last message.
    enum Verdict {
        case matches(WriteBasis)
        case differs(lastID: UInt64)

        var basis: WriteBasis? { if case .matches(let basis) = self { basis } else { nil } }
        var differingID: UInt64? { if case .differs(let id) = self { id } else { nil } }
    }

    enum Consistency: Hashable {
        /// A read that sees everything acknowledged before it began.
        case linearizable
        /// A read of whatever this machine has applied.
        case stale
        /// A stale read that waits until this id is applied.
        case after(UInt64)
    }

    let number: UInt64
    let client: Int
    let operation: Int
    let machine: Int
    var request: Request
    /// Set for a conditional send.
    var condition: LastMessageCondition?
    /// Nil until the node has read the recipient's last message.
    var verdict: Verdict?
    /// The timeline of the responding node.
    var line = 0
    /// Whether the call has completed or timed out.
    var isOver = false

    init(number: UInt64, client: Int, operation: Int, machine: Int, request: Request) {
        self.number = number
        self.client = client
        self.operation = operation
        self.machine = machine
        self.request = request
    }
}

/// How a call ended.
enum CallOutcome {
    case acknowledged(ids: ClosedRange<UInt64>, stamps: [HybridTimestamp], copies: Int)
    /// The request had no effect; `primary` is the machine to ask instead.
    case notAccepted(primary: Int?)
    case lastDiffers(lastID: UInt64)
    case read(RecordedRead)
    /// The connection closed before a response arrived.
    case unknown
}
