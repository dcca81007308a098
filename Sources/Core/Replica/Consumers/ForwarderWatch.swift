import TandemConsumers
import TandemRaft

/// Notices when a member that forwards workers' requests stops responding to the primary.
final class ForwarderWatch: ReplicaComponent {
    let context: ReplicaContext
    private let reachability: Reachability
    private var members = PeerMap<ForwardingMember>()

    init(_ requests: RequestCoordinator) {
        context = requests.context
        reachability = requests.peers.reachability
    }

    subscript(peer: NodeID) -> ForwardingMember? { members[peer] }

    /// Ignores a name that is not another member's, because it comes from a request header.
    func watch(_ peer: NodeID) {
        guard members[peer] == nil, peer != node.identity.id, node.membership[peer] != nil else { return }
        members[peer] = ForwardingMember()
    }

    /// Call this in every turn. Returns the members that have just become silent.
    func update() -> [NodeID] {
        var lost: [NodeID] = []
        for (peer, member) in members {
            let silenceMax = settings.raft.electionTimeout + settings.raft.idleHeartbeatInterval
            let isSilent = !reachability.isAlive(peer, within: silenceMax, now: now)
            if isSilent, !member.isSilent { lost.append(peer) }
            member.record(isSilent: isSilent)
        }
        return lost
    }
}
