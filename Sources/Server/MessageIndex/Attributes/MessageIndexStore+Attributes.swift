import Synchronization
import TandemRaft
package import TandemStorage

extension MessageIndexStore {
    /// Searches the attribute table that covers an entry. Without one, every entry of that gap is a candidate.
    package func find(_ search: inout AttributeSearch, around index: UInt64) throws(StorageError) -> AttributeMatches {
        var result = AttributeMatches(anyOf: index...index)
        let shard = state.withLock { state -> IndexShard? in
            let written = state.recent.start.index.rawValue
            guard index > written else { return state.shards.last { $0.start.rawValue < index } }
            result = state.recent.attributes.find(&search, around: index, from: written + 1)
            return nil
        }
        if let shard { try access(shard) { result = try shard.find(&search, around: index) } }
        return result
    }
}
