import MessageQueries
import Messaging
import Raft
import Replica

/// Finds the messages of some recipients in the message index, for the usage ledger. After any failure the ledger scans
/// the log instead, which also reports corruption.
struct IndexedSearch: RecipientSearch {
    let reader: MessageReader

    /// How many entries may be missing from the index. Each search reads them all.
    private static let unindexedMax: UInt64 = 20_000

    func ids(matching filter: MessageFilter, in contents: LogContents, through: UInt64, limit: Int) -> [UInt64]? {
        guard let view = reader.view, view.position.rawValue + Self.unindexedMax >= through else { return nil }
        var query = MessageQuery(filter, after: 0, through: through, limit: limit)
        query.withExpired = true
        let snapshot = MessageReader.Snapshot(contents: contents, isDeleted: { _ in false }, floor: contents.floor)
        guard let page = try? reader.page(query, snapshots: { snapshot }), !page.more else { return nil }
        // The index forgets the entries that are cut, even if these contents still need them.
        guard (try? reader.snapshot())?.contents.cutThrough == contents.cutThrough else { return nil }
        return page.messages.map(\.id)
    }
}
