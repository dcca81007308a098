import TandemCoding
import TandemRaft

/// Encodes one batch and collects the changes that it makes to the log.
struct BatchEncoder {
    private let key: UInt64
    /// The offset of the batch in its segment.
    private let start: Int
    /// The parts of the batch that precede `buffer`. A large payload is a part of its own, so that it is not copied.
    private var parts: [[UInt8]] = []
    /// The offset of `buffer` in the segment.
    private var bufferStart: Int
    /// The last part of the batch.
    private(set) var buffer: [UInt8]
    private(set) var changes: [LogChange] = []
    private(set) var tip: LogTip

    /// From this size on, a copy of a payload costs more than a separate write.
    static let largePayloadBytes = 64 << 10

    /// - Parameter buffer: an array whose storage is reused.
    init(key: UInt64, start: Int, tip: LogTip, buffer: consuming [UInt8]) {
        self.key = key
        self.start = start
        self.tip = tip
        bufferStart = start
        self.buffer = buffer
        self.buffer.removeAll(keepingCapacity: true)
        if start == SegmentHeader.byteCount { encodeTip(.base) }
    }

    /// The offset in the segment after everything that is encoded so far.
    var end: Int { bufferStart + buffer.count }

    /// The whole batch.
    var bytes: [UInt8] { (parts + [buffer]).reduce(into: []) { $0 += $1 } }

    /// Writes the batch to its place in the segment's file, without a sync.
    func write(to file: any DiskFile) throws(StorageError) {
        var offset = start
        for part in parts {
            try file.write(part, at: offset)
            offset += part.count
        }
        precondition(offset == bufferStart, "the parts end at \(offset), but the buffer starts at \(bufferStart)")
        try file.write(buffer, at: offset)
    }

    /// The encoded size of a batch, including its mark but not the base record that starts a segment.
    static func size(of steps: [LogStep]) -> Int {
        var size = CommitMark.byteCount
        for step in steps {
            switch step {
            case .append(let entries):
                for entry in entries { size += RecordHeader.size(payloadLength: entry.payload.count) }
            case .truncate, .reset: size += RecordHeader.byteCount
            case .number: size += Self.baseRecordSize
            }
        }
        return size
    }

    /// How much of `size(of:)` needs no space in the buffer.
    static func sizeOfLargePayloads(in steps: [LogStep]) -> Int {
        var size = 0
        for case .append(let entries) in steps {
            for index in entries.indices where entries[index].payload.count >= largePayloadBytes {
                size += entries[index].payload.count
            }
        }
        return size
    }

    /// The size of a base or skip record, which stores the log's state and a batch number.
    static let baseRecordSize = RecordHeader.size(payloadLength: 8)

    mutating func encode(_ entries: [Entry]) {
        if changes.isEmpty { changes.reserveCapacity(entries.count) }
        for index in entries.indices { encode(entries[index]) }
    }

    @inline(__always) mutating func encode(_ entry: Entry) {
        precondition(
            entry.index == tip.id.index.next && entry.term >= tip.id.term,
            "entry \(entry.id) does not follow \(tip.id)"
        )
        precondition(
            entry.payloadElsewhere ? entry.payload.isEmpty : entry.follows(tip.chain),
            "entry \(entry.id) has chain value \(entry.chain), not one after \(tip.chain)"
        )
        let offset = end
        let header = RecordHeader(
            kind: .entry(entry.kind),
            id: entry.id,
            chain: entry.chain,
            payloadLength: entry.payload.count,
            continues: entry.continues,
            payloadElsewhere: entry.payloadElsewhere
        )
        header.encode(into: &buffer, key: key, offset: offset)
        append(payload: entry.payload)
        buffer.appendZeros(header.size - RecordHeader.byteCount - entry.payload.count)
        changes.append(.appended(entry.id, entry.kind, entry.chain, offset: UInt32(offset)))
        tip.id = entry.id
        tip.chain = entry.chain
    }

    mutating func encodeTruncation(to id: EntryID, _ chain: ChainValue) {
        precondition(id <= tip.id, "the log ends at \(tip.id): can't truncate after \(id)")
        encodeState(.truncate, id, chain)
        changes.append(.truncated(id, chain))
    }

    mutating func encodeReset(to id: EntryID, _ chain: ChainValue) {
        encodeState(.reset, id, chain)
        changes.append(.reset(id, chain))
    }

    /// Encodes a skip record, which sets the log's last entry and the current batch number.
    mutating func encodeSkip(to id: EntryID, _ chain: ChainValue, batch: UInt64) {
        precondition(batch > tip.batch, "batch \(batch) after batch \(tip.batch)")
        if (id, chain) != (tip.id, tip.chain) { changes.append(.skipped(id, chain)) }
        tip = LogTip(id: id, chain: chain, batch: batch - 1)
        encodeTip(.skip)
    }

    /// The ID and chain value at `index`, if this batch appended that entry or moved the end of the log to it.
    func identity(at index: LogIndex) -> (EntryID, ChainValue)? {
        for change in changes.reversed() {
            switch change {
            case .appended(let id, _, let chain, _), .truncated(let id, let chain), .reset(let id, let chain),
                .skipped(let id, let chain):
                if id.index == index { return (id, chain) }
            case .spoiled: break
            }
        }
        return nil
    }

    /// Ends the batch.
    mutating func encodeMark(_ kind: CommitMark.Kind) {
        tip.batch += 1
        CommitMark(kind: kind, sequence: tip.batch, batchStart: start, last: tip.id, chain: tip.chain)
            .encode(into: &buffer, key: key, offset: end)
    }

    /// Appends zeros after the mark, to overwrite any remains of a failed write.
    mutating func encodeZeros(_ count: Int) {
        buffer.appendZeros(count)
    }

    private mutating func append(payload: [UInt8]) {
        guard payload.count >= Self.largePayloadBytes else { return buffer.append(contentsOf: payload) }
        bufferStart = end + payload.count
        parts.append(buffer)
        parts.append(payload)
        buffer = []
    }

    private mutating func encodeState(_ kind: RecordHeader.Kind, _ id: EntryID, _ chain: ChainValue) {
        RecordHeader(kind: kind, id: id, chain: chain, payloadLength: 0)
            .encode(into: &buffer, key: key, offset: end)
        tip.id = id
        tip.chain = chain
    }

    private mutating func encodeTip(_ kind: RecordHeader.Kind) {
        let header = RecordHeader(kind: kind, id: tip.id, chain: tip.chain, payloadLength: 8)
        var payload: [UInt8] = []
        payload.append(littleEndian: tip.batch + 1)
        header.encode(into: &buffer, key: key, offset: end, controlPayload: payload)
        buffer.append(contentsOf: payload)
    }
}
