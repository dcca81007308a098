import TandemRaft

/// The 32 bytes before each payload in a segment.
///
///      0  bytes of payload                    4
///      4  chain value after this record       4   for an entry, `Entry.chain`
///      8  index                               8
///     16  term                                8
///     24  kind                                1
///     25  flags: 1 continues, 2 payload elsewhere   1
///     26  zero                                2
///     28  CRC-32C                             4   over the segment's key plus the record's offset, bytes 0..<28, and
///                                              the payload unless the record is an entry
///     32  payload, then zeros up to the next multiple of 8
///
/// The chain value protects an entry's content. The header checksum protects the other fields, especially the length,
/// which determines the bytes that the chain value covers.
struct RecordHeader: Hashable, Sendable {
    static let byteCount = 32

    enum Kind: Hashable, Sendable {
        case entry(Entry.Kind)
        /// The first record in every segment, with the log's state at that point. The payload is the batch number.
        case base
        /// Removes all entries after this one.
        case truncate
        /// Removes all entries and restarts the log after this one.
        case reset
        /// Moves the end of the log to this entry, without the records that led to it. The payload is the batch number.
        /// Written by a segment repair, and to raise the batch number after a snapshot is installed.
        case skip

        var rawValue: UInt8 {
            switch self {
            case .entry(let kind): kind.rawValue
            case .base: 0x80
            case .truncate: 0x81
            case .reset: 0x82
            case .skip: 0x83
            }
        }

        init?(rawValue: UInt8) {
            switch rawValue {
            case 0x80: self = .base
            case 0x81: self = .truncate
            case 0x82: self = .reset
            case 0x83: self = .skip
            default:
                guard let kind = Entry.Kind(rawValue: rawValue) else { return nil }
                self = .entry(kind)
            }
        }
    }

    var kind: Kind
    var id: EntryID
    var chain: ChainValue
    var payloadLength: Int
    var continues = false
    /// See `Entry.payloadElsewhere`. The payload is omitted, so the chain value is stored as received.
    var payloadElsewhere = false

    /// The size of a record with this much payload.
    static func size(payloadLength: Int) -> Int { (byteCount + payloadLength + 7) & ~7 }

    var size: Int { Self.size(payloadLength: payloadLength) }

    /// Appends the header of a record that will be at `offset` of the segment with this key.
    ///
    /// - Parameter controlPayload: the payload, unless the record is an entry.
    func encode(into bytes: inout [UInt8], key: UInt64, offset: Int, controlPayload: [UInt8] = []) {
        let words = self.words
        let checksum = checksum(words, controlPayload[...], key: key, offset: offset)
        let last = words.3 | UInt64(checksum) << 32
        withUnsafeBytes(of: (words.0.littleEndian, words.1.littleEndian, words.2.littleEndian, last.littleEndian)) {
            bytes.append(contentsOf: $0)
        }
    }

    /// Decodes the header at `position` in `bytes`, which is `offset` in the segment. Returns nil if it is invalid.
    static func decode(_ bytes: [UInt8], at position: Int, key: UInt64, offset: Int) -> RecordHeader? {
        guard position + byteCount <= bytes.count else { return nil }
        let lengthAndChain = bytes.word(at: position)
        let last = bytes.word(at: position + 24)
        guard let kind = Kind(rawValue: UInt8(truncatingIfNeeded: last)) else { return nil }
        let header = RecordHeader(
            kind: kind,
            id: EntryID(term: Term(bytes.word(at: position + 16)), index: LogIndex(bytes.word(at: position + 8))),
            chain: ChainValue(UInt32(truncatingIfNeeded: lengthAndChain >> 32)),
            payloadLength: Int(UInt32(truncatingIfNeeded: lengthAndChain)),
            continues: last & 0x100 != 0,
            payloadElsewhere: last & 0x200 != 0
        )
        var payload: ArraySlice<UInt8>?
        switch kind {
        case .entry, .truncate, .reset: break
        case .base, .skip:
            guard header.payloadLength == 8, position + byteCount + 8 <= bytes.count else { return nil }
            payload = bytes[(position + byteCount)..<(position + byteCount + 8)]
        }
        let words = header.words
        guard UInt32(truncatingIfNeeded: last) == UInt32(truncatingIfNeeded: words.3),
            UInt32(truncatingIfNeeded: last >> 32) == header.checksum(words, payload, key: key, offset: offset)
        else { return nil }
        return header
    }

    /// The index and size of the record at `position` in `bytes`, without verification.
    static func peek(_ bytes: [UInt8], at position: Int) -> (index: LogIndex, size: Int) {
        let payloadLength = Int(UInt32(truncatingIfNeeded: bytes.word(at: position)))
        return (LogIndex(bytes.word(at: position + 8)), size(payloadLength: payloadLength))
    }

    /// Whether the payload matches this record's chain value, given the previous entry's. An entry with an omitted
    /// payload is protected only by the header checksum.
    @inline(__always)
    func vouches(for payload: ArraySlice<UInt8>, of kind: Entry.Kind, after previous: ChainValue) -> Bool {
        if payloadElsewhere { return payload.isEmpty && kind.holdsClientData }
        return chain == previous.extended(id: id, kind: kind, continues: continues, payload: payload)
    }

    private var words: (UInt64, UInt64, UInt64, UInt64) {
        let flags: UInt64 = (continues ? 1 : 0) | (payloadElsewhere ? 2 : 0)
        return (
            UInt64(payloadLength) | UInt64(chain.rawValue) << 32, id.index.rawValue, id.term.rawValue,
            UInt64(kind.rawValue) | flags << 8
        )
    }

    private func checksum(
        _ words: (UInt64, UInt64, UInt64, UInt64),
        _ payload: ArraySlice<UInt8>?,
        key: UInt64,
        offset: Int
    ) -> UInt32 {
        var checksum = CRC32C()
        checksum.update(littleEndian: key &+ UInt64(offset))
        checksum.update(littleEndian: words.0)
        checksum.update(littleEndian: words.1)
        checksum.update(littleEndian: words.2)
        checksum.update(littleEndian: words.3)
        if let payload, !payload.isEmpty { checksum.update(payload) }
        return checksum.value
    }
}
