import TandemCoding
import TandemRaft

/// The metadata of a sealed segment, which lets startup skip scanning it. It is stored in a derived file such as
/// `log/0000000001.summary`, and is valid only for the exact segment contents that it was built from.
///
///      0  magic "TandemS1"                                     8
///      8  version                                              4
///     12  1 if the segment truncated earlier entries           4
///     16  cluster id                                          16
///     32  incarnation                                          8
///     40  sequence number                                      8
///     48  bytes in the segment                                 8
///     56  end of its last batch                                8
///     64  log state at its start: index 8, term 8, batch 8, chain value 8
///     96  log state at its end: the same fields
///    128  the last entry kept by that truncation: index 8, term 8, chain value 8
///    152  counts of entries, term runs and memberships: 4 each
///    164  count of record runs; 0 if each entry is its own     4
///    168  offset of each record run                            4 each
///      …  position of each record run's first entry, if any    4 each
///      …  term runs: first index 8, term 8                     each
///      …  indexes of the memberships                           8 each
///      …  CRC-32C of preceding bytes                           4
struct SegmentSummary: Hashable, Sendable {
    struct Cut: Hashable, Sendable {
        var id: EntryID
        var chain: ChainValue
    }

    private static let fixedBytes = 168
    private static let format = FileFormat(magic: "TandemS1", version: 2, fixedBytes: fixedBytes)

    var header: SegmentHeader
    /// The log's state at the start and at the end of the segment.
    var start: LogTip
    var tip: LogTip
    /// The end offset of the segment's final `continued` mark.
    var end: Int
    /// If the segment truncated entries of earlier segments, the last entry that it kept.
    var cut: Cut?
    /// The record offsets of the segment's entries, excluding those truncated within the segment.
    var records: RecordOffsets
    var termRuns: [TermRun]
    var membershipIndexes: [LogIndex]

    /// The index that precedes the segment's first entry.
    var before: LogIndex { cut?.id.index ?? start.id.index }

    static func path(of sequence: UInt64) -> String {
        String(SegmentHeader.path(of: sequence).dropLast(".log".count)) + ".summary"
    }

    /// The sequence number in a file name such as `0000000001.summary`; nil for any other name.
    static func sequence(ofFileNamed name: String) -> UInt64? {
        guard name.hasSuffix(".summary") else { return nil }
        return SegmentHeader.sequence(ofFileNamed: name.dropLast(".summary".count) + ".log")
    }

    func encoded() -> [UInt8] {
        var bytes = Self.format.start
        bytes.append(littleEndian: UInt32(cut == nil ? 0 : 1))
        bytes.append(header.cluster, header.incarnation)
        bytes.append(littleEndian: header.sequence)
        bytes.append(littleEndian: UInt64(header.capacity))
        bytes.append(littleEndian: UInt64(end))
        for tip in [start, tip] {
            bytes.append(tip.id)
            bytes.append(littleEndian: tip.batch)
            bytes.append(littleEndian: UInt64(tip.chain.rawValue))
        }
        bytes.append(cut?.id ?? .zero)
        bytes.append(littleEndian: UInt64(cut?.chain.rawValue ?? 0))
        bytes.append(littleEndian: UInt32(records.count))
        bytes.append(littleEndian: UInt32(termRuns.count))
        bytes.append(littleEndian: UInt32(membershipIndexes.count))
        bytes.append(littleEndian: UInt32(records.starts.count))
        for number in records.offsets + records.starts { bytes.append(littleEndian: number) }
        for run in termRuns { bytes.append(EntryID(term: run.term, index: run.firstIndex)) }
        for index in membershipIndexes { bytes.append(littleEndian: index.rawValue) }
        bytes.append(littleEndian: bytes[...].checksum)
        return bytes
    }
}

extension SegmentSummary {
    /// Returns nil if the bytes are not a valid, consistent summary. Recovery then scans the segment.
    init?(_ bytes: [UInt8]) {
        guard Self.format.matches(bytes) else { return nil }
        header = SegmentHeader(
            cluster: bytes.clusterID(at: 16),
            incarnation: Incarnation(bytes.word(at: 32)),
            sequence: bytes.word(at: 40),
            capacity: Int(clamping: bytes.word(at: 48))
        )
        end = Int(clamping: bytes.word(at: 56))
        start = bytes.tip(at: 64)
        tip = bytes.tip(at: 96)
        let isCut = bytes.littleEndian(at: 12, as: UInt32.self) == 1
        cut = isCut ? Cut(id: bytes.entryID(at: 128), chain: bytes.chain(at: 144)) : nil
        let counts = [152, 156, 160, 164].map { Int(bytes.littleEndian(at: $0, as: UInt32.self)) }
        let offsetCount = counts[3] > 0 ? counts[3] : counts[0]
        let positionsStart = Self.fixedBytes + offsetCount * 4
        let runsStart = positionsStart + counts[3] * 4
        let membershipsStart = runsStart + counts[1] * 16
        guard bytes.count == membershipsStart + counts[2] * 8 + 4 else { return nil }
        let offsets = bytes.halfWords(at: Self.fixedBytes, count: offsetCount)
        let starts = bytes.halfWords(at: positionsStart, count: counts[3])
        guard let records = RecordOffsets(offsets: offsets, starts: starts, count: counts[0]) else { return nil }
        self.records = records
        termRuns = (0..<counts[1]).map {
            let id = bytes.entryID(at: runsStart + $0 * 16)
            return TermRun(firstIndex: id.index, term: id.term)
        }
        membershipIndexes = (0..<counts[2]).map { LogIndex(bytes.word(at: membershipsStart + $0 * 8)) }
        guard before.advanced(by: records.count) == tip.id.index, isOrdered else { return nil }
    }

    private var isOrdered: Bool {
        guard termRuns.isEmpty == records.isEmpty, cut.map({ $0.id.index <= start.id.index }) ?? true,
            termRuns.first.map({ $0.firstIndex == before.next }) ?? true
        else { return false }
        return zip(termRuns, termRuns.dropFirst()).allSatisfy { $0.firstIndex < $1.firstIndex }
            && (termRuns.last?.firstIndex ?? before) <= tip.id.index
            && zip(membershipIndexes, membershipIndexes.dropFirst()).allSatisfy { $0 < $1 }
            && membershipIndexes.allSatisfy { $0 > before && $0 <= tip.id.index }
    }
}

extension [UInt8] {
    fileprivate func tip(at offset: Int) -> LogTip {
        LogTip(id: entryID(at: offset), chain: chain(at: offset + 24), batch: word(at: offset + 16))
    }

    /// Decodes `count` little-endian 32-bit integers.
    fileprivate func halfWords(at offset: Int, count: Int) -> [UInt32] {
        let bytes = span.bytes
        var values: [UInt32] = []
        values.reserveCapacity(count)
        for place in stride(from: offset, to: offset + count * 4, by: 4) {
            values.append(UInt32(littleEndian: bytes.unsafeLoadUnaligned(fromByteOffset: place, as: UInt32.self)))
        }
        return values
    }
}
