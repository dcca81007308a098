import TandemBroker
import TandemMessageIndex
package import TandemMessageQueries
import TandemRaft

extension MessageReader {
    /// Reads one page of recipients. See `RecipientSource`.
    package func recipients(
        _ query: RecipientQuery,
        completion: @escaping @Sendable (Result<RecipientResult?, ReadFailure>) -> Void
    ) {
        let body: @Sendable () throws -> RecipientResult? = { [self] in try recipients(query) }
        // A client reads many large pages in a row, as a follower does, so it must leave a thread to other reads.
        readAwaitingIndex(forFollower: true, completion, body) { result, _ in
            if case .failure(.indexing) = result { true } else { false }
        }
    }

    func recipients(_ query: RecipientQuery) throws -> RecipientResult? {
        guard query.showsLatestState else { return try recipients(query, in: nil) }
        return try readLatestState { attempt in
            var query = query
            query.through = max(query.through, attempt.state.index)
            return try recipients(query, in: attempt)
        }
    }

    private func recipients(_ query: RecipientQuery, in attempt: Attempt?) throws -> RecipientResult? {
        let builder = try RecipientPageBuilder(query: query, reader: self, attempt: attempt)
        let (snapshot, last) = (builder.snapshot, LogIndex(query.through))
        var search = LatestSearch(
            prefix: query.prefix,
            after: query.after,
            // One more than the limit shows whether another page follows.
            count: max(query.limit + 1, RecipientPageBuilder.searchesMax),
            within: .init(
                through: query.through,
                floor: snapshot.floor,
                now: builder.now,
                isDeleted: snapshot.isDeleted
            )
        )
        let indexed = try searchIndex(in: snapshot) { try $0.find(&search, after: $1) }
        var unindexed: [ExactText: UInt64] = [:]
        try visitEntries(after: indexed, through: last, in: snapshot) { message in
            guard search.wants(message) else { return }
            unindexed[message.recipient] = max(unindexed[message.recipient] ?? 0, message.id)
        }
        if indexed < last { indexer?.reportSearch(ofUnindexed: indexed.next...last) }
        search.add(unindexed: unindexed)
        return try builder.page(of: search)
    }
}
