import TandemFormat
import TandemRaft
import TandemReplica
import TandemStorage

/// The result of an RPC, as seen by its sender.
enum DeliveryResult {
    case replied(PacketReply)
    /// Another node responded, or the connection closed.
    case unserved(String)
    /// The receiver replied that it is not ready yet.
    case notReady(String)
    /// The connection was refused.
    case refused
}

/// A member's reply to a `Packet`.
struct PacketReply {
    var answer: OutboundReply
    var from: MemberIdentity
    /// The sender's boot history.
    var boots: BootHistory
    /// The latest format that its sender reads.
    var reads: Format
    /// The replying node's clock when the request arrived, in microseconds since 1970.
    var received: Int64
    var answered: Int64
}
