import TandemAPI
import TandemRaft
import TandemReplica

extension BootstrapBlocker {
    var problem: ReplicaStatus.Problem { ReplicaStatus.Problem(name: name, detail: detail) }

    private var name: StatusProblemName {
        switch self {
        case .waitingFor, .waitingToBeTold, .unreachable: .forming
        case .differentLists, .anotherNode: .differentMembers
        case .claimed, .clusterExists: .notAMember
        case .diskFull: .diskFull
        case .joining, .joinTargetUnreachable, .joinFailures: .joining
        }
    }

    private var detail: String {
        switch self {
        case .waitingFor(let missing):
            "Bootstrap requires every listed member. Start these nodes, or make them reachable: "
                + missing.joined(separator: ", ") + "."
        case .waitingToBeTold:
            "Waiting for the first listed voter, which bootstraps the cluster once all members respond."
        case .unreachable(let url, let members):
            "Other members can't reach this node at \(url): \(members.joined(separator: ", ")). Correct "
                + "its URL in the --voter list of every node, or the network between them."
        case .differentLists(let peer):
            "\(peer) was started with a different member list or order. Start every node with the same "
                + "--voter and --witness list."
        case .anotherNode(let url, let listed, let found):
            "Expected node \(listed) at \(url), but found node \(found). Correct that node's --id, or the "
                + "URLs in --voter and --witness."
        case .claimed(let claim, let id, let url): claim.problem(for: id, at: url, hasMessages: false).detail
        case .diskFull(let detail):
            "This node can't store its cluster's first entry. \(detail)"
        case .joining(let url, let reason):
            "This node sent a join request to \(url). \(reason)"
        case .joinTargetUnreachable(let url, let reason):
            "The --join node at \(url) is unreachable: \(reason). Start that node, or set --join to the "
                + "URL of another member. This node keeps retrying."
        case .joinFailures(let failures): failures.map(\.detail).joined(separator: " ")
        case .clusterExists(let peer, let cluster):
            "\(peer.id) already belongs to cluster \(cluster), but this node's data directory is new. If "
                + "\(peer.id) was first started without the member list, or was restored from a backup, restart this "
                + "node with --join \(peer.url) instead of the list. That keeps the messages of \(peer.id). If this "
                + "node was already a member and its data is elsewhere, correct --data. If that data is lost, replace "
                + "--voter and --witness with --join \(peer.url) --rejoin to rejoin as a new member. With --join, only "
                + "the witness keeps --witness."
        }
    }
}

extension Claim {
    /// - Parameter url: the address of this node.
    func problem(for id: NodeID, at url: String, hasMessages: Bool) -> ReplicaStatus.Problem {
        let state =
            hasMessages
            ? "has formed another cluster. First save the messages that it has accepted: tandem receive --json --url "
                + "\(url) >saved.jsonl. Later, tandem send --json <saved.jsonl adds them to the right cluster"
            : "has no messages"
        return ReplicaStatus.Problem(
            name: .notAMember,
            detail:
                "\(by) in cluster \(cluster) expects member \(id) at this address, but this node \(state). If the "
                + "member's data is elsewhere, correct --data. If that data is lost, start the node with an empty "
                + "directory, --join with the URL of \(by), and --rejoin. To run a separate cluster, use a different "
                + "--id, or an address other than \(url)."
        )
    }
}
