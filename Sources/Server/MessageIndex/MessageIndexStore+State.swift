package import TandemRaft
import TandemStorage

extension MessageIndexStore {
    /// Whether the files from before an erasure are removed. The erasure has started a new file after this entry.
    package func hasErased(through index: LogIndex) -> Bool {
        position.index > index && shards.dropLast().allSatisfy { $0.position.index > index }
    }

    /// What the indexer thread shares with the readers.
    struct State: Sendable {
        /// The shards, oldest first and contiguous. Empty if no file can be used.
        var shards: [IndexShard] = []
        /// The messages that are not in the files yet.
        var recent = RecentMessages(after: .start)
        /// Retention has deleted the messages up to this index.
        var forgotten: LogIndex = .zero
        /// Corrupt shards. They are closed before their paths are reused, so that their readers never open the new
        /// files.
        var discarded: [IndexShard] = []
        /// The latest loss, until `takeLoss` returns it.
        var loss: IndexLoss?
        var corruptionCount: Int = 0

        mutating func record(_ loss: IndexLoss) {
            self.loss = loss
            if loss.isCorruption { corruptionCount += 1 }
        }

        /// Throws unless every message in this range of ids is indexed.
        func require(after: LogIndex, through: UInt64) throws(StorageError) {
            guard let first = shards.first, first.start <= after, recent.position.index.rawValue >= through else {
                throw MessageIndexStore.building
            }
        }

        mutating func discardShards(after loss: IndexLoss) {
            record(loss)
            discarded += shards
            shards = []
            recent = RecentMessages(after: .start)
        }
    }
}
