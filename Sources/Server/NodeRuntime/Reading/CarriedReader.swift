import TandemBroker
import TandemMessageIndex
import TandemRaft
import TandemStorage

/// Reads the items that compaction has moved into blocks. It reads only the slices of a block that the message index
/// lists, and whole blocks if the index does not cover them.
struct CarriedReader {
    /// Slices are read together if each starts within this many bytes of the previous one.
    private static let gapBytesMax = 4096
    /// How far such a group reaches, so that a page that is soon full reads little in vain.
    private static let groupBytesMax = 16 << 10

    private let log: SegmentedLog
    private let indexer: BackgroundIndexer?
    private let directory: BlockDirectory
    /// The last entry for which this reader uses the index.
    let indexed: UInt64
    /// The slices of the block in which `payload(of:)` last looked, and the items of the slice that it read.
    private var block: (index: UInt64, slices: [BlockSlice])?
    private var slice: (ids: ClosedRange<UInt64>, items: [Carry.Item])?

    init(_ contents: LogContents, in log: SegmentedLog, indexer: BackgroundIndexer?) {
        self.log = log
        self.indexer = indexer
        directory = contents.directory
        let position = indexer?.position.rawValue ?? 0
        // The index skips entries that were trimmed before it reached them, so it can't answer for outdated contents.
        let isOutdated = directory.oldestIndex ?? .max <= log.summary.base.index.rawValue
        indexed = isOutdated ? 0 : position
    }

    /// Finds the first slices that may hold messages of these lists. See `SliceSearch`.
    func search(
        _ ids: ClosedRange<UInt64>,
        conditions: [[ExactText]] = [],
        onlyPlain: Bool = false,
        newestFirst: Bool = false,
        limit: Int
    ) -> SliceSearch {
        var search = SliceSearch(
            ids,
            conditions: conditions,
            onlyPlain: onlyPlain,
            newestFirst: newestFirst,
            limit: limit,
            in: directory,
            indexed: indexed
        )
        do { try indexer?.store.findSlices(&search) } catch { indexer?.recheck() }
        search.addUnindexedBlocks()
        return search
    }

    /// The items with the ids of a slice, in ascending order.
    ///
    /// - Parameter bytes: the slice's bytes, if `nearbyBytes(startOf:)` has already read them.
    func items(of slice: BlockSlice, bytes: [UInt8]? = nil) throws -> [Carry.Item] {
        let index = LogIndex(slice.index)
        let part = bytes ?? slice.checksum.flatMap { log.payload(at: index, bytes: slice.bytes, checksum: $0) }
        // If the slice is corrupt or was trimmed, reading the whole entry reports that.
        var items = try part.map(Carry.items(in:)) ?? Carry(payload: log.entry(at: index).payload).items
        items.removeAll { !slice.ids.contains($0.id) }
        return items
    }

    /// The bytes of the first slices, as far as one read gets them faster than a read for each. Empty if the first
    /// slice has no close neighbor, or if one of them is unreadable.
    func nearbyBytes(startOf slices: ArraySlice<BlockSlice>) -> [[UInt8]] {
        guard let first = slices.first else { return [] }
        var parts: [(bytes: Range<Int>, checksum: UInt32)] = []
        for slice in slices {
            let previous = parts.last?.bytes ?? slice.bytes
            let isNear = abs(slice.bytes.lowerBound - previous.lowerBound) <= Self.gapBytesMax
            let fits = abs(slice.bytes.lowerBound - first.bytes.lowerBound) <= Self.groupBytesMax
            guard slice.index == first.index, isNear, fits, let checksum = slice.checksum else { break }
            parts.append((slice.bytes, checksum))
        }
        guard parts.count > 1 else { return [] }
        return log.payloadParts(at: LogIndex(first.index), parts) ?? []
    }

    func willRead(_ slices: ArraySlice<BlockSlice>) {
        for slice in slices where slice.checksum != nil { log.willRead(slice.bytes, of: LogIndex(slice.index)) }
    }

    /// The payload of a carried message or record; nil if it was removed. Nearby ids need only one read.
    mutating func payload(of id: UInt64) throws -> [UInt8]? {
        if slice?.ids.contains(id) != true {
            guard let found = slices(ofBlockWith: id).first(where: { $0.ids.contains(id) }) else { return nil }
            slice = (found.ids, try items(of: found))
        }
        return slice?.items.payload(of: id)
    }

    private mutating func slices(ofBlockWith id: UInt64) -> [BlockSlice] {
        guard let wanted = directory.block(containing: id) else { return [] }
        if let block, block.index == wanted.index { return block.slices }
        let found = search(wanted.ids, limit: .max).found
        // The search omits an unindexed block that has only records.
        let slices = found.isEmpty ? [BlockSlice(whole: wanted)] : found
        block = (wanted.index, slices)
        return slices
    }
}
