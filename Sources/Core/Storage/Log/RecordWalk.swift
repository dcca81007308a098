import TandemRaft

/// Finds the records of a run (see `RecordOffsets`) by following their lengths. Performs no I/O.
struct RecordWalk {
    /// The segment's bytes from offset `origin` on.
    let bytes: [UInt8]
    let origin: Int
    let key: UInt64

    /// Appends the offsets of the first `count` records of the run in `range`, whose first entry is `first`. A record
    /// with a corrupt header gets the offset where it was expected, so that reading it fails.
    ///
    /// - Returns: the end of the last of these records.
    func find(_ count: Int, from first: LogIndex, in range: Range<Int>, offsets: inout [UInt32]) -> Int {
        let known = offsets.count
        let last = follow(count, from: first, in: range) { offsets.append(UInt32($0)) }
        if let last, entryHeader(at: last.lowerBound) != nil { return last.upperBound }
        offsets.removeLast(offsets.count - known)
        return search(count, from: first, in: range, offsets: &offsets)
    }

    /// The offset of a record with this index, which the caller must verify. Nil if the run does not lead to one.
    func offset(of index: LogIndex, from run: RecordPair.Run) -> Int? {
        follow(run.first.distance(to: index) + 1, from: run.first, in: run.offset..<Int.max) { _ in }?.lowerBound
    }

    /// The fast path, which verifies nothing. Returns the last record, or nil if a record is not where it should be.
    private func follow(_ count: Int, from first: LogIndex, in range: Range<Int>, visit: (Int) -> Void) -> Range<Int>? {
        let limit = min(range.upperBound, origin + bytes.count) - RecordHeader.byteCount
        var next = range.lowerBound
        var last = next
        for index in first.rawValue..<first.rawValue + UInt64(count) {
            while next <= limit, bytes.word(at: next - origin) == key { next += CommitMark.byteCount }
            guard next <= limit else { return nil }
            let header = RecordHeader.peek(bytes, at: next - origin)
            guard header.index.rawValue == index else { return nil }
            visit(next)
            last = next
            next += header.size
        }
        return last..<next
    }

    /// The slow path, which verifies every header and continues after corruption.
    private func search(_ count: Int, from first: LogIndex, in range: Range<Int>, offsets: inout [UInt32]) -> Int {
        var expected = range.lowerBound
        for index in first...first.advanced(by: count - 1) {
            let candidates = stride(from: expected, to: range.upperBound, by: 8)
            if let offset = candidates.first(where: { entryHeader(at: $0)?.id.index == index }) {
                offsets.append(UInt32(offset))
                expected = min(offset + RecordHeader.peek(bytes, at: offset - origin).size, range.upperBound)
            } else {
                while CommitMark.decode(bytes, at: expected - origin, key: key, offset: expected) != nil {
                    expected += CommitMark.byteCount
                }
                offsets.append(UInt32(expected))
            }
        }
        return expected
    }

    private func entryHeader(at offset: Int) -> RecordHeader? {
        guard let header = RecordHeader.decode(bytes, at: offset - origin, key: key, offset: offset),
            case .entry = header.kind
        else { return nil }
        return header
    }
}
