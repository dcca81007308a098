import HeapModule
package import TandemBroker

/// Finds the first slices in a range of ids that may hold a query's carried messages.
///
/// Old ids can be in new entries, so any shard can hold a part of the result. Each source adds its first slices, and
/// narrows the range for the others once there are enough.
///
/// The search uses *keys*: the ids, negated if it descends, so that keys always ascend.
package struct SliceSearch {
    /// Passes the rows of one list whose last ids are in a range to `visit`, in the order of the search, until that
    /// returns false.
    typealias RowScan = (_ lastIDs: ClosedRange<UInt64>, _ visit: (SliceRow) -> Bool) throws -> Void

    /// A message meets a condition if it is in any of its lists, and must meet all conditions.
    let conditions: [[ExactText]]
    private let onlyPlain: Bool
    let newestFirst: Bool
    private let limit: Int
    /// Decides which rows are current. The index keeps those of a replaced block until its shard is deleted.
    let directory: BlockDirectory
    /// The last log entry whose rows may be used.
    var indexed: UInt64
    /// The part of the range for which `found` is complete, once every source was added.
    private var keys: ClosedRange<Int64>
    /// In the order of the search. Their ids are disjoint, and all belong to current blocks.
    package private(set) var found: [BlockSlice] = []

    /// How many times one source may load rows without a match, and how many blocks a walk may visit.
    private static let stepsMax: Int = 1024

    package init(
        _ ids: ClosedRange<UInt64>,
        conditions: [[ExactText]] = [],
        onlyPlain: Bool = false,
        newestFirst: Bool = false,
        limit: Int,
        in directory: BlockDirectory,
        indexed: UInt64
    ) {
        self.conditions = conditions.isEmpty ? [[IndexedBlock.List.all.name()]] : conditions
        self.onlyPlain = onlyPlain
        self.newestFirst = newestFirst
        self.limit = limit
        self.directory = directory
        self.indexed = indexed
        keys = ids.keys(newestFirst)
    }

    /// The ids that the result covers.
    package var ids: ClosedRange<UInt64> { keys.ids }

    /// The last ids of the rows that can reach into these keys. A row ends at the latest where its block does.
    private func lastIDs(reaching keys: ClosedRange<Int64>) -> ClosedRange<UInt64> {
        let ids = keys.ids
        return ids.lowerBound...(directory.block(containing: ids.upperBound)?.ids.upperBound ?? ids.upperBound)
    }

    /// The shards with blocks, in the order that narrows the range soonest: first that of the block in which the search
    /// begins, and then by their ids.
    func shardsInOrder(_ shards: [IndexShard]) -> [IndexShard] {
        let blocks = directory.blocks[directory.positions(overlapping: ids)]
        guard let first = newestFirst ? blocks.last : blocks.first else { return [] }
        let ranked = shards.compactMap { shard -> (shard: IndexShard, rank: Int64)? in
            guard let (entries, lastItems) = shard.blockExtent else { return nil }
            return (shard, entries.contains(first.index) ? .min : lastItems.keys(newestFirst).lowerBound)
        }
        return ranked.sorted { $0.rank < $1.rank }.map(\.shard)
    }

    /// Whether a shard can still add to the result.
    func needs(_ shard: IndexShard) -> Bool {
        guard let (entries, lastItems) = shard.blockExtent, lastItems.overlaps(lastIDs(reaching: keys))
        else { return false }
        return directory.mayHaveBlock(overlapping: ids, storedIn: entries)
    }

    // MARK: Sources

    /// Adds the matches of one source. This is a leapfrog join: each condition skips to the next slice of the others.
    ///
    /// - Parameter open: returns the source's list with a name; nil if it has none.
    mutating func add(_ open: (ExactText) throws -> RowScan?) throws {
        var cursors: [[Cursor]] = []
        var heads: [Heap<CursorHead>] = []
        for names in conditions {
            let lists = try names.compactMap(open)
            guard !lists.isEmpty else { return }
            cursors.append(lists.map { Cursor(scan: $0) })
            heads.append(CursorHead.heap(of: lists.indices))
        }
        var slices: [BlockSlice] = []
        // A condition with many lists, as for a prefix, must load each of them once.
        var loads = cursors.reduce(0) { $0 - ($1.count - 1) }
        var key = keys.lowerBound
        search: while key <= keys.upperBound, slices.count < limit {
            // The first key is checked regardless of the budget, so that the search always advances.
            if key > keys.lowerBound, loads > Self.stepsMax + conditions.count * slices.count { break }
            var end = keys.upperBound
            var smallest: BlockSlice?
            for condition in cursors.indices {
                guard let slice = try seek(key, in: &cursors[condition], heads: &heads[condition], loads: &loads) else {
                    key = keys.upperBound + 1
                    break search
                }
                let covered = slice.ids.keys(newestFirst)
                guard covered.lowerBound <= key else {
                    key = covered.lowerBound
                    continue search
                }
                end = min(end, covered.upperBound)
                if slice.bytes.count < smallest?.bytes.count ?? .max { smallest = slice }
            }
            smallest?.ids = (key...end).ids
            if let smallest { slices.append(smallest) }
            key = end + 1
        }
        merge(slices, through: key - 1)
    }

    /// Adds the matches in one file.
    mutating func add(from reader: IndexReader) throws {
        let statement = newestFirst ? IndexReader.Statement.carriedBackwards : .carried
        try add { name in
            guard let party = try reader.party(named: name) else { return nil }
            return { lastIDs, visit in
                try reader.select(statement, [party, Int64(lastIDs.lowerBound), Int64(lastIDs.upperBound)]) {
                    visit(
                        SliceRow(index: UInt64($0.number(0)), last: UInt64($0.number(1)), encoded: Array($0.bytes(2)))
                    )
                }
            }
        }
    }

    /// Adds the blocks with messages that the index does not cover, each as one slice.
    package mutating func addUnindexedBlocks() {
        let unindexed = directory.blocks(storedIn: indexed + 1...UInt64.max)
        guard !unindexed.isEmpty else { return }
        var end = keys.upperBound
        var blocks: [Block]
        var positions = directory.positions(overlapping: ids)
        if unindexed.count < min(positions.count, Self.stepsMax) {
            blocks = Array(unindexed)
        } else {
            let isPartial = positions.count > Self.stepsMax
            positions = newestFirst ? positions.suffix(Self.stepsMax) : positions.prefix(Self.stepsMax)
            blocks = Array(directory.blocks[positions])
            if isPartial { end = blocks[newestFirst ? 0 : blocks.count - 1].ids.keys(newestFirst).upperBound }
        }
        blocks.removeAll { $0.index <= indexed || !$0.hasMessages }
        merge(blocks.map(BlockSlice.init(whole:)), through: end)
    }

    /// Adds the slices of a source that was searched up to the key `end`.
    private mutating func merge(_ slices: [BlockSlice], through end: Int64) {
        let newestFirst = newestFirst
        keys = keys.lowerBound...min(keys.upperBound, end)
        let ids = ids
        found += slices
        found.removeAll { !$0.ids.overlaps(ids) }
        found.sort { newestFirst ? $0.ids.lowerBound > $1.ids.lowerBound : $0.ids.lowerBound < $1.ids.lowerBound }
        for position in found.indices { found[position].ids = found[position].ids.clamped(to: ids) }
        guard found.count >= limit else { return }
        found.removeLast(found.count - limit)
        keys = keys.lowerBound...found[limit - 1].ids.keys(newestFirst).upperBound
    }

    // MARK: Lists

    /// Iterates over the current slices of one list, a few rows at a time.
    private struct Cursor {
        let scan: RowScan
        var slices: ArraySlice<BlockSlice> = []
        /// Whether the list has no slices in the range beyond `slices`.
        var isAtEnd: Bool = false
    }

    /// The first slice of any of these lists that ends at or after `key`.
    private func seek(_ key: Int64, in cursors: inout [Cursor], heads: inout Heap<CursorHead>, loads: inout Int) throws
        -> BlockSlice?
    {
        // A join skips many slices, so it loads few at a time.
        let count = (conditions.count == 1 ? limit : min(limit, 8)) / cursors.count
        while let head = heads.min {
            let list = head.cursor
            while let slice = cursors[list].slices.first, slice.ids.keys(newestFirst).upperBound < key {
                cursors[list].slices.removeFirst()
            }
            if cursors[list].slices.isEmpty, !cursors[list].isAtEnd {
                loads += 1
                try load(&cursors[list], from: key, count: max(count, 1))
            }
            guard let slice = cursors[list].slices.first else {
                _ = heads.popMin()
                continue
            }
            let start = slice.ids.keys(newestFirst).lowerBound
            if start == head.key { return slice }
            heads.replaceMin(with: CursorHead(key: start, cursor: list))
        }
        return nil
    }

    /// Loads rows from `key` on, until they have `count` slices.
    private func load(_ cursor: inout Cursor, from key: Int64, count: Int) throws {
        let wanted = (key...keys.upperBound).ids
        var loaded: [BlockSlice] = []
        try cursor.scan(lastIDs(reaching: key...keys.upperBound)) { row in
            guard row.index <= indexed, let block = directory.block(containing: row.last), block.index == row.index,
                block.ids.overlaps(wanted)
            else { return true }
            // A later carry may have replaced the start of the block.
            let current = wanted.clamped(to: block.ids)
            let start = loaded.count
            for var slice in row.slices where slice.ids.overlaps(current) && (slice.hasPlain || !onlyPlain) {
                slice.ids = slice.ids.clamped(to: current)
                loaded.append(slice)
            }
            if newestFirst { loaded[start...].reverse() }
            return loaded.count < count
        }
        cursor.slices = loaded[...]
        cursor.isAtEnd = loaded.count < count
    }
}

extension ClosedRange<UInt64> {
    /// The ids, negated for a descending search, so that keys always ascend.
    func keys(_ newestFirst: Bool) -> ClosedRange<Int64> {
        let (first, last) = (Int64(lowerBound), Int64(upperBound))
        return newestFirst ? (-last)...(-first) : first...last
    }
}

extension ClosedRange<Int64> {
    fileprivate var ids: ClosedRange<UInt64> {
        lowerBound < 0 ? upperBound.magnitude...lowerBound.magnitude : lowerBound.magnitude...upperBound.magnitude
    }
}
