import Raft
import Replica
import Storage

/// An event in the simulation. Machines and clients are identified by number, and a machine's processes by `boot`.
enum SimulationEvent {
    /// A process handles its inputs.
    case turn(machine: Int, boot: Int)
    /// A process's deadline may have come.
    case wake(machine: Int, boot: Int)
    /// A background thread of a process runs.
    case work(SimulatedProcess, needsDisk: Bool, () throws -> Void)
    /// Something happens outside of all processes.
    case action(() -> Void)
    /// A process that exited is restarted.
    case restart(machine: Int, boot: Int)
    /// A node probes the leader's port after losing its connection.
    case probe(machine: Int, boot: Int, leader: Int)
    case requestArrives(Packet)
    /// A reply arrives. The case is boxed, because its size would make every event expensive to copy.
    indirect case replyArrives(Packet, DeliveryResult)
    /// The oldest request of a lane may have timed out.
    case laneTimeout(from: Int, boot: Int, to: Int, lane: RPCRequest.Lane)
    case clientActs(Int)
    case callArrives(ClientCall)
    case callAnswered(ClientCall, CallOutcome)
    case callExpires(ClientCall)
    /// An operator force-promotes a node.
    case promotion(SimulatedPromotion)
    case fault(Int)
    /// The faults end.
    case heal
    /// Messages sent during the faults have arrived. Checks whether the remaining machines can elect a leader.
    case settleCore
    /// Checks whether the cluster has recovered.
    case inspect
    case checkSplitBrain
}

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
