import Raft
package import Storage

extension DataDirectory {
    /// Opens the index that belongs to this log, or makes it anew.
    ///
    /// - Parameter path: the database file, as the operating system knows it.
    package func openIndex(path: String) -> MessageIndexStore {
        MessageIndexStore.open(path: path) { position in
            // If the entry is missing or can't be read, the index may be another log's, so it is made anew.
            guard let (_, chain) = try? log.identity(at: position.index) else { return false }
            return chain == position.chain
        }
    }
}
