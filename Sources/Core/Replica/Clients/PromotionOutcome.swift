package import TandemRaft

/// The outcome of a forced promotion.
package enum PromotionOutcome: Hashable, Sendable {
    /// This node is the only voter of the new epoch. If other nodes could commit without it, acknowledged messages with
    /// ids above `mayLackAfter` may be missing.
    case promoted(epoch: UInt64, mayLackAfter: UInt64?)
    /// The promotion is not allowed. Nothing changed.
    case refused(Promotion.Refusal)
    /// Nothing changed.
    case notAccepted(NotAccepted)
}
