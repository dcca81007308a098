import DequeModule
import Messaging

// Handles compaction. Once a carry is proposed, the dispatcher leases none of the messages that the carry omits.
extension ConsumerDispatcher {
    /// Updates the state for a carry that was just appended to the log.
    package func remove(_ removal: Removal, at index: UInt64) {
        for (name, ids) in state.openIDs(in: removal) { unindex(ids, of: name) }
        if erasure.leavesText(of: removal) { requestErasure() }
        for queue in queues.all { queue.evict(removal) }
        state.remove(removal)
        removals.append((index, removal))
    }

    /// Reports that every read in progress began after this entry was applied.
    package func readsHaveSeen(_ index: UInt64) {
        while let first = removals.first, first.index <= index { removals.removeFirst() }
    }

    func isBeingRemoved(_ id: UInt64) -> Bool { removals.contains { $0.removal.contains(id) } }

    /// Whether a carry after `index` may have omitted the message. If so, the state no longer records its deletion.
    func wasCarried(_ id: UInt64, after index: UInt64) -> Bool {
        guard id <= log.contents.floor, let last = log.contents.compaction.lastCarry else { return false }
        return log.contents.directory.block(containing: id)?.index ?? last.index > index
    }
}
