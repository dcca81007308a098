import TandemRaft

/// Builds the replacement for a corrupt segment, covering the same part of the log. Performs no I/O.
struct SegmentRewrite {
    private(set) var header: SegmentHeader
    /// The segment's bytes, without the trailing zeros.
    private(set) var content: [UInt8]
    /// The offsets of the entries' records.
    private(set) var offsets: [UInt32]
    /// The state of the log at the end of the segment.
    private(set) var tip: LogTip

    /// The contents to write.
    struct Parts {
        var header: SegmentHeader
        /// The state of the log where the segment begins.
        var start: LogTip
        /// The entry that precedes `entries`.
        var before: (id: EntryID, chain: ChainValue)
        var entries: [Entry]
        /// The state of the log where the segment ends.
        var end: LogTip
        /// The entry that precedes the entire log.
        var base: EntryID
        /// Whether no other segment follows.
        var isLast: Bool
    }

    init(_ parts: Parts) {
        header = parts.header
        tip = parts.start
        content = parts.header.encoded()
        offsets = []
        guard parts.end != parts.start else { return }
        var encoder = BatchEncoder(
            key: header.key,
            start: SegmentHeader.byteCount,
            tip: parts.start,
            buffer: []
        )
        Self.encodeJump(from: parts, into: &encoder)
        for entry in parts.entries { encoder.encode(entry) }
        if (encoder.tip.id, encoder.tip.chain) != (parts.end.id, parts.end.chain) {
            encoder.encodeSkip(to: parts.end.id, parts.end.chain, batch: parts.end.batch)
        }
        encoder.encodeMark(parts.isLast ? .commit : .continued)
        tip = encoder.tip
        content += encoder.bytes
        for case .appended(_, _, _, let offset) in encoder.changes { offsets.append(offset) }
        if parts.isLast { encodeSeal() }
        let needed = content.count + (parts.isLast ? CommitMark.byteCount : 0)
        if needed > header.capacity {
            header.capacity = (needed + 4095) & ~4095
            content.replaceSubrange(0..<SegmentHeader.byteCount, with: header.encoded())
        }
    }

    /// Encodes the records that move the log from the segment's initial state to the entry before `entries`, or to the
    /// segment's final state if there are no entries.
    private static func encodeJump(from parts: Parts, into encoder: inout BatchEncoder) {
        let start = parts.start
        let target = parts.entries.isEmpty ? (parts.end.id, parts.end.chain) : (parts.before.id, parts.before.chain)
        if parts.end.batch != start.batch + 1 {
            encoder.encodeSkip(to: start.id, start.chain, batch: parts.end.batch)
        }
        guard target != (start.id, start.chain) else { return }
        if target.0 == parts.base {
            encoder.encodeReset(to: target.0, target.1)
        } else if target.0 < start.id, target.0.index < start.id.index {
            encoder.encodeTruncation(to: target.0, target.1)
        } else {
            encoder.encodeSkip(to: target.0, target.1, batch: parts.end.batch)
        }
    }

    /// Appends a seal, so that recovery can distinguish corruption of the batch from a torn write.
    private mutating func encodeSeal() {
        var encoder = BatchEncoder(key: header.key, start: content.count, tip: tip, buffer: [])
        encoder.encodeMark(.seal)
        tip = encoder.tip
        content += encoder.bytes
    }
}
