import TandemRaft

/// The state of the log after some batch.
struct LogTip: Hashable, Sendable {
    var id: EntryID
    var chain: ChainValue
    /// The number of the last batch.
    var batch: UInt64

    static let empty = LogTip(id: .zero, chain: .empty, batch: 0)
}

/// Scans a segment's bytes up to the end of its last complete batch. Performs no I/O.
///
/// The log's state advances only at marks. The scan stops at the first bytes that are not the expected record or mark.
/// The caller decides from what follows whether they are a torn write or corruption. After corruption, `salvage`
/// resumes the scan.
struct SegmentScan {
    /// A complete batch, including its mark.
    struct Batch {
        /// The number and kind of its mark.
        var number: UInt64
        var kind: CommitMark.Kind
        var changes: [LogChange]
        var end: Int
    }

    let bytes: [UInt8]
    let key: UInt64

    /// The state of the log at the last mark; nil before the base record of the first existing segment.
    private(set) var committed: LogTip?
    /// The byte range of the last complete batch.
    private(set) var lastBatch = SegmentHeader.byteCount..<SegmentHeader.byteCount
    /// The kind of the last mark, if there was one.
    private(set) var lastMark: CommitMark.Kind?
    /// The log's state at the start of the segment, or nil until it is known.
    var start: LogTip?
    /// The offset of the first corruption.
    var corruptAt: Int?

    /// The state of the log at `position`, with the changes since the last mark.
    var working: LogTip?
    var position = SegmentHeader.byteCount
    var changes: [LogChange] = []
    /// Whether corruption was skipped since the last mark, so the next mark cannot be checked against its batch.
    var hasSkippedCorruption = false

    /// - Parameter tip: the state of the log where the segment begins; nil for the first existing segment.
    init(_ bytes: [UInt8], header: SegmentHeader, after tip: LogTip?) {
        self.bytes = bytes
        key = header.key
        committed = tip
        working = tip
        start = tip
    }

    var end: Int { lastBatch.upperBound }

    /// The initial state from the segment's base record, or nil if that record is unreadable.
    var ownStart: LogTip? {
        let position = SegmentHeader.byteCount
        guard let header = RecordHeader.decode(bytes, at: position, key: key, offset: position), header.kind == .base
        else { return nil }
        let batch = bytes.word(at: position + RecordHeader.byteCount)
        return LogTip(id: header.id, chain: header.chain, batch: batch &- 1)
    }

    /// Returns the next complete batch, or nil at the end of the readable data.
    mutating func next() -> Batch? {
        guard lastMark != .continued else { return nil }
        while true {
            if let mark = CommitMark.decode(bytes, at: position, key: key) {
                guard accept(mark) else { return nil }
                working?.batch = mark.sequence
                lastMark = mark.kind
                lastBatch = end..<position + CommitMark.byteCount
                position = end
                committed = working
                hasSkippedCorruption = false
                defer { changes = [] }
                return Batch(number: mark.sequence, kind: mark.kind, changes: changes, end: end)
            }
            guard readRecord() else { return nil }
        }
    }

    /// The offset of the first mark that belongs to a later batch than the one being scanned. Such a mark proves
    /// corruption rather than a torn write, because a batch is written only after all earlier ones are durable.
    var laterBatch: Int? {
        CommitMark.first(in: bytes, from: position, sequence: (committed?.batch ?? 0) + 2, key: key)?.1
    }

    /// The range from the end of the last complete batch through the last non-zero byte, if there is one.
    var unreadBytes: Range<Int>? {
        bytes.lastNonZero(from: end).map { end..<$0 + 1 }
    }

    private func accept(_ mark: CommitMark) -> Bool {
        // Reject a mark that precedes the segment's base record.
        guard let working, position > SegmentHeader.byteCount else { return false }
        guard mark.last == working.id, mark.chain == working.chain else { return false }
        return hasSkippedCorruption
            ? mark.sequence > (committed?.batch ?? 0) : mark.sequence == working.batch + 1 && mark.batchStart == end
    }

    private mutating func readRecord() -> Bool {
        guard let (header, payload) = record(at: position), isPadded(header), take(header, payload) else {
            return false
        }
        position += header.size
        return true
    }

    /// Decodes the record at `offset` and returns it with its payload, without verifying the chain.
    func record(at offset: Int) -> (RecordHeader, ArraySlice<UInt8>)? {
        guard let header = RecordHeader.decode(bytes, at: offset, key: key, offset: offset),
            offset + header.size <= bytes.count
        else { return nil }
        let start = offset + RecordHeader.byteCount
        return (header, bytes[start..<start + header.payloadLength])
    }

    private func isPadded(_ header: RecordHeader) -> Bool {
        let end = position + RecordHeader.byteCount + header.payloadLength
        return bytes[end..<position + header.size].allSatisfy { $0 == 0 }
    }

    private mutating func take(_ header: RecordHeader, _ payload: ArraySlice<UInt8>) -> Bool {
        let isFirst = position == SegmentHeader.byteCount
        switch header.kind {
        case .base:
            guard isFirst, let tip = ownStart else { return false }
            if working == nil {
                start = tip
                working = tip
            }
            return working == tip
        case .entry(let kind):
            guard !isFirst, let tip = working, header.id.index == tip.id.index.next, header.id.term >= tip.id.term,
                header.vouches(for: payload, of: kind, after: tip.chain)
            else { return false }
            changes.append(.appended(header.id, kind, header.chain, offset: UInt32(position)))
        case .truncate:
            guard !isFirst, let tip = working, header.id <= tip.id, payload.isEmpty else { return false }
            changes.append(.truncated(header.id, header.chain))
        case .reset:
            guard !isFirst, working != nil, payload.isEmpty else { return false }
            changes.append(.reset(header.id, header.chain))
        case .skip:
            let batch = bytes.word(at: payload.startIndex)
            guard !isFirst, let tip = working, batch > tip.batch else { return false }
            if (tip.id, tip.chain) != (header.id, header.chain) { changes.append(.skipped(header.id, header.chain)) }
            working?.batch = batch - 1
        }
        working?.id = header.id
        working?.chain = header.chain
        return true
    }
}
