import Raft
import Replica

/// Everything that reaches the replica's thread.
enum ThreadInput: Sendable {
    case replica(ReplicaInput)
    /// The cluster exists: the replica begins.
    case formed(FormedCluster)
    /// Why there is no cluster yet.
    case bootstrapProblems([ReplicaStatus.Problem])
    case stop
}

/// The cluster this node belongs to, with what the replica needs to start.
struct FormedCluster: Sendable {
    var cluster: ClusterID
    /// Whether this node formed the cluster just now, so that it campaigns at once.
    var campaignsAtOnce: Bool
    /// Whether the cluster was formed since this process began.
    var isNew: Bool
}
