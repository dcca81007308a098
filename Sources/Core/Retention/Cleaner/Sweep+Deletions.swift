import TandemBroker
import TandemConsumers
import TandemStateMachine

// Sweeps in id order for a `DeletionCleanup`. It skips the blocks that have no deleted message, so that recent
// deletions don't copy an older history again and again.
extension Sweep {
    /// Removes the deleted messages after `cursor`. Returns the new cursor, which stops before `target` if a budget is
    /// used up, or if a survivor may not be copied.
    mutating func removeDeleted(after cursor: UInt64, through target: UInt64) throws -> UInt64 {
        var cursor = cursor
        while let id = judge.state.consumers.deleted.first(after: cursor), id <= target {
            guard mayContinue else { return cursor }
            guard id <= contents.floor else {
                defer { closeCarry(at: floor) }
                return try compactOriginals(through: target) ? target : max(cursor, floor)
            }
            let block = contents.directory.block(containing: id)
            if let block, !replaced.contains(block.index) { try rewrite(from: block) }
            guard !isBlocked else { return cursor }
            cursor = block?.ids.upperBound ?? id
        }
        return target
    }
}
