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
