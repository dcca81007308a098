import TandemBroker
import TandemMessageIndex
package import TandemMessageQueries
import TandemRaft
import TandemRetention
import TandemStorage

extension MessageReader {
    /// Reads one page of conversations. See `ConversationSource`.
    package func conversations(
        _ query: ConversationQuery,
        completion: @escaping @Sendable (Result<ConversationResult?, ReadFailure>) -> Void
    ) {
        let body: @Sendable () throws -> ConversationResult? = { [self] in try conversations(query) }
        readAwaitingIndex(completion, body) { result, _ in
            if case .failure(.indexing) = result { true } else { false }
        }
    }

    func conversations(_ query: ConversationQuery) throws -> ConversationResult? {
        guard query.showsLatestState else { return try conversations(query, in: nil) }
        return try readLatestState { attempt in
            var query = query
            query.through = max(query.through, attempt.state.index)
            return try conversations(query, in: attempt)
        }
    }

    /// The index only proposes ids. Each message is then read and judged as for a page.
    private func conversations(_ query: ConversationQuery, in attempt: Attempt?) throws -> ConversationResult? {
        let (snapshot, now, limits) = (try snapshot(for: attempt), time.now, self.limits(in: attempt))
        var search = ConversationSearch(
            participant: query.participant,
            rooms: query.filter.recipientNames,
            partnerPrefix: query.partnerPrefix,
            markerPrefix: query.markerPrefix,
            through: query.through,
            now: now
        )
        search.floor = snapshot.floor
        search.isDeleted = snapshot.isDeleted
        let indexed = try addIndexed(to: &search, in: snapshot)
        guard !search.isTooLarge else { return nil }
        try addEntries(after: indexed, through: LogIndex(query.through), to: &search, in: snapshot)
        var builder = ConversationPageBuilder(query: query, payload: payloadLookup(in: snapshot)) { message in
            let visibility = Visibility(isDeleted: snapshot.isDeleted(message.id), expires: message.expires, now: now) {
                limits?.visibility(of: message, at: now)
            }
            return visibility.isVisible
        }
        return try builder.page(of: search.finish())
    }

    /// Returns the last entry that the index has covered.
    private func addIndexed(to search: inout ConversationSearch, in snapshot: Snapshot) throws -> LogIndex {
        guard let indexer else { throw ReadFailure.indexing }
        let start = LogIndex(snapshot.contents.isCompacted ? snapshot.contents.cutThrough : snapshot.floor)
        let indexed = try? indexer.store.find(&search, after: start)
        // The index skips the entries that are trimmed before it reaches them.
        guard log.summary.base.index <= start else { throw StorageError(.outOfRange, "The log was trimmed.") }
        guard let indexed else {
            indexer.recheck()
            throw ReadFailure.indexing
        }
        return max(indexed, start)
    }

    /// Adds the messages that the index lacks: those in the newest entries, and in the newest blocks.
    private func addEntries(
        after indexed: LogIndex,
        through last: LogIndex,
        to search: inout ConversationSearch,
        in snapshot: Snapshot
    ) throws {
        guard !log.isFar(from: indexed, to: last) else { throw ReadFailure.indexing }
        for block in snapshot.contents.directory.blocks(storedIn: indexed.next.rawValue...UInt64.max) {
            for item in try Carry(payload: log.entry(at: LogIndex(block.index)).payload).items where item.isMessage {
                if let message = try IndexedMessage(payload: item.payload, id: item.id) { search.add(message) }
            }
        }
        var position = max(indexed, LogIndex(snapshot.floor))
        while position < last {
            let entries = try log.entries(from: position.next, through: last, bytesMax: ScanBudget.stepBytes)
            for entry in entries where entry.holdsCommand {
                let message = try IndexedMessage(payload: entry.payload, id: entry.index.rawValue)
                if let message { search.add(message) }
            }
            position = position.advanced(by: entries.count)
        }
    }
}
