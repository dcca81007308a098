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
        let (pair, generation) = positions.withLock { ($0.pair(endingAt: index), $0.generation) }
        guard let pair, pair.run.offset - pair.start <= RecordOffsets.runBytesMax, let entry = try pair.read(),
            positions.withLock({ $0.generation }) == generation
            // The usual path finds and records the corruption.
        else { return try entry(at: index) }
        return entry
    }

    /// Prefetches entries that will be read individually. A disk serves concurrent reads almost as fast as one.
    package func willRead(_ indexes: [LogIndex]) {
        for index in indexes {
            // Prefetch the preceding entry too, because its chain value verifies this one.
            let pair = positions.withLock { $0.pair(endingAt: index) }
            if let pair { pair.file.file.willRead(at: pair.start, count: pair.end - pair.start) }
        }
    }

    /// Reads a part of an entry's payload, and verifies it with a CRC-32C that the caller computed from the intact
    /// entry. Returns nil on any failure; `entry(at:)` then finds and records the cause.
    package func payload(at index: LogIndex, bytes: Range<Int>, checksum: UInt32) -> [UInt8]? {
        guard let part = readPayload(at: index, bytes: bytes) else { return nil }
        return part[...].checksum == checksum ? part : nil
    }

    /// Like `payload(at:bytes:checksum:)` for several parts, with one read. It does not verify the bytes between them.
    package func payloadParts(at index: LogIndex, _ parts: [(bytes: Range<Int>, checksum: UInt32)]) -> [[UInt8]]? {
        guard let start = parts.map(\.bytes.lowerBound).min(), let end = parts.map(\.bytes.upperBound).max(),
            let whole = readPayload(at: index, bytes: start..<end)
        else { return nil }
        var verified: [[UInt8]] = []
        for (bytes, checksum) in parts {
            let part = whole[bytes.lowerBound - start..<bytes.upperBound - start]
            guard part.checksum == checksum else { return nil }
            verified.append(Array(part))
        }
        return verified
    }

    private func readPayload(at index: LogIndex, bytes: Range<Int>) -> [UInt8]? {
        guard let (file, start) = locatePayload(at: index),
            let part = try? file.read(at: start + bytes.lowerBound, count: bytes.count)
        else { return nil }
        return part.count == bytes.count ? part : nil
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
    /// A buffer of this size stays in the processor's cache, and the allocator reuses it without page faults.
    static let readBytesMax = 256 << 10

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
        reading: while next <= last {
            let headroom = whole > 0 ? bytesMax - bytes : max(bytesMax - bytes, Self.readBytesMin)
            guard headroom > 0, whole == 0 || entries.count < entriesMax else { break }
            let step = min(headroom, Self.readBytesMax)
            let span = try positions.withLock { positions throws(StorageError) -> RecordSpan? in
                guard positions.generation == generation else { return nil }
                return try Self.span(from: next, through: last, bytesMax: step, needed: whole == 0, in: positions)
            }
            guard let span else { return nil }
            guard span.count > 0 else { break }
            let previous = if let chain { chain } else { try identity(at: next.previous).1 }
            let known = entries.count
            guard try decode(span, after: previous, noting: true, into: &entries) else { return nil }
            guard positions.withLock({ $0.generation }) == generation else { return nil }
            for place in known..<entries.count {
                bytes += RecordHeader.size(payloadLength: entries[place].payload.count)
                let exceedsLimit = bytes > bytesMax || place >= entriesMax
                if whole > 0, exceedsLimit { break reading }
                if !entries[place].continues || entries[place].id.index == last { whole = place + 1 }
            }
            next = first.advanced(by: entries.count)
            chain = entries.last?.chain
        }
        entries.removeSubrange(whole...)
        return entries
    }

    /// The next span to read. If the next entry is unreadable, throws if `needed` and otherwise returns an empty span.
    static func span(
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
        var entries: [Entry] = []
        return try decode(span, after: chain, noting: notes, into: &entries) ? entries : nil
    }

    /// Appends the span's entries. Returns false if one is corrupt.
    private func decode(
        _ span: RecordSpan,
        after chain: ChainValue,
        noting notes: Bool,
        into entries: inout [Entry]
    ) throws(StorageError) -> Bool {
        var span = span
        guard let bytes = try read(&span) else { return false }
        if entries.isEmpty { entries.reserveCapacity(span.offsets.count) }
        var chain = chain
        var index = span.first
        for offset in span.offsets {
            guard let entry = bytes.entry(index, at: Int(offset), after: chain) else {
                if notes { note(corruptionAt: Int(offset), of: index, in: span.file) }
                return false
            }
            chain = entry.chain
            entries.append(entry)
            index = index.next
        }
        return true
    }

    /// Like `RecordSpan.read`. After an I/O error, marks the unreadable entries as corrupt and returns nil.
    func read(_ span: inout RecordSpan) throws(StorageError) -> SegmentBytes? {
        if case (let bytes?, let origin) = try span.read() {
            return SegmentBytes(bytes: bytes, origin: origin, key: span.file.header.key)
        }
        for (place, offset) in span.offsets.enumerated() {
            let end = place + 1 < span.offsets.count ? Int(span.offsets[place + 1]) : span.end
            let bytes = try ignoring(\.isLostData, span.file.file.read(at: Int(offset), count: end - Int(offset)))
            if bytes == nil { note(corruptionAt: Int(offset), of: span.first.advanced(by: place), in: span.file) }
        }
        return nil
    }
}
