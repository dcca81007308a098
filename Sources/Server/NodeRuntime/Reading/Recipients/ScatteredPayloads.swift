import TandemRaft
import TandemStorage

/// Reads the payloads of IDs that are needed in another order than that of the log. Reading them in the log's order
/// takes one system call for neighbors, and loads the slices of each block only once.
struct ScatteredPayloads {
    /// IDs that are at most this far apart are read in one scan, if they are not separated by large messages.
    private static let gapMax: UInt64 = 8
    private static let scanBytesPerID: Int = 4096
    /// A scan of fewer IDs costs more than reading each.
    private static let scanCountMin: Int = 4
    private static let scanCountMax: Int = 256

    private let log: SegmentedLog
    private let floor: UInt64
    private let lookup: (UInt64) throws -> [UInt8]?
    /// In ascending order of ID, each with its position in `payloads`.
    private let wanted: [(id: UInt64, position: Int)]
    /// Nil if it has not been read.
    private var payloads: [[UInt8]?]
    private var bytes: Int = 0

    init(_ ids: [UInt64], in snapshot: MessageReader.Snapshot, of reader: MessageReader) {
        log = reader.log
        floor = snapshot.floor
        lookup = reader.payloadLookup(in: snapshot)
        wanted = ids.indices.map { (id: ids[$0], position: $0) }.sorted { $0.id < $1.id }
        payloads = Array(repeating: nil, count: ids.count)
    }

    /// Empty if no message or record is stored under the ID.
    ///
    /// - Parameter position: that of the ID in the initial list, or a later one for any other ID.
    func payload(of id: UInt64, at position: Int) throws -> [UInt8] {
        if position < payloads.count, let payload = payloads[position] { return payload }
        return try lookup(id) ?? []
    }

    /// Reads payloads until they have this many bytes.
    mutating func readAhead(bytesMax: Int) throws {
        var prefetch = PrefetchTrigger()
        var next = 0
        while next < wanted.count, bytes < bytesMax {
            let (id, position) = wanted[next]
            guard id > floor else {
                keep(try lookup(id) ?? [], at: position)
                next += 1
                continue
            }
            let neighbors = neighbors(from: next)
            if isWorthScanning(neighbors) {
                try scan(neighbors)
                // A scan takes as long as a read from the disk, which must not start a prefetch.
                prefetch.restartClock()
            } else {
                for index in neighbors where bytes < bytesMax {
                    if prefetch.isDue() { log.willRead(wanted[index...].map { LogIndex($0.id) }) }
                    keep(try log.scatteredEntry(at: LogIndex(wanted[index].id)), at: wanted[index].position)
                }
            }
            next = neighbors.upperBound
        }
    }

    /// The range of `wanted` from `start` on in which each ID is close to the one before.
    private func neighbors(from start: Int) -> Range<Int> {
        let limit = min(wanted.count, start + Self.scanCountMax)
        var end = start + 1
        while end < limit, wanted[end].id - wanted[end - 1].id <= Self.gapMax { end += 1 }
        return start..<end
    }

    private func entries(of range: Range<Int>) -> ClosedRange<LogIndex> {
        LogIndex(wanted[range.lowerBound].id)...LogIndex(wanted[range.upperBound - 1].id)
    }

    private func isWorthScanning(_ range: Range<Int>) -> Bool {
        range.count >= Self.scanCountMin && log.bytes(of: entries(of: range)) <= range.count * Self.scanBytesPerID
    }

    /// A scan ends before an unreadable entry. `payload(of:at:)` then reports it.
    private mutating func scan(_ range: Range<Int>) throws {
        let log = log
        var next = range.lowerBound
        try log.scan(entries(of: range)) { entry in
            while next < range.upperBound, wanted[next].id == entry.index.rawValue {
                keep(entry, at: wanted[next].position)
                next += 1
            }
        }
    }

    private mutating func keep(_ entry: Entry, at position: Int) {
        keep(entry.holdsCommand ? entry.payload : [], at: position)
    }

    private mutating func keep(_ payload: [UInt8], at position: Int) {
        payloads[position] = payload
        bytes += payload.count
    }
}
