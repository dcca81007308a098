import Messaging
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
    /// A process that ended by itself is started again.
    case restart(machine: Int, boot: Int)
    /// A connection to the leader ended, and its machine is asked whether anybody listens.
    case probe(machine: Int, boot: Int, leader: Int)
    case requestArrives(Packet)
    /// Boxed, because its size would make every event expensive to copy.
    indirect case replyArrives(Packet, DeliveryResult)
    /// The oldest request of a lane may have timed out.
    case laneTimeout(from: Int, boot: Int, to: Int, lane: RPCRequest.Lane)
    case clientActs(Int)
    case callArrives(ClientCall)
    case callAnswered(ClientCall, CallOutcome)
    case callExpires(ClientCall)
    /// An operator asks a node to go on alone.
    case promotion(SimulatedPromotion)
    case fault(Int)
    /// The faults end.
    case heal
    /// Messages from the time of the faults have arrived. Checks whether the remaining machines are enough.
    case settleCore
    /// Checks afterwards whether everything works again.
    case inspect
    case checkSplitBrain
}

/// The result of an RPC, as seen by its sender.
enum DeliveryResult {
    case replied(PacketReply)
    /// Somebody else answered, or the connection ended.
    case unserved(String)
    /// The receiver said that it can't take part yet.
    case notReady(String)
    /// The connection was refused.
    case refused
}

/// A member's reply to a `Packet`.
struct PacketReply {
    var answer: OutboundReply
    var from: MemberIdentity
    /// The starts of its sender.
    var boots: BootHistory
    /// The latest format that its sender reads.
    var reads: Format
    /// The sender's clock when the request came, in microseconds since 1970.
    var received: Int64
    var answered: Int64
}
