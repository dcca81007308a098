/// A replica's current state. Its components share it by reference, because even a shallow copy would slow each write.
package final class AppliedState {
    /// Only the replica's `LogApplier` changes it.
    package var state: ReplicatedState

    package init(_ state: ReplicatedState) { self.state = state }
}
