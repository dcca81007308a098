import MessageIndex
import MessageQueries
import Messaging
import Raft
import Replica
import Storage

// Reads the messages that compaction has moved into blocks.
extension MessageReader {
    /// Adds the matching messages up to the compaction floor to the page. Returns false if the page ends earlier.
    func readCarried(_ snapshot: Snapshot, into page: inout PageBuilder) throws -> Bool {
        guard let remaining = page.remaining, remaining.lowerBound <= snapshot.floor else { return true }
        guard !page.isDone else { return false }
        let ids = remaining.lowerBound...min(remaining.upperBound, snapshot.floor)
        let isAscending = page.query.order == .ascending
        var checked: UInt64?
        // Keep the progress through blocks without a match, even if a trim interrupts the scan.
        defer { if let checked { page.skip(to: checked) } }
        let stop = try visitCarried(ids, page.query, in: snapshot) { item in
            page.skip(to: isAscending ? item.id - 1 : item.id + 1)
            _ = try page.offer(item.payload, id: item.id)
            return !page.isDone
        } didFinish: { block in
            checked = isAscending ? min(block.ids.upperBound, ids.upperBound) : block.ids.lowerBound
        }
        guard !page.isDone else { return false }
        page.skip(to: stop ?? (isAscending ? ids.upperBound : ids.lowerBound))
        return stop == nil
    }

    /// Visits the carried messages that match the query's filter and lane, in its order, until `visit` returns false.
    ///
    /// - Parameter didFinish: called for each block whose matching messages were all visited.
    /// - Returns: the last id that was checked, if the budget ran out.
    func visitCarried(
        _ ids: ClosedRange<UInt64>,
        _ query: MessageQuery,
        in snapshot: Snapshot,
        bytesMax: Int = ScanBudget.bytesMax,
        visit: (Carry.Item) throws -> Bool,
        didFinish: (Block) -> Void = { _ in }
    ) throws -> UInt64? {
        let order = query.order
        let directory = snapshot.contents.directory
        let first = directory.position(reaching: ids.lowerBound)
        let end = min(directory.position(reaching: ids.upperBound) + 1, directory.blocks.count)
        var mayMatch: ((Block) -> Bool)?
        var bytes = 0
        for step in 0..<end - first {
            let block = directory.blocks[order == .ascending ? first + step : end - 1 - step]
            // Query the index only after the first block. For a busy recipient, that block fills the page, and the
            // index would list every block.
            if bytes > 0, mayMatch == nil { mayMatch = blockFilter(query, snapshot.contents) }
            guard block.ids.overlaps(ids), block.summary.messageCount > 0, mayMatch?(block) ?? true else { continue }
            guard bytes < bytesMax else {
                return order == .ascending ? block.summary.firstMessage - 1 : block.ids.upperBound + 1
            }
            bytes += Int(block.summary.byteCount)
            let items = try snapshot.contents.read(block, in: log).items
            for item in order == .ascending ? items : items.reversed() where ids.contains(item.id) {
                guard let envelope = try item.envelope, query.filter.matches(envelope) else { continue }
                guard query.lane == nil || query.lane == envelope.lane else { continue }
                guard try visit(item) else { return nil }
            }
            didFinish(block)
        }
        return nil
    }

    /// Asks the index which blocks contain the query's recipients, sender and lane. Unindexed blocks count as matches.
    private func blockFilter(_ query: MessageQuery, _ contents: LogContents) -> (Block) -> Bool {
        guard let view else { return { _ in true } }
        let indexed = view.position.rawValue
        let filter = query.filter
        let prefix = filter.recipientPrefix.map { IndexedMessage.blockKey(recipient: $0) }
        let conditions: [[ExactText]?] = [
            filter.recipientNames.isEmpty ? nil : filter.recipientNames.map { IndexedMessage.blockKey(recipient: $0) },
            prefix.flatMap { names(withPrefix: $0, after: contents.cutThrough, through: indexed) },
            filter.sender.map { [IndexedMessage.blockKey(sender: $0)] },
            query.lane.map { [IndexedMessage.blockKey(lane: $0)] },
        ]
        var matches: [Set<UInt64>] = []
        for case let keys? in conditions {
            var search = IndexQuery(
                recipient: nil,
                sender: nil,
                after: contents.cutThrough,
                through: indexed,
                limit: Int(Int32.max)
            )
            search.recipients = keys
            search.requiresWholeRange = true
            guard let found = try? view.view.search(search), found.stoppedAt == nil else {
                view.recheck()
                continue
            }
            matches.append(Set(found.ids))
        }
        return { block in block.index > indexed || matches.allSatisfy { $0.contains(block.index) } }
    }
}

extension IndexedMessage {
    // The index lists a block under its log index, once for each name in it. Real names have no control characters.
    static func blockKey(recipient: ExactText) -> ExactText { ExactText("\u{1}" + recipient.text) }
    static func blockKey(sender: ExactText) -> ExactText { ExactText("\u{2}" + sender.text) }
    static func blockKey(lane: LaneKey) -> ExactText { ExactText("\u{4}" + lane.indexName.text) }

    static func postings(of carry: Carry, at index: UInt64) throws -> [IndexedMessage] {
        var senders: Set<ExactText> = []
        var recipients: Set<ExactText> = []
        var lanes: Set<LaneKey> = []
        for item in carry.items {
            guard let envelope = try item.envelope else { continue }
            senders.insert(ExactText(envelope.sender))
            recipients.insert(ExactText(envelope.recipient))
            lanes.insert(envelope.lane)
        }
        var keys = recipients.map { blockKey(recipient: $0) }
        keys += senders.map { blockKey(sender: $0) }
        keys += lanes.map { blockKey(lane: $0) }
        return keys.map { IndexedMessage(id: index, sender: "", recipient: $0.text) }
    }
}
