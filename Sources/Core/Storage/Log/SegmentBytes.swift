import TandemCoding
import TandemRaft

/// A part of a segment in memory, from which verified entries are decoded. Offsets count from the segment's start.
struct SegmentBytes {
    let bytes: [UInt8]
    /// The offset of the first byte.
    let origin: Int
    let key: UInt64

    /// Nil if the header is corrupt.
    @inline(__always) func header(at offset: Int) -> RecordHeader? {
        RecordHeader.decode(bytes, at: offset - origin, key: key, offset: offset)
    }

    /// Nil if the entry is corrupt.
    ///
    /// - Parameter chain: the chain value of the preceding entry.
    @inline(__always) func entry(_ index: LogIndex, at offset: Int, after chain: ChainValue) -> Entry? {
        var entry = Entry.blank
        return load(index, at: offset, after: chain, into: &entry) ? entry : nil
    }

    /// Overwrites `entry`, and reuses the storage of its payload. Returns false if the record is corrupt.
    func load(_ index: LogIndex, at offset: Int, after chain: ChainValue, into entry: inout Entry) -> Bool {
        guard let header = header(at: offset), case .entry(let kind) = header.kind else { return false }
        guard header.id.index == index, offset - origin + header.size <= bytes.count else { return false }
        let payloadStart = offset - origin + RecordHeader.byteCount
        let payload = bytes[payloadStart..<payloadStart + header.payloadLength]
        guard header.vouches(for: payload, of: kind, after: chain) else { return false }
        entry.id = header.id
        entry.kind = kind
        entry.continues = header.continues
        entry.chain = header.chain
        entry.payloadElsewhere = header.payloadElsewhere
        payload.withUnsafeBufferPointer { entry.payload.overwrite(with: $0) }
        return true
    }
}

extension Entry {
    /// A value for `SegmentBytes.load` to overwrite.
    static var blank: Entry { Entry(id: .zero, kind: .noop, payload: [], chain: .empty) }
}

extension [UInt8] {
    @inline(__always) fileprivate mutating func overwrite(with bytes: UnsafeBufferPointer<UInt8>) {
        if capacity < bytes.count {
            self = Array(bytes)
        } else {
            removeAll(keepingCapacity: true)
            append(bytes: bytes)
        }
    }
}
