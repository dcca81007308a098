import Synchronization
package import TandemRaft

/// Every read is verified. The record header must have a valid checksum, index and offset, and the content must match
/// the chain value, given the previous entry's. An entry that fails is marked as corrupt and never returned.
extension SegmentedLog {
    /// Reads entries from `first` through `last`, within `bytesMax` and `entriesMax`. Returns at least one message
    /// batch, and splits a batch only at `last`. The result is empty if `first` is greater than `last`.
    ///
    /// Throws `.outOfRange` unless the log contains the whole range, or `.damaged` if the first batch is unreadable.
    package func entries(
        from first: LogIndex,
        through last: LogIndex,
        bytesMax: Int,
        entriesMax: Int = .max
    ) throws(StorageError) -> [Entry] {
        guard first <= last else { return [] }
        while true {
            if let entries = try readUnlessChanged(first, last, bytesMax, entriesMax) { return entries }
        }
    }

    /// The entry at `index`. Throws like `entries`.
    package func entry(at index: LogIndex) throws(StorageError) -> Entry {
        guard let entry = try entries(from: index, through: index, bytesMax: 1).first else {
            preconditionFailure("reading entry \(index) returned nothing")
        }
        return entry
    }

    /// Like `entry(at:)`, but with one system call instead of two if the preceding entry is small. That entry's header
    /// has the chain value that verifies this one.
    package func scatteredEntry(at index: LogIndex) throws(StorageError) -> Entry {
        let (span, generation) = positions.withLock { ($0.spanWithPredecessor(of: index), $0.generation) }
        guard var span, span.count == 2, Int(span.offsets[span.offsets.count - 1]) - span.start <= 4096,
            let (bytes, origin) = try read(&span)
        else { return try entry(at: index) }
        let (start, offset) = (span.start, Int(span.offsets[1]))
        guard let previous = RecordHeader.decode(bytes, at: start - origin, key: span.file.header.key, offset: start),
            previous.id.index == index.previous,
            let entry = Self.decode(bytes, from: origin, at: offset, of: index, span.file, after: previous.chain),
            positions.withLock({ $0.generation }) == generation
            // The usual path finds and records the corruption.
        else { return try entry(at: index) }
        return entry
    }

    /// Prefetches entries that will be read individually. A disk serves concurrent reads almost as fast as one.
    package func willRead(_ indexes: [LogIndex]) {
        for index in indexes {
            // Prefetch the preceding entry too, because its chain value verifies this one.
            let span = positions.withLock { $0.spanWithPredecessor(of: index) }
            if let span { span.file.file.willRead(at: span.start, count: span.length) }
        }
    }

    /// Reads a part of an entry's payload, and verifies it with a CRC-32C that the caller computed from the intact
    /// entry. Returns nil on any failure; `entry(at:)` then finds and records the cause.
    package func payload(at index: LogIndex, bytes: Range<Int>, checksum: UInt32) -> [UInt8]? {
        guard let (file, start) = locatePayload(at: index),
            let part = try? file.read(at: start + bytes.lowerBound, count: bytes.count)
        else { return nil }
        return part.count == bytes.count && part[...].checksum == checksum ? part : nil
    }

    /// The length of an entry's payload, and a function that reads a part of it without verifying that. Only estimates
    /// may use this. Both return nil on any failure.
    package func unverifiedPayload(at index: LogIndex) -> (count: Int, read: (Range<Int>) -> [UInt8]?)? {
        guard let record = locateRecord(at: index), case (let header?, let offset)? = try? record.header(of: index)
        else { return nil }
        let start = offset + RecordHeader.byteCount
        return (header.payloadLength, { try? record.file.file.read(at: start + $0.lowerBound, count: $0.count) })
    }

    /// Prefetches a part of an entry's payload.
    package func willRead(_ bytes: Range<Int>, of index: LogIndex) {
        guard let (file, start) = locatePayload(at: index) else { return }
        file.willRead(at: start + bytes.lowerBound, count: bytes.count)
    }

    private func locateRecord(at index: LogIndex) -> RecordLocation? {
        positions.withLock { positions in
            guard index > positions.summary.base.index, index <= positions.summary.last.index else { return nil }
            return positions.record(of: index)
        }
    }

    private func locatePayload(at index: LogIndex) -> (file: any DiskFile, offset: Int)? {
        guard let record = locateRecord(at: index), let offset = try? record.offset() else { return nil }
        return (record.file.file, offset + RecordHeader.byteCount)
    }

    private static let readBytesMin = 64 << 10

    /// Returns nil if the log was truncated concurrently or corruption was found. The caller then retries.
    private func readUnlessChanged(
        _ first: LogIndex,
        _ last: LogIndex,
        _ bytesMax: Int,
        _ entriesMax: Int
    ) throws(StorageError) -> [Entry]? {
        let generation = positions.withLock { $0.generation }
        var entries: [Entry] = []
        var bytes = 0
        /// The number of entries that form complete message batches.
        var whole = 0
        var next = first
        var chain: ChainValue?
        while next <= last {
            let headroom = whole > 0 ? bytesMax - bytes : max(bytesMax - bytes, Self.readBytesMin)
            guard headroom > 0, whole == 0 || entries.count < entriesMax else { break }
            let span = try positions.withLock { positions throws(StorageError) -> RecordSpan? in
                guard positions.generation == generation else { return nil }
                return try Self.span(from: next, through: last, bytesMax: headroom, needed: whole == 0, in: positions)
            }
            guard let span else { return nil }
            guard span.count > 0 else { break }
            let previous = if let chain { chain } else { try identity(at: next.previous).1 }
            guard let read = try decode(span, after: previous) else { return nil }
            guard positions.withLock({ $0.generation }) == generation else { return nil }
            for entry in read {
                let size = RecordHeader.size(payloadLength: entry.payload.count)
                if whole > 0, bytes + size > bytesMax || entries.count >= entriesMax {
                    return Array(entries[..<whole])
                }
                entries.append(entry)
                bytes += size
                if !entry.continues || entry.index == last { whole = entries.count }
            }
            next = next.advanced(by: read.count)
            chain = entries.last?.chain
        }
        return Array(entries[..<whole])
    }

    /// The next span to read. If the next entry is unreadable, throws if `needed` and otherwise returns an empty span.
    private static func span(
        from next: LogIndex,
        through last: LogIndex,
        bytesMax: Int,
        needed: Bool,
        in positions: LogPositions
    ) throws(StorageError) -> RecordSpan {
        try check(next...last, in: positions.summary)
        guard let unreadable = positions.unreadable.first(in: next...last) else {
            return positions.span(from: next, through: last, bytesMax: bytesMax)
        }
        if unreadable.lowerBound > next {
            return positions.span(from: next, through: unreadable.lowerBound.previous, bytesMax: bytesMax)
        }
        guard needed else {
            let file = positions.segments[positions.place(of: next)].file
            return RecordSpan(file: file, first: next, count: 0, offsets: [], end: 0)
        }
        throw .damaged(positions.corruption(at: next))
    }

    static func check(_ range: ClosedRange<LogIndex>, in summary: LogSummary) throws(StorageError) {
        guard range.lowerBound > summary.base.index, range.upperBound <= summary.last.index else {
            throw StorageError(
                .outOfRange,
                "Entries \(range.lowerBound)...\(range.upperBound) are out of range: the log starts after "
                    + "\(summary.base.index) and ends at \(summary.last.index)."
            )
        }
    }

    /// Reads and verifies a span, given the chain value of the preceding entry. Returns nil if an entry is corrupt or
    /// `chain` is wrong.
    ///
    /// - Parameter notes: whether to mark a failing entry as corrupt. Pass false if `chain` is unverified.
    func decode(
        _ span: RecordSpan,
        after chain: ChainValue,
        noting notes: Bool = true
    ) throws(StorageError) -> [Entry]? {
        var span = span
        guard let (bytes, start) = try read(&span) else { return nil }
        var entries: [Entry] = []
        entries.reserveCapacity(span.offsets.count)
        var chain = chain
        for (place, offset) in span.offsets.enumerated() {
            let index = span.first.advanced(by: place)
            guard let entry = Self.decode(bytes, from: start, at: Int(offset), of: index, span.file, after: chain)
            else {
                if notes { note(corruptionAt: Int(offset), of: index, in: span.file) }
                return nil
            }
            entries.append(entry)
            chain = entry.chain
        }
        return entries
    }

    /// Like `RecordSpan.read`. After an I/O error, marks the unreadable entries as corrupt and returns nil.
    private func read(_ span: inout RecordSpan) throws(StorageError) -> (bytes: [UInt8], origin: Int)? {
        if case (let bytes?, let origin) = try span.read() { return (bytes, origin) }
        for (place, offset) in span.offsets.enumerated() {
            let end = place + 1 < span.offsets.count ? Int(span.offsets[place + 1]) : span.end
            let bytes = try ignoring(\.isLostData, span.file.file.read(at: Int(offset), count: end - Int(offset)))
            if bytes == nil { note(corruptionAt: Int(offset), of: span.first.advanced(by: place), in: span.file) }
        }
        return nil
    }

    /// Decodes the entry at segment offset `offset` from `bytes`, which begin at segment offset `start`. Returns nil if
    /// the entry is corrupt.
    private static func decode(
        _ bytes: [UInt8],
        from start: Int,
        at offset: Int,
        of index: LogIndex,
        _ segment: SegmentFile,
        after chain: ChainValue
    ) -> Entry? {
        let position = offset - start
        guard let header = RecordHeader.decode(bytes, at: position, key: segment.header.key, offset: offset),
            case .entry(let kind) = header.kind, header.id.index == index, position + header.size <= bytes.count
        else { return nil }
        let payloadStart = position + RecordHeader.byteCount
        let payload = bytes[payloadStart..<payloadStart + header.payloadLength]
        guard header.vouches(for: payload, of: kind, after: chain) else { return nil }
        return Entry(header, kind, payload)
    }
}

extension Entry {
    fileprivate init(_ header: RecordHeader, _ kind: Kind, _ payload: ArraySlice<UInt8>) {
        self.init(
            id: header.id,
            kind: kind,
            continues: header.continues,
            payload: Array(payload),
            chain: header.chain
        )
        payloadElsewhere = header.payloadElsewhere
    }
}
