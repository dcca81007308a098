package import TandemRaft

/// The outcome of a leadership transfer.
package enum TransferOutcome: Hashable, Sendable {
    /// The given node is now the primary.
    case transferred(to: NodeID)
    /// This node is not the primary, or a node other than the target was elected.
    case notAccepted(NotAccepted)
    /// There is no transfer target: the named node, or every other one, is unreachable, a learner or a witness.
    case noSuccessor
    /// An earlier transfer is still in progress.
    case alreadyUnderWay
    /// The target was not elected in time, and the primary is unchanged.
    case timedOut
}
