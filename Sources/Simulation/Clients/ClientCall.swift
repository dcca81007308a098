import Messaging
import Raft

/// One request of a client to one machine.
final class ClientCall {
    enum Request {
        case send([Draft], key: IdempotencyKey?, copies: Int)
        case read(Consistency)
    }

    enum Consistency: Hashable {
        /// A read that sees everything acknowledged before it was asked.
        case linearizable
        /// A read of whatever this machine has applied.
        case stale
        /// The same, once that includes this id.
        case after(UInt64)
    }

    let number: UInt64
    let client: Int
    let operation: Int
    let machine: Int
    let request: Request
    /// Whether the write was refused because not all nodes know keys.
    var isKeyRefused = false
    /// The line of the node that answered.
    var line = 0
    /// Whether the call was answered, or nobody waits for it any more.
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
    case read(RecordedRead)
    /// The connection ended before an answer.
    case unknown
}
