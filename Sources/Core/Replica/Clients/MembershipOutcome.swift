package import TandemRaft

/// The outcome of a membership change.
package enum MembershipOutcome: Hashable, Sendable {
    /// The change is committed at this log index.
    case changed(index: UInt64)
    /// The change is invalid or not possible now. Nothing changed.
    case refused(MembershipChange.Refusal)
    /// Nothing changed. It is safe to retry on the primary.
    case notAccepted(NotAccepted)
}
