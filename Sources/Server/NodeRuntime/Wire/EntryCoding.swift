import TandemCoding
package import TandemRaft

/// The wire format of log entries. Each entry carries its chain value, so that the receiver can verify it.
///
/// For each entry, little-endian: payload length (4 bytes), chain value (4), index (8), term (8), kind (1), flags (1:
/// the batch continues; 2: the payload is omitted, as on a witness), payload.
package enum EntryCoding {
    private static let headerBytes = 26
    private static let continues: UInt8 = 1
    private static let payloadElsewhere: UInt8 = 2

    package static func encode(_ entries: [Entry]) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(size(of: entries))
        append(entries, to: &bytes)
        return bytes
    }

    static func size(of entries: [Entry]) -> Int {
        entries.indices.reduce(0) { $0 + headerBytes + entries[$1].payload.count }
    }

    static func append(_ entries: [Entry], to bytes: inout [UInt8]) {
        for entry in entries {
            bytes.append(atMost: headerBytes) { header in
                header.write(littleEndian: UInt32(entry.payload.count))
                header.write(littleEndian: entry.chain.rawValue)
                header.write(littleEndian: entry.index.rawValue)
                header.write(littleEndian: entry.term.rawValue)
                header.write(littleEndian: entry.kind.rawValue)
                header.write(
                    littleEndian: (entry.continues ? continues : 0) | (entry.payloadElsewhere ? payloadElsewhere : 0)
                )
            }
            bytes.append(contentsOf: entry.payload)
        }
    }

    /// Decodes the output of `encode`; nil if the bytes are malformed. Does not verify chain values.
    package static func decode(_ bytes: ArraySlice<UInt8>) -> [Entry]? {
        var entries: [Entry] = []
        var reader = ByteReader(bytes)
        while !reader.isAtEnd {
            guard let entry = try? entry(from: &reader) else { return nil }
            entries.append(entry)
        }
        return entries
    }

    private static func entry(from reader: inout ByteReader) throws(ByteCodingError) -> Entry? {
        let (length, chain) = try (Int(reader.number(bytes: 4)), ChainValue(UInt32(reader.number(bytes: 4))))
        let index = LogIndex(try reader.number(bytes: 8))
        let id = EntryID(term: Term(try reader.number(bytes: 8)), index: index)
        let (kind, flags) = try (Entry.Kind(rawValue: UInt8(reader.number(bytes: 1))), UInt8(reader.number(bytes: 1)))
        guard let kind, flags & ~(continues | payloadElsewhere) == 0 else { return nil }
        let payload = Array(try reader.take(length))
        var entry = Entry(id: id, kind: kind, continues: flags & continues != 0, payload: payload, chain: chain)
        entry.payloadElsewhere = flags & payloadElsewhere != 0
        return !entry.payloadElsewhere || kind.holdsClientData && length == 0 ? entry : nil
    }
}
