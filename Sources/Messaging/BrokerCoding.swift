package import Coding

/// The bytes of a state machine that a log goes on from, part of the disk and wire formats. Numbers are little-endian.
///
/// ```
/// version (1 byte) │ applied index (8) │ last message id, 0 for none (8) │ latest clock reading (8)
/// ```
/// That is version 1. Where more is to be said it is version 2, and there follow sections: tag (1), length (4), bytes.
/// A reader skips those with a tag of 128 and above that it does not know, and refuses others.
///
/// ```
/// 1 = how long messages are kept: milliseconds (8) │ messages (8) │ bytes (8); 0: no limit
/// 2 = the `RevocationList`, unless it is empty
/// ```
/// The messages of the removed entries are removed with them, so there is nothing to say of their number.
extension Broker {
    private static let version: UInt64 = 1
    private static let versionWithSections: UInt64 = 2
    private static let retentionTag: UInt64 = 1
    private static let revocationsTag: UInt64 = 2

    private var revocationsSection: [UInt8] {
        guard !revocations.isEmpty else { return [] }
        let list = revocations.encoded
        var bytes = [UInt8(Self.revocationsTag)]
        bytes.append(littleEndian: UInt32(list.count))
        return bytes + list
    }

    /// The state from which a log continues after everything applied so far.
    package var encodedAsBase: [UInt8] {
        var bytes: [UInt8] = []
        let hasSections = retention != nil || !revocations.isEmpty
        bytes.append(littleEndian: hasSections ? Self.versionWithSections : Self.version, bytes: 1)
        bytes.append(littleEndian: appliedIndex, bytes: 8)
        bytes.append(littleEndian: lastID ?? 0, bytes: 8)
        bytes.append(littleEndian: latestStamp.rawValue, bytes: 8)
        if let retention {
            bytes.append(littleEndian: Self.retentionTag, bytes: 1)
            bytes.append(littleEndian: 24, bytes: 4)
            bytes.append(retention)
        }
        return bytes + revocationsSection
    }

    /// Reads what `encodedAsBase` writes: a state machine whose log holds no message yet.
    package init(base bytes: [UInt8]) throws(ByteCodingError) {
        var reader = ByteReader(bytes[...])
        let version = try reader.number(bytes: 1)
        guard version == Self.version || version == Self.versionWithSections else {
            throw ByteCodingError("unsupported snapshot version \(version)")
        }
        let applied = try reader.number(bytes: 8)
        let last = try reader.number(bytes: 8)
        let stamp = try reader.number(bytes: 8)
        var retentions: [Retention] = []
        var revocations = RevocationList()
        if version == Self.versionWithSections {
            try reader.readExtensions { tag, reader throws(ByteCodingError) in
                switch tag {
                case Self.retentionTag: retentions = [Retention(since: applied, policy: try reader.policy())]
                case Self.revocationsTag: revocations = try RevocationList(from: &reader)
                default: return false
                }
                return true
            }
        }
        guard reader.isAtEnd else { throw ByteCodingError("the state has trailing bytes") }
        self.init(
            kept: RetainedMessages(after: applied, lastForgotten: last),
            lastID: last == 0 ? nil : last,
            stamp: HybridTimestamp(rawValue: stamp),
            retentions: retentions,
            revocations: revocations
        )
    }
}

/// The bytes of a state machine whose log still holds what was applied, on this node's disk only.
///
/// ```
/// version 2 (1 byte) │ applied index (8) │ nothing up to this entry is kept (8) │ last message up to there (8)
///                    │ last message id, 0 for none (8) │ latest clock reading (8)
///                    │ entries that are no messages: how many (4), each (8)
///                    │ how long messages are kept: how many (4), each: since (8), and what the section above has
///                    │ section 2 of a snapshot, if there are revocations
/// ```
extension Broker {
    private static let checkpointVersion: UInt64 = 2

    /// The state from which a node continues when it starts again with the same log.
    package var encodedAsCheckpoint: [UInt8] {
        var bytes: [UInt8] = []
        bytes.append(littleEndian: Self.checkpointVersion, bytes: 1)
        for number in [appliedIndex, kept.after, kept.lastForgotten, lastID ?? 0, latestStamp.rawValue] {
            bytes.append(littleEndian: number, bytes: 8)
        }
        bytes.append(littleEndian: UInt64(kept.others.count), bytes: 4)
        for other in kept.others { bytes.append(littleEndian: other, bytes: 8) }
        bytes.append(littleEndian: UInt64(retentions.count), bytes: 4)
        for retention in retentions {
            bytes.append(littleEndian: retention.since, bytes: 8)
            bytes.append(retention.policy)
        }
        return bytes + revocationsSection
    }

    /// Reads what `encodedAsCheckpoint` writes.
    package init(checkpoint bytes: [UInt8]) throws(ByteCodingError) {
        var reader = ByteReader(bytes[...])
        let version = try reader.number(bytes: 1)
        guard version == Self.checkpointVersion else {
            throw ByteCodingError("the checkpoint has version \(version), not \(Self.checkpointVersion)")
        }
        let applied = try reader.number(bytes: 8)
        let after = try reader.number(bytes: 8)
        let lastForgotten = try reader.number(bytes: 8)
        let last = try reader.number(bytes: 8)
        let stamp = try reader.number(bytes: 8)
        var others: [UInt64] = []
        for _ in 0..<(try reader.number(bytes: 4)) { others.append(try reader.number(bytes: 8)) }
        var retentions: [Retention] = []
        for _ in 0..<(try reader.number(bytes: 4)) {
            retentions.append(Retention(since: try reader.number(bytes: 8), policy: try reader.policy()))
        }
        var revocations = RevocationList()
        try reader.readExtensions { tag, reader throws(ByteCodingError) in
            if tag == Self.revocationsTag { revocations = try RevocationList(from: &reader) }
            return tag == Self.revocationsTag
        }
        guard after <= applied, UInt64(others.count) <= applied - after else {
            throw ByteCodingError("the checkpoint is corrupt")
        }
        self.init(
            kept: RetainedMessages(after: after, lastForgotten: lastForgotten, end: applied, others: others),
            lastID: last == 0 ? nil : last,
            stamp: HybridTimestamp(rawValue: stamp),
            retentions: retentions,
            revocations: revocations
        )
    }
}
