import TandemBroker
import TandemMessageQueries
import TandemRaft
import TandemStorage

// The parts of a page that only a search for a text has. Unlike a list, it reads many messages and keeps few.
extension MessageReader {
    private static let sampleCount: UInt64 = 32
    /// The sample then spans one step of a scan.
    private static let sampleSpacingMax: UInt64 = 500
    private static let sampleBytesMax = 64 << 10
    /// A prefix is sparse if the log has this many times its bytes.
    private static let sparseRatio = 8
    /// Reading one entry alone costs about as much as passing this many entries or bytes in a scan.
    private static let gapMax = 8
    private static let gapBytesMax = 4096
    /// How many entries are read together, or prefetched.
    private static let groupMax = 256

    /// Whether a scan would mostly read the messages of others, judging by a sample of the page's next ids.
    func searchesSparsePrefix(_ page: PageBuilder, in snapshot: Snapshot) throws -> Bool {
        let query = page.query
        guard page.isSearch, query.filter.recipientPrefix != nil, let remaining = page.remaining else { return false }
        let count = UInt64(remaining.count)
        let spacing = max(1, min(count / Self.sampleCount, Self.sampleSpacingMax))
        // A hash moves each offset, because even steps could coincide with senders that take turns.
        let offsets = (0..<min(count, Self.sampleCount)).map { (number: UInt64) in
            let hash = (number + 1) &* 0x9E37_79B9_7F4A_7C15
            return number * spacing + (hash >> 32) % spacing
        }
        let ids = offsets.map { query.order == .ascending ? remaining.lowerBound + $0 : remaining.upperBound - $0 }
        // A scan would fail at an unreadable entry, but the index passes it unless it belongs to the prefix.
        guard let sample = try? payloads(of: ids, in: snapshot, bytesMax: Self.sampleBytesMax) else { return true }
        var ownBytes = 0
        var allBytes = 0
        for payload in sample.compactMap(\.payload) {
            allBytes += payload.count
            guard let recipient = try Command.envelope(of: payload)?.recipient else { continue }
            if query.filter.includes(recipient: recipient) { ownBytes += payload.count }
        }
        if ownBytes * Self.sparseRatio <= allBytes { return true }
        // The sample may have missed a few large entries.
        let logBytes = Self.range(of: ids.prefix(sample.count)).map { bytesToScan(in: $0, of: snapshot) } ?? 0
        return ownBytes * Self.sparseRatio <= logBytes / Int(spacing)
    }

    /// The size of these entries, without those that hold blocks, which a scan skips.
    private func bytesToScan(in range: ClosedRange<LogIndex>, of snapshot: Snapshot) -> Int {
        let blocks = snapshot.contents.directory.blocks(storedIn: range.lowerBound.rawValue...range.upperBound.rawValue)
        return blocks.reduce(log.bytes(of: range)) { $0 - Int($1.summary.byteCount) }
    }

    /// Searches the entries with these ids, which are in the page's order. Only their bytes count as scanned.
    func searchEntries(_ ids: [UInt64], into page: inout PageBuilder) throws {
        var rest = ids[...]
        var prefetchedEnd = 0
        while page.mayRead, let id = rest.first {
            let group = nearbyIDs(startOf: rest, bytesMax: page.searchBytesLeft)
            if group.count > 1, try searchTogether(group, into: &page) {
                rest.removeFirst(group.count)
                continue
            }
            rest.removeFirst()
            var prefetch = PrefetchTrigger()
            let entry = try log.scatteredEntry(at: LogIndex(id))
            if prefetch.isDue(), rest.startIndex >= prefetchedEnd {
                log.willRead(rest.prefix(Self.groupMax).map { LogIndex($0) })
                prefetchedEnd = rest.startIndex + Self.groupMax
            }
            page.scannedBytes += entry.payload.count
            try take([entry], through: id, into: &page)
        }
    }

    /// The first ids, as far as one scan reads them faster than a read for each.
    private func nearbyIDs(startOf ids: ArraySlice<UInt64>, bytesMax: Int) -> ArraySlice<UInt64> {
        var group = ids.prefix(Self.groupMax)
        let gap = group.indices.dropFirst().first { abs(ids[$0 - 1].distance(to: ids[$0])) > Self.gapMax }
        if let gap { group = group[..<gap] }
        while let range = Self.range(of: group), exceeds(range, bytes: min(bytesMax, group.count * Self.gapBytesMax)) {
            group = group.prefix(group.count / 2)
        }
        return group
    }

    /// Returns false, and leaves the page as it is, if an entry between them is unreadable.
    private func searchTogether(_ ids: ArraySlice<UInt64>, into page: inout PageBuilder) throws -> Bool {
        guard let range = Self.range(of: ids), let end = ids.last, let filter = page.payloadFilter else { return false }
        let isAscending = page.query.order == .ascending
        var unread = isAscending ? ids.reversed() : Array(ids)
        var candidates: [Entry] = []
        var bytes = 0
        try log.scan(range) { entry in
            guard entry.index.rawValue == unread.last else { return }
            unread.removeLast()
            bytes += entry.payload.count
            if entry.holdsCommand, try filter.admits(entry.payload) { candidates.append(entry) }
        }
        guard unread.isEmpty else { return false }
        page.scannedBytes += bytes
        try take(isAscending ? candidates : candidates.reversed(), through: end, into: &page)
        return true
    }

    /// The entries from the first of these ids to the last, in either order.
    private static func range(of ids: ArraySlice<UInt64>) -> ClosedRange<LogIndex>? {
        guard let first = ids.first, let last = ids.last else { return nil }
        return LogIndex(min(first, last))...LogIndex(max(first, last))
    }
}
