import Synchronization
package import TandemRaft

/// Looks up the IDs and chain values of entries without reading their payloads.
extension SegmentedLog {
    /// The ID and chain value of the entry at `index`, which may be the entry that precedes the log.
    ///
    /// Throws `.outOfRange` if the log does not have it, `.damaged` if its record header can't be read.
    package func identity(at index: LogIndex) throws(StorageError) -> (EntryID, ChainValue) {
        while true {
            let place = try positions.withLock { positions throws(StorageError) -> Place in
                let summary = positions.summary
                if index == summary.last.index { return .known(summary.last, summary.lastChain) }
                if index == summary.base.index { return .known(summary.base, summary.baseChain) }
                try Self.check(index...index, in: summary)
                guard let record = positions.record(of: index) else {
                    if let (id, chain) = positions.identityBehindGap(at: index) { return .known(id, chain) }
                    throw .damaged(positions.corruption(at: index))
                }
                return .record(record)
            }
            switch place {
            case .known(let id, let chain): return (id, chain)
            case .record(let record):
                let (header, offset) = try record.header(of: index)
                if let header { return (header.id, header.chain) }
                if note(corruptionAt: offset, of: index, in: record.file) {
                    if let (id, chain) = positions.withLock({ $0.identityBehindGap(at: index) }) { return (id, chain) }
                    throw .damaged(positions.withLock { $0.corruption(at: index) })
                }
            }
        }
    }

    /// The chain values of the entries in `range`, which may start at the entry that precedes the log. Payloads are not
    /// verified. Throws like `identity`. Must not run while another thread truncates the range.
    package func chains(_ range: ClosedRange<LogIndex>) throws(StorageError) -> [ChainValue] {
        var chains = [try identity(at: range.lowerBound).1]
        chains.reserveCapacity(range.count)
        while chains.count < range.count {
            let next = range.lowerBound.advanced(by: chains.count)
            chains += try self.chains(from: next, through: range.upperBound)
        }
        return chains
    }

    private enum Place {
        case known(EntryID, ChainValue)
        case record(RecordLocation)
    }

    private static let chunkBytes = 1 << 20

    /// The chain values of a non-empty prefix of `first...last`.
    private func chains(from first: LogIndex, through last: LogIndex) throws(StorageError) -> [ChainValue] {
        let span = try positions.withLock { positions throws(StorageError) -> RecordSpan? in
            try Self.check(first...last, in: positions.summary)
            let readable = positions.unreadable.first(in: first...last).map { $0.lowerBound.previous } ?? last
            return readable < first ? nil : positions.span(from: first, through: readable, bytesMax: Self.chunkBytes)
        }
        guard var span, case (let bytes?, let origin)? = try? span.read() else {
            return [try identity(at: first).1]
        }
        var chains: [ChainValue] = []
        for (place, offset) in span.offsets.enumerated() {
            let index = first.advanced(by: place)
            let position = Int(offset) - origin
            guard
                let header = RecordHeader.decode(
                    bytes,
                    at: position,
                    key: span.file.header.key,
                    offset: Int(offset)
                ), header.id.index == index
            else {
                chains.append(try identity(at: index).1)
                return chains
            }
            chains.append(header.chain)
        }
        return chains
    }

    /// Marks this entry's record as corrupt. Returns false if the entry was moved or removed since the caller located
    /// it.
    @discardableResult
    func note(corruptionAt offset: Int, of index: LogIndex, in segment: SegmentFile) -> Bool {
        positions.withLock { positions in
            let summary = positions.summary
            guard index > summary.base.index, index <= summary.last.index, let place = positions.record(of: index),
                place.file.file === segment.file, place.mayBegin(at: offset)
            else { return false }
            positions.note(corruptionAt: offset, ofSegment: segment.header.sequence, entries: index...index)
            return true
        }
    }
}
