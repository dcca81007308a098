import TandemBroker
import TandemCoding

// The sources of a search for recipients. Memory and each file have two: the original messages, and the carried ones.
extension LatestSearch {
    /// How many hidden messages of one name are skipped in memory, where a search holds the index's lock.
    private static let skippedMax: Int = 16

    /// - Parameter order: the positions of `recent.names`, in the byte order of the names.
    mutating func add(originalsOf recent: RecentMessages, order: [Int]) {
        let (names, bounds, first) = (recent.names, bounds, first)
        for position in order[partitionPoint(order.count) { names[order[$0]] >= first }...] {
            let name = names[position]
            guard visit(name, latest: { _ in Self.latest(of: name, in: recent, within: bounds) }) else { break }
        }
        endSource()
    }

    private static func latest(of name: ExactText, in recent: RecentMessages, within bounds: Bounds) -> UInt64 {
        guard let postings = recent.postings(to: name) else { return 0 }
        for (skipped, posting) in postings.enumerated() {
            guard posting.id > bounds.floor else { break }
            if skipped == skippedMax || bounds.admits(posting) { return posting.id.magnitude }
        }
        return 0
    }

    /// - Parameter order: the positions of `blocks.names`, in the byte order of the names.
    mutating func add(_ blocks: RecentBlocks, order: [Int]) {
        let (lists, kind) = (blocks.names, IndexedBlock.List.recipient)
        let (tag, first) = (kind.name(), kind.name(first))
        for position in order[partitionPoint(order.count) { lists[order[$0]] >= first }...] {
            guard lists[position].hasPrefix(tag) else { break }
            let name = IndexedBlock.List.owner(of: lists[position])
            guard visit(name, latest: { _ in blocks.lastID(ofListAt: position) }) else { break }
        }
        endSource()
    }

    /// Adds the original or the carried messages of a file.
    ///
    /// - Parameter end: none of them has a greater ID.
    mutating func add(from reader: IndexReader, carried isCarried: Bool, through end: UInt64) throws {
        let tag = isCarried ? IndexedBlock.List.recipient.rawValue : ""
        let (tagByte, floor, now) = (tag.utf8.first, isCarried ? 0 : bounds.floor, bounds.now)
        let statement: IndexReader.Statement = isCarried ? .lastMoved : .lastReceived
        // One array serves all lookups.
        var arguments: [Int64] = [0, 0, now]
        try reader.select(.names, text: tag + first.text) { row in
            let bytes = row.bytes(0).assumingMemoryBound(to: UInt8.self)
            guard !isCarried || bytes.first == tagByte else { return false }
            let name = ExactText(String(repairing: isCarried ? bytes.extracting(1...) : bytes))
            return try visit(name) { known in
                // The newest sources come first, so older files rarely need a lookup.
                guard known < end else { return 0 }
                arguments[0] = row.number(1)
                arguments[1] = Int64(max(known, floor))
                var id: UInt64 = 0
                try reader.select(statement, arguments) { found in
                    id = found.number(0).magnitude
                    return false
                }
                return id
            }
        }
        endSource()
    }
}
