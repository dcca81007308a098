import TandemRaft

/// Verifies a segment incrementally, starting at its first record. Performs no I/O.
struct SegmentCheck: Sendable {
    enum Outcome: Hashable, Sendable {
        /// The bytes before `position` are intact.
        case good
        /// The record or mark at `position` is incomplete. The next call must provide at least this many bytes.
        case needs(Int)
        /// The bytes at `position` are corrupt.
        case unreadable
    }

    private let key: UInt64
    /// The first byte not checked yet.
    private(set) var position = SegmentHeader.byteCount
    /// The chain value of the log at `position`; nil before the segment's first record.
    private var chain: ChainValue?

    init(_ header: SegmentHeader) { key = header.key }

    /// Verifies `bytes`, which start at `position`. `end` is the end offset of the segment's last batch.
    mutating func advance(_ bytes: [UInt8], upTo end: Int) -> Outcome {
        let origin = position
        while position < end, position - origin < bytes.count {
            let place = position - origin
            let outcome = advance(bytes, at: place, isCut: bytes.count - place < end - position)
            guard outcome == .good else { return place > 0 && outcome != .unreadable ? .good : outcome }
        }
        return .good
    }

    private mutating func advance(_ bytes: [UInt8], at place: Int, isCut: Bool) -> Outcome {
        if isCut, bytes.count - place < CommitMark.byteCount { return .needs(CommitMark.byteCount) }
        if let mark = CommitMark.decode(bytes, at: place, key: key, offset: position) {
            guard mark.chain == chain else { return .unreadable }
            position += CommitMark.byteCount
            return .good
        }
        guard let header = RecordHeader.decode(bytes, at: place, key: key, offset: position) else { return .unreadable }
        guard place + header.size <= bytes.count else { return isCut ? .needs(header.size) : .unreadable }
        let start = place + RecordHeader.byteCount
        let payload = bytes[start..<start + header.payloadLength]
        guard bytes[payload.endIndex..<place + header.size].allSatisfy({ $0 == 0 }) else { return .unreadable }
        if case .entry(let kind) = header.kind {
            guard let chain, header.vouches(for: payload, of: kind, after: chain) else { return .unreadable }
        }
        chain = header.chain
        position += header.size
        return .good
    }
}
