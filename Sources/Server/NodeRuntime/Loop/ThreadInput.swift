import TandemReplica

/// An input to the replica loop.
enum ThreadInput: Sendable {
    case replica(ReplicaInput)
    /// The cluster exists, so the replica can start.
    case formed(FormedCluster)
    /// Why there is no cluster yet.
    case bootstrapProblems([ReplicaStatus.Problem])
    case stop
}
