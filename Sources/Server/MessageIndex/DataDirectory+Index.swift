import TandemRaft
package import TandemStorage

extension DataDirectory {
    /// Opens the index of this log, or creates a new one. An index beyond the log's end marks the tail as lost.
    ///
    /// - Parameters:
    ///   - path: the file system path of the database.
    ///   - spareDescriptors: how many file descriptors are set aside for nothing else. A large index uses some of them.
    package func openIndex(path: String, spareDescriptors: Int = 0) throws(StorageError) -> MessageIndexStore {
        var failure: StorageError?
        let files = IndexFiles(path: path, spareDescriptors: spareDescriptors)
        let store = MessageIndexStore.open(files) { shouldKeepShard(at: $0, &failure) }
        if let failure { throw failure }
        return store
    }

    /// Compares an existing index with the log as `openIndex` does, but creates none.
    package func checkIndex(path: String) throws {
        var failure: StorageError?
        let opened = IndexFiles(path: path).openShards { shouldKeepShard(at: $0, &failure) }
        for shard in opened.shards { try shard.close() }
        if let failure { throw failure }
    }

    private func shouldKeepShard(at position: IndexPosition, _ failure: inout StorageError?) -> Bool {
        do throws(StorageError) {
            try checkLogReaches(applied: position.index)
        } catch {
            // The shard may be the only evidence of the loss.
            failure = error
            return true
        }
        // If the entry is missing or unreadable, the index may belong to another log, so it is rebuilt.
        guard let (_, chain) = try? log.identity(at: position.index) else { return false }
        return chain == position.chain
    }
}
