/// Bounds the space that the ids of deleted messages use in the state. Only tests and the simulator change the values.
package struct DeletionLimits: Hashable, Sendable {
    /// The number of ids at which compaction begins to remove their messages. They then use 20 MiB.
    package var compactionCount: Int = (20 << 20) / 8
    /// While compaction is due, deletions stop at this size of the state, so that applications can still add queues
    /// and schedules.
    package var stateBytesMax: Int = ConsumerLimits.stateBytesWarning - (4 << 20)

    package init() {}

    /// The number of ids at which compaction is due. A full state accepts only the reserved deletions.
    package func compactionCount(in state: ConsumerState) -> Int {
        let isFull = state.encodedSize >= ConsumerLimits.stateBytesMax
        return isFull ? min(compactionCount, ConsumerLimits.reservedDeletions) : compactionCount
    }

    func requireSpace(in state: ConsumerState) throws(ConsumerError) {
        let isCompactionDue = state.deleted.count >= compactionCount(in: state)
        if isCompactionDue, state.encodedSize >= stateBytesMax { throw .tooManyDeletions }
        guard state.encodedSize < ConsumerLimits.stateBytesCeiling else { throw .stateFull }
    }
}
