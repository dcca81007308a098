import Raft
import Replica

/// The reason why the cluster is not bootstrapped yet.
enum BootstrapBlocker {
    case waitingFor([String])
    case waitingToBeTold
    /// Other members don't find this node at its listed URL.
    case unreachable(at: String, from: [String])
    case differentLists(peer: NodeID)
    case clusterExists(peer: ListedMember, cluster: String)
    case anotherNode(url: String, listed: NodeID, found: String)
    case diskFull(String)
    case claimed(Claim, id: NodeID, url: String)
    /// The cluster that this node asked to join answered, but did not admit it.
    case joining(url: String, reason: String)
    case nobodyToJoin(url: String, reason: String)

    var problem: ReplicaStatus.Problem {
        switch self {
        case .waitingFor(let missing):
            ReplicaStatus.Problem(
                name: .forming,
                detail: "The first start needs every listed member. Start, or make reachable: "
                    + missing.joined(separator: ", ") + "."
            )
        case .waitingToBeTold:
            ReplicaStatus.Problem(
                name: .forming,
                detail: "Waiting for the first listed voter, which forms the cluster once every listed member answers."
            )
        case .unreachable(let url, let members):
            ReplicaStatus.Problem(
                name: .forming,
                detail: "Other members can't reach this node at \(url): \(members.joined(separator: ", ")). Correct "
                    + "its URL in the --voter list of every node, or the network between them."
            )
        case .differentLists(let peer):
            ReplicaStatus.Problem(
                name: .differentMembers,
                detail: "\(peer) was started with another list of members, or in another order. Start every node with "
                    + "the same --voter and --witness list."
            )
        case .anotherNode(let url, let listed, let found):
            ReplicaStatus.Problem(
                name: .differentMembers,
                detail:
                    "At \(url), where \(listed) is listed, node \(found) answers. Correct the --id of that node or the "
                    + "URLs of the --voter and --witness list."
            )
        case .claimed(let claim, let id, let url): claim.problem(for: id, at: url)
        case .diskFull(let detail):
            ReplicaStatus.Problem(
                name: .diskFull,
                detail: "The cluster can't be formed for lack of room on the disk: \(detail)"
            )
        case .joining(let url, let reason):
            ReplicaStatus.Problem(
                name: .joining,
                detail: "The cluster was asked at \(url) to take this node in. \(reason)"
            )
        case .nobodyToJoin(let url, let reason):
            ReplicaStatus.Problem(
                name: .joining,
                detail: "No node answers at \(url), where this one is to join a cluster: \(reason). Start that node, "
                    + "or give --join the URL of another member. This node asks again and again."
            )
        case .clusterExists(let peer, let cluster):
            ReplicaStatus.Problem(
                name: .notAMember,
                detail: "\(peer.id) belongs to cluster \(cluster) already, and this node's data directory is new. If "
                    + "its data is elsewhere, correct --data. If it is lost, start the node with --join \(peer.url) "
                    + "--rejoin in place of --voter, and a witness with its --witness too: it has forgotten what it "
                    + "promised, and comes back as a new member. If the cluster is to be new, \(peer.id) was started "
                    + "without the list of members before: stop it, delete its data directory with any messages it "
                    + "took, and start it with the list."
            )
        }
    }
}
