import TandemRaft

/// The location of an entry and of its predecessor, whose chain value verifies it. Unlike a `RecordSpan`, it allocates
/// nothing.
struct RecordPair {
    /// The first entry of a run, and its offset. See `RecordOffsets`.
    typealias Run = (first: LogIndex, offset: Int)

    let file: SegmentFile
    let index: LogIndex
    /// The run of the predecessor, which may also be the entry's own.
    let previousRun: Run
    let run: Run
    /// An upper bound for the end offset of the entry's record.
    let end: Int

    var start: Int { previousRun.offset }

    /// Reads and verifies the entry. Nil if either record is corrupt or unreadable.
    func read() throws(StorageError) -> Entry? {
        guard let bytes = try ignoring(\.isLostData, file.file.read(at: start, count: end - start)) else { return nil }
        let walk = RecordWalk(bytes: bytes, origin: start, key: file.header.key)
        guard let previousOffset = walk.offset(of: index.previous, from: previousRun) else { return nil }
        let nearest: Run = run.first == index ? run : (index.previous, previousOffset)
        guard let offset = walk.offset(of: index, from: nearest) else { return nil }
        let records = SegmentBytes(bytes: bytes, origin: start, key: file.header.key)
        guard let previous = records.header(at: previousOffset), case .entry = previous.kind else { return nil }
        return records.entry(index, at: offset, after: previous.chain)
    }
}
