import TandemRaft

/// Consecutive entries of one segment, to be read at once.
struct RecordSpan: Sendable {
    var file: SegmentFile
    var first: LogIndex
    var count: Int
    /// The offset of each run that holds the entries. See `RecordOffsets`.
    var offsets: [UInt32]
    /// The first entry of each run; the first run may begin before `first`. Empty if `offsets` are the entries' own.
    var runStarts: [LogIndex] = []
    /// An upper bound for the end offset of the last record.
    var end: Int

    var start: Int { Int(offsets[0]) }
    var length: Int { end - start }

    /// Reads the span, and replaces the offsets of its runs with those of its entries, also if the read fails.
    ///
    /// - Returns: the bytes, or nil if a sector is unreadable, and the segment offset at which they begin.
    mutating func read() throws(StorageError) -> (bytes: [UInt8]?, origin: Int) {
        let origin = start
        do throws(StorageError) {
            let bytes = try file.file.read(at: origin, count: length)
            if !runStarts.isEmpty { locateEntries(in: bytes) }
            return (bytes, origin)
        } catch {
            guard error.isLostData else { throw error }
        }
        guard !runStarts.isEmpty else { return (nil, origin) }
        // The unreadable sector may belong to other entries of the runs.
        locateEntries(in: try file.file.readChunks(at: origin, count: length).bytes)
        return try read()
    }

    private mutating func locateEntries(in bytes: [UInt8]) {
        let walk = RecordWalk(bytes: bytes, origin: start, key: file.header.key)
        let skipped = runStarts[0].distance(to: first)
        var found: [UInt32] = []
        found.reserveCapacity(skipped + count)
        for run in offsets.indices {
            let isLast = run == offsets.count - 1
            let entries = runStarts[run].distance(to: isLast ? first.advanced(by: count) : runStarts[run + 1])
            let range = Int(offsets[run])..<(isLast ? end : Int(offsets[run + 1]))
            let runEnd = walk.find(entries, from: runStarts[run], in: range, offsets: &found)
            if isLast { end = runEnd }
        }
        found.removeFirst(skipped)
        offsets = found
        runStarts = []
    }
}

/// The location of one entry's record.
struct RecordLocation: Sendable {
    var file: SegmentFile
    /// The offset of the run that contains the record.
    var runOffset: Int
    /// The span to search, unless the record is the first of its run.
    var search: RecordSpan?

    /// Whether `offset` can be the result of `offset()`.
    func mayBegin(at offset: Int) -> Bool { search == nil ? offset == runOffset : offset >= runOffset }

    /// The offset of the record. May read its run.
    func offset() throws(StorageError) -> Int {
        guard var span = search else { return runOffset }
        _ = try span.read()
        return span.start
    }

    /// The record's header, which is nil if it can't be read, and its offset.
    func header(of index: LogIndex) throws(StorageError) -> (header: RecordHeader?, offset: Int) {
        let offset = try offset()
        let bytes = try ignoring(\.isLostData, file.file.read(at: offset, count: RecordHeader.byteCount))
        let header = bytes.flatMap { RecordHeader.decode($0, at: 0, key: file.header.key, offset: offset) }
        return (header?.id.index == index ? header : nil, offset)
    }
}
