import Synchronization
import TandemBroker
package import TandemRaft
package import TandemStorage

extension MessageIndexStore {
    /// How often a search begins again because the messages in memory were written to a file meanwhile.
    private static let attemptsMax: Int = 4

    /// Adds the messages in the entries after `start` to a search. Returns the last entry that this covers.
    package func find(_ search: inout LatestSearch, after start: LogIndex) throws(StorageError) -> LogIndex {
        for _ in 0..<Self.attemptsMax {
            let sorted = sortRecentNames()
            let shards = try state.withLock { state throws(StorageError) -> [IndexShard]? in
                try state.require(after: start, through: 0)
                guard state.recent.nameOrders.originals === sorted.source else { return nil }
                search.add(originalsOf: state.recent, order: sorted.originals)
                search.add(state.recent.blocks, order: sorted.blocks)
                return state.shards
            }
            guard let shards else { continue }
            for shard in shards.reversed() { try access(shard) { try shard.findRecipients(&search) } }
            return sorted.indexed
        }
        throw Self.building
    }

    /// The names in memory are sorted outside the lock. The result has at least those of the entries up to `indexed`.
    private func sortRecentNames() -> (source: NameOrder, originals: [Int], blocks: [Int], indexed: LogIndex) {
        let (orders, names, lists, indexed) = state.withLock {
            ($0.recent.nameOrders, $0.recent.names, $0.recent.blocks.names, $0.recent.position.index)
        }
        return (orders.originals, orders.originals.positions(of: names), orders.blocks.positions(of: lists), indexed)
    }
}
