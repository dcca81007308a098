package import TandemCoding

/// The snapshot encoding of the broker, part of the disk and wire formats. Numbers are little-endian.
///
/// ```
/// version (1 byte) │ applied index (8) │ last message id, 0 for none (8) │ latest clock reading (8)
/// ```
/// That is version 1. If there is more state, version 2 is used, which appends sections: tag (1), length (4), bytes.
/// A reader skips those with a tag of 128 and above that it does not know, and refuses others.
///
/// ```
/// 1 = how long messages are kept: milliseconds (8) │ messages (8) │ bytes (8); 0: no limit
/// 2 = the `RevocationList`, unless it is empty
/// 3 = the consumer state, if it was ever used. A witness never gets it.
/// 5 = the `CompactionState`, if it was ever used
/// 6 = the carry that completes the snapshot: index (8), term (8)
/// 7 = the `BlockDirectory`, only in a checkpoint
/// ```
/// A snapshot has no message count, because the messages that it covers were trimmed with their entries.
extension Broker {
    private static let version: UInt64 = 1
    private static let versionWithSections: UInt64 = 2
    private static let retentionTag: UInt64 = 1
    private static let revocationsTag: UInt64 = 2
    private static let consumersTag: UInt64 = 3
    private static let bitmapTag: UInt64 = 4
    private static let compactionTag: UInt64 = 5
    private static let awaitedTag: UInt64 = 6
    private static let directoryTag: UInt64 = 7

    /// The sections that snapshots and checkpoints share.
    private struct Sections {
        var revocations = RevocationList()
        var compaction = CompactionState()
        var awaitedCarry: CompactionState.Position?

        /// Reads one of these sections. Returns false if `tag` belongs to none of them.
        mutating func read(_ tag: UInt64, from reader: inout ByteReader, consumers: SectionReader)
            throws(ByteCodingError) -> Bool
        {
            switch tag {
            case Broker.revocationsTag: revocations = try RevocationList(from: &reader)
            case Broker.consumersTag: try consumers(try reader.section())
            case Broker.compactionTag: compaction = try CompactionState(from: &reader)
            case Broker.awaitedTag: awaitedCarry = try reader.logPosition()
            default: return false
            }
            return true
        }
    }

    private var usesCompaction: Bool { compaction != CompactionState() }

    /// Receives the consumer section, which the broker does not decode.
    package typealias SectionReader = (ArraySlice<UInt8>) throws(ByteCodingError) -> Void

    private func appendSections(consumers: [UInt8]?, to bytes: inout [UInt8]) {
        if !revocations.isEmpty { bytes.append(section: revocations.encoded, tag: Self.revocationsTag) }
        if let consumers { bytes.append(section: consumers, tag: Self.consumersTag) }
        if usesCompaction { bytes.append(section: compaction.encoded, tag: Self.compactionTag) }
        guard awaitedCarry != nil else { return }
        var awaited: [UInt8] = []
        awaitedCarry.encode(into: &awaited)
        bytes.append(section: awaited, tag: Self.awaitedTag)
    }

    /// The snapshot of everything applied so far, without consumers.
    package var encodedAsBase: [UInt8] { base(consumers: nil) }

    /// The snapshot of everything applied so far.
    package func base(consumers: [UInt8]?) -> [UInt8] {
        var bytes: [UInt8] = []
        let hasSections =
            retention != nil || !revocations.isEmpty || consumers != nil || usesCompaction || awaitedCarry != nil
        bytes.append(littleEndian: hasSections ? Self.versionWithSections : Self.version, bytes: 1)
        bytes.append(littleEndian: appliedIndex, bytes: 8)
        bytes.append(littleEndian: lastID ?? 0, bytes: 8)
        bytes.append(littleEndian: latestStamp.rawValue, bytes: 8)
        if let retention {
            bytes.append(littleEndian: Self.retentionTag, bytes: 1)
            bytes.append(littleEndian: 24, bytes: 4)
            bytes.append(retention)
        }
        appendSections(consumers: consumers, to: &bytes)
        return bytes
    }

    /// Decodes a snapshot from `encodedAsBase`. The resulting state has no retained messages.
    package init(base bytes: [UInt8], consumers: SectionReader = { _ in }) throws(ByteCodingError) {
        var reader = ByteReader(bytes[...])
        let version = try reader.number(bytes: 1)
        guard version == Self.version || version == Self.versionWithSections else {
            throw ByteCodingError("unsupported snapshot version \(version)")
        }
        let applied = try reader.number(bytes: 8)
        let last = try reader.number(bytes: 8)
        let stamp = try reader.number(bytes: 8)
        var retentions: [Retention] = []
        var sections = Sections()
        if version == Self.versionWithSections {
            try reader.readExtensions { tag, reader throws(ByteCodingError) in
                switch tag {
                case Self.retentionTag: retentions = [Retention(since: applied, policy: try reader.policy())]
                default: return try sections.read(tag, from: &reader, consumers: consumers)
                }
                return true
            }
        }
        guard reader.isAtEnd else { throw ByteCodingError("the state has trailing bytes") }
        self.init(
            kept: RetainedMessages(floor: applied, lastAtFloor: last),
            lastID: last == 0 ? nil : last,
            stamp: HybridTimestamp(rawValue: stamp),
            retentions: retentions,
            revocations: sections.revocations
        )
        compaction = sections.compaction
        awaitedCarry = sections.awaitedCarry
    }
}

/// The checkpoint encoding: the broker of a node whose log still has the applied entries. Never sent to peers.
///
/// ```
/// version 2 (1 byte) │ applied index (8) │ floor (8) │ last message at or before the floor (8)
///                    │ last message id, 0 for none (8) │ latest clock reading (8)
///                    │ non-message entries: count (4), each (8)
///                    │ retention policies: count (4), each: since (8), then the fields of snapshot section 1
///                    │ section 4, instead of a long list of those entries: blocks of first index (8), bits (8)
///                    │ section 7, the `BlockDirectory`, unless it is empty
///                    │ sections 2, 3, 5 and 6 of a snapshot
/// ```
extension Broker {
    private static let checkpointVersion: UInt64 = 2
    /// Up to this many non-message entries are encoded as a plain list, so that a rolled-back release can read them.
    private static let listedMax: UInt64 = 4096

    private var otherCount: UInt64 { kept.end - kept.floor - kept.count }
    private var isListed: Bool { otherCount <= Self.listedMax }

    /// The approximate size of `encodedAsCheckpoint`: its fixed fields, and the parts that grow with the log.
    package var checkpointBytes: Int {
        let bitmapBytes = isListed ? 8 * Int(otherCount) : 16 * kept.others.blockCount
        return 49 + bitmapBytes + 52 * directory.blocks.count
    }

    /// The state from which a node resumes when it restarts with the same log.
    package var encodedAsCheckpoint: [UInt8] { checkpoint(consumers: nil) }

    /// Like `encodedAsCheckpoint`, including the consumer state.
    package func checkpoint(consumers: [UInt8]?) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.append(littleEndian: Self.checkpointVersion, bytes: 1)
        for number in [appliedIndex, kept.floor, kept.lastAtFloor, lastID ?? 0, latestStamp.rawValue] {
            bytes.append(littleEndian: number, bytes: 8)
        }
        let listed = isListed ? kept.others.blocks.flatMap(\.indexes) : []
        bytes.append(littleEndian: UInt64(listed.count), bytes: 4)
        for other in listed { bytes.append(littleEndian: other, bytes: 8) }
        bytes.append(littleEndian: UInt64(retentions.count), bytes: 4)
        for retention in retentions {
            bytes.append(littleEndian: retention.since, bytes: 8)
            bytes.append(retention.policy)
        }
        if !isListed {
            var bitmap: [UInt8] = []
            for block in kept.others.blocks {
                bitmap.append(littleEndian: block.start)
                bitmap.append(littleEndian: block.bits)
            }
            bytes.append(section: bitmap, tag: Self.bitmapTag)
        }
        if !directory.isEmpty { bytes.append(section: directory.encoded, tag: Self.directoryTag) }
        appendSections(consumers: consumers, to: &bytes)
        return bytes
    }

    /// Decodes a checkpoint from `encodedAsCheckpoint`.
    package init(checkpoint bytes: [UInt8], consumers: SectionReader = { _ in }) throws(ByteCodingError) {
        var reader = ByteReader(bytes[...])
        let version = try reader.number(bytes: 1)
        guard version == Self.checkpointVersion else {
            throw ByteCodingError("the checkpoint has version \(version), not \(Self.checkpointVersion)")
        }
        let applied = try reader.number(bytes: 8)
        let floor = try reader.number(bytes: 8)
        let lastAtFloor = try reader.number(bytes: 8)
        let last = try reader.number(bytes: 8)
        let stamp = try reader.number(bytes: 8)
        var others = IndexBitmap()
        for _ in 0..<(try reader.number(bytes: 4)) { others.add(try reader.number(bytes: 8)) }
        var retentions: [Retention] = []
        for _ in 0..<(try reader.number(bytes: 4)) {
            retentions.append(Retention(since: try reader.number(bytes: 8), policy: try reader.policy()))
        }
        var sections = Sections()
        var directory = BlockDirectory()
        try reader.readExtensions { tag, reader throws(ByteCodingError) in
            switch tag {
            case Self.directoryTag: directory = try BlockDirectory(from: &reader)
            case Self.bitmapTag:
                var bitmap = ByteReader(try reader.section())
                while !bitmap.isAtEnd {
                    others.add(try IndexBitmap.Block(start: bitmap.number(bytes: 8), bits: bitmap.number(bytes: 8)))
                }
            default: return try sections.read(tag, from: &reader, consumers: consumers)
            }
            return true
        }
        guard let kept = RetainedMessages(floor: floor, lastAtFloor: lastAtFloor, end: applied, others: others)
        else {
            throw ByteCodingError("the checkpoint is corrupt")
        }
        self.init(
            kept: kept,
            lastID: last == 0 ? nil : last,
            stamp: HybridTimestamp(rawValue: stamp),
            retentions: retentions,
            revocations: sections.revocations
        )
        compaction = sections.compaction
        awaitedCarry = sections.awaitedCarry
        self.directory = directory
    }
}

extension [UInt8] {
    fileprivate mutating func append(section: [UInt8], tag: UInt64) {
        append(littleEndian: tag, bytes: 1)
        append(littleEndian: UInt32(section.count))
        self += section
    }
}

extension ByteReader {
    /// The bytes of the section whose tag and length were just read.
    fileprivate mutating func section() throws(ByteCodingError) -> ArraySlice<UInt8> {
        position -= 4
        return try take(Int(try number(bytes: 4)))
    }
}
