import TandemRaft
import TandemReplica
import TandemStorage

/// An RPC in flight between two simulated processes.
final class Packet {
    let number: UInt64
    let from: Int
    let fromBoot: Int
    let to: Int
    /// The machine of the intended receiver. It differs from `to` if another machine has the address.
    let line: Int
    let cluster: ClusterID
    let sender: MemberIdentity
    /// The sender's boot history.
    let boots: BootHistory
    /// The address of the sender.
    let senderURL: String
    let message: OutboundRPC
    /// When it was sent, by the sender's wall clock, in microseconds since 1970.
    let sent: Int64

    init(number: UInt64, from replica: SimulatedReplica, to: Int, line: Int, _ message: OutboundRPC, sent: Int64) {
        self.number = number
        from = replica.machine.number
        fromBoot = replica.boot
        self.to = to
        self.line = line
        cluster = replica.core.context.cluster
        sender = replica.machine.identity
        boots = replica.directory.recovered.boots
        senderURL = replica.machine.address
        self.message = message
        self.sent = sent
    }

    var request: RPCRequest { message.request }
    var lane: RPCRequest.Lane { message.request.lane }

    /// The size of its entries, each with a header of 26 bytes, or of its snapshot's state.
    var contentBytes: Int {
        switch request {
        case .appendEntries(let append): append.entries.reduce(0) { $0 + 26 + $1.payload.count }
        case .installSnapshot(let install): install.snapshot.state.count
        case .requestVote, .heartbeat, .readIndex, .timeoutNow: 0
        }
    }
}
