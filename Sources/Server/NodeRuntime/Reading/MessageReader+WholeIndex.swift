import TandemBroker
import TandemMessageIndex
import TandemMessageQueries
import TandemRaft
import TandemStorage

// Searches that need all messages at once, so that they can't scan the log in place of the index.
extension MessageReader {
    /// - Parameter find: searches the entries after the given one, and returns the last entry that it has covered.
    /// - Returns: the entry after which `visitEntries` must continue.
    func searchIndex(in snapshot: Snapshot, _ find: (MessageIndexStore, LogIndex) throws -> LogIndex) throws -> LogIndex
    {
        guard let indexer else { throw ReadFailure.indexing }
        let start = LogIndex(snapshot.contents.isCompacted ? snapshot.contents.cutThrough : snapshot.floor)
        let indexed = try? find(indexer.store, start)
        // The index skips the entries that are trimmed before it reaches them.
        guard log.summary.base.index <= start else { throw StorageError(.outOfRange, "The log was trimmed.") }
        guard let indexed else {
            indexer.recheck()
            throw ReadFailure.indexing
        }
        return max(indexed, start)
    }

    /// Visits the messages that the index lacks: those in the newest entries, and in the newest blocks.
    func visitEntries(
        after indexed: LogIndex,
        through last: LogIndex,
        in snapshot: Snapshot,
        _ visit: (IndexedMessage) -> Void
    ) throws {
        guard !log.isFar(from: indexed, to: last) else { throw ReadFailure.indexing }
        for block in snapshot.contents.directory.blocks(storedIn: indexed.next.rawValue...UInt64.max) {
            for item in try Carry(payload: log.entry(at: LogIndex(block.index)).payload).items where item.isMessage {
                if let message = try IndexedMessage(payload: item.payload, id: item.id) { visit(message) }
            }
        }
        var position = max(indexed, LogIndex(snapshot.floor))
        while position < last {
            let entries = try log.entries(from: position.next, through: last, bytesMax: ScanBudget.stepBytes)
            for entry in entries where entry.holdsCommand {
                let message = try IndexedMessage(payload: entry.payload, id: entry.index.rawValue)
                if let message { visit(message) }
            }
            position = position.advanced(by: entries.count)
        }
    }
}
