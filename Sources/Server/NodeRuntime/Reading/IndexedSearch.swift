import TandemBroker
import TandemMessageQueries
import TandemRaft
import TandemRetention

/// Finds the messages of some recipients in the message index, for the usage ledger. After any failure the ledger scans
/// the log instead, which also reports corruption, or retries with its next update.
struct IndexedSearch: RecipientSearch {
    let reader: MessageReader

    /// How many entries may be missing from the index. Each search reads them all.
    private static let unindexedMax: UInt64 = 20_000

    func ids(matching filter: MessageFilter, in contents: LogContents, through: UInt64, limit: Int) -> [UInt64]? {
        let query = MessageQuery(filter, after: 0, through: through, limit: limit)
        guard let page = page(query, in: contents), !page.more else { return nil }
        return page.messages.map(\.id)
    }

    func messages(
        to recipient: ExactText,
        among ids: ClosedRange<UInt64>,
        newestFirst: Bool,
        limit: Int,
        in contents: LogContents
    ) -> (found: [EncodedMessage], checked: UInt64)? {
        let filter = MessageFilter(recipient: recipient.text)
        var query = MessageQuery(filter, after: ids.lowerBound - 1, through: ids.upperBound, limit: limit)
        query.order = newestFirst ? .descending : .ascending
        query.allowsEncoded = true
        return page(query, in: contents).map { ($0.encoded, $0.scannedThrough) }
    }

    private func page(_ query: MessageQuery, in contents: LogContents) -> QueryResult? {
        guard let indexer = reader.indexer, indexer.position.rawValue + Self.unindexedMax >= query.through else {
            return nil
        }
        var query = query
        query.withExpired = true
        let snapshot = MessageReader.Snapshot(contents: contents, isDeleted: { _ in false }, floor: contents.floor)
        // The index forgets the entries that are cut, even if these contents still need them.
        func isCurrent() -> Bool { (try? reader.snapshot())?.contents.cutThrough == contents.cutThrough }
        guard isCurrent(), let page = try? reader.buildPage(query, snapshots: { snapshot }) else { return nil }
        return isCurrent() ? page : nil
    }
}
