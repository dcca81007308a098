import Synchronization
package import TandemRaft

/// A node's Raft log on disk, stored as a sequence of append-only segments. A batch is durable when `append` returns,
/// and synced data is never overwritten.
///
/// A single thread appends. Other threads may read concurrently, and see only durable entries.
package final class SegmentedLog: Sendable {
    let disk: any Disk
    let settings: StorageSettings
    let incarnation: Incarnation
    let preparer: SegmentPreparer
    let derived: DerivedFiles
    let positions: Mutex<LogPositions>
    private let latencies: SyncLatencies
    let writer: Mutex<LogTail>
    /// The maximum size of new segments. Space is freed a segment at a time, so a small log needs small segments.
    private let segmentBytesMax = Atomic(Int.max)

    init(
        disk: any Disk,
        settings: StorageSettings,
        incarnation: Incarnation,
        latencies: SyncLatencies,
        preparer: SegmentPreparer,
        derived: DerivedFiles,
        positions: consuming LogPositions,
        writer: consuming LogTail
    ) {
        self.disk = disk
        self.settings = settings
        self.incarnation = incarnation
        self.latencies = latencies
        self.preparer = preparer
        self.derived = derived
        self.positions = Mutex(positions)
        self.writer = Mutex(writer)
    }

    /// The bounds and terms of the log. It covers only durable entries.
    package var summary: LogSummary { positions.withLock { $0.summary } }

    /// The size of all segments on disk.
    package var storedBytes: Int { positions.withLock { $0.storedBytes } }

    /// The size of the largest segment, which is the unit in which disk space is freed.
    package var largestSegmentBytes: Int { positions.withLock { $0.largestSegmentBytes } }

    /// The disk space that further segments would take if entries of this size were appended again in other batches,
    /// in place of the current ones. Two consecutive segments hold at least the capacity of one.
    package func overheadOfRewriting(_ bytes: Int) -> Int {
        let count = 2 * bytes / settings.firstSegmentBytes - positions.withLock { $0.segments.count }
        // Each has a summary file and a partly used block. Tests have tiny segments, on disks without blocks.
        return max(0, count) * min(8192, settings.firstSegmentBytes / 8)
    }

    /// Whether the current segment's file has been deleted.
    var isDeleted: Bool {
        get throws(StorageError) {
            guard let path = positions.withLock({ $0.segments.last?.file.path }) else { return false }
            return try disk.size(path) == nil
        }
    }

    /// The total record size of the entries in `range` that the log contains.
    package func bytes(of range: ClosedRange<LogIndex>) -> Int { positions.withLock { $0.bytes(of: range) } }

    /// The small entries around `index` that `bytes(of:)` treats as equal in size.
    package func run(containing index: LogIndex) -> ClosedRange<LogIndex> {
        positions.withLock { $0.run(containing: index) }
    }

    /// Creates the first segment for this cluster, if it does not exist. Durable on return.
    package func start(cluster: ClusterID) throws(StorageError) {
        try writer.withLock { writer throws(StorageError) in
            if let segment = writer.segment {
                if segment.header.cluster == cluster { return }
                throw StorageError(
                    .foreign,
                    "The log was created for cluster \(segment.header.cluster), not \(cluster). Restart the node."
                )
            }
            let header = SegmentHeader(
                cluster: cluster,
                incarnation: incarnation,
                sequence: 1,
                capacity: settings.firstSegmentBytes
            )
            let segment = try preparer.take(header)
            writer.segment = segment
            positions.withLock { $0.add(segment, start: .empty) }
        }
    }

    /// Appends all steps as one batch, with one sync. Durable on return.
    ///
    /// A non-fatal error leaves the log unchanged, and the caller may then append the same or different steps.
    package func append(_ steps: [LogStep]) throws(StorageError) {
        try writer.withLock { writer throws(StorageError) in
            var steps = steps
            steps.insert(contentsOf: writer.owed, at: 0)
            try append(steps, &writer)
            writer.owed = []
        }
    }

    /// Continues the log in a new segment, so that the current one can be deleted early. Durable on return.
    func startSegment() throws(StorageError) {
        try recordReset()
        try writer.withLock { writer throws(StorageError) in
            guard writer.position > SegmentHeader.byteCount else { return }
            // Limit the capacity, so that a log with few writes does not preallocate a full-size segment each time.
            try roll(&writer, forBatchOf: 0, capacityMax: 2 * writer.position)
            // Write an empty batch to record where the segment starts. Recovery needs that once the previous segment is
            // deleted.
            try append([], &writer)
            try removeEmptied()
        }
    }

    /// Writes a seal after the last batch, if it has none and one fits. Recovery can then distinguish corruption of
    /// that batch from a torn write. Durable on return.
    package func seal() throws(StorageError) {
        try writer.withLock { writer throws(StorageError) in
            guard !writer.isSealed, writer.owed.isEmpty, writer.tip.batch > 0, writer.fits(CommitMark.byteCount)
            else { return }
            try write(&writer, .seal) { _ in }
        }
    }

    /// How many bytes are left in the segment being written. Never waits for a write.
    var segmentBytesLeft: Int {
        positions.withLock { $0.segments.last?.bytesLeft } ?? 0
    }

    /// Whether a batch of this size fits in the current segment or in a new one. Never waits for a write.
    package func hasSpace(forBatchOf size: Int) -> Bool {
        guard let current = positions.withLock({ $0.segments.last }) else { return true }
        if BatchEncoder.baseRecordSize + size + CommitMark.byteCount <= current.bytesLeft { return true }
        let (preparedBytes, freeBytes) = preparer.space
        let capacity = max(settings.firstSegmentBytes, LogTail.capacity(forBatchOf: size))
        return capacity - preparedBytes <= freeBytes ?? .max
    }

    /// The space that replicated entries need. They may truncate the log or follow a seal, and messages must leave
    /// space for the entries of a few elections.
    package func spaceNeeded(for entries: [Entry]) -> Int {
        let hasMessage = entries.contains { $0.kind == .command }
        let forElections = hasMessage ? min(settings.lowWaterBytes / 2, 4096) : 0
        return BatchEncoder.size(of: [.truncate(after: .zero), .append(entries)]) + CommitMark.byteCount + forElections
    }

    /// Starts to preallocate the next segment once the current one is half full. Retries a failed attempt after
    /// `retryInterval`. Never blocks on a write.
    func prepareNext() {
        let current = positions.withLock { $0.segments.last }
        guard let current else { return }
        // An erasure can fail to start a segment at any time. Until a retry succeeds, free disk space does not count.
        guard current.bytesLeft < current.file.header.capacity / 2 || preparer.failure != nil else { return }
        preparer.prepare(nextHeader(after: current.file.header))
    }

    // MARK: Writing

    private func append(_ steps: [LogStep], _ writer: inout LogTail) throws(StorageError) {
        let size = BatchEncoder.size(of: steps)
        if !writer.fits(size) { try roll(&writer, forBatchOf: size) }
        // Grow the buffer in one step, instead of copying a large batch at each doubling.
        writer.buffer.removeAll(keepingCapacity: true)
        writer.buffer.reserveCapacity(size - BatchEncoder.sizeOfLargePayloads(in: steps) + BatchEncoder.baseRecordSize)
        try write(&writer, .commit) { encoder throws(StorageError) in
            for step in steps { try encode(step, into: &encoder) }
        }
        if let current = positions.withLock({ $0.segments.last.map { (bytes: $0.end, batch: $0.start.batch) } }) {
            let batches = Int(clamping: writer.tip.batch - min(current.batch, writer.tip.batch))
            preparer.expectBatches(ofBytes: current.bytes / max(batches, 1))
        }
        prepareNext()
    }

    /// Encodes, writes and syncs one batch, then makes it visible to readers.
    private func write(
        _ writer: inout LogTail,
        _ mark: CommitMark.Kind,
        contents: (inout BatchEncoder) throws(StorageError) -> Void
    ) throws(StorageError) {
        guard let segment = writer.segment else { preconditionFailure("the log is not started") }
        let start = writer.position
        var buffer: [UInt8] = []
        swap(&buffer, &writer.buffer)
        var encoder = BatchEncoder(key: segment.header.key, start: start, tip: writer.tip, buffer: consume buffer)
        try contents(&encoder)
        encoder.encodeMark(mark)
        let end = encoder.end
        encoder.encodeZeros(max(0, writer.dirtyEnd - end))
        do throws(StorageError) {
            try encoder.write(to: segment.file)
            try latencies.sync(segment.file)
        } catch {
            // Any part of the batch may have reached the disk, so the next write must overwrite all of it.
            writer.dirtyEnd = max(writer.dirtyEnd, encoder.end)
            throw error
        }
        writer.position = end
        writer.dirtyEnd = 0
        writer.tip = encoder.tip
        writer.isSealed = mark == .seal
        if encoder.buffer.count <= LogTail.bufferBytesMax { writer.buffer = encoder.buffer }
        positions.withLock { $0.apply(encoder.changes, end: end) }
    }

    private func encode(_ step: LogStep, into encoder: inout BatchEncoder) throws(StorageError) {
        switch step {
        case .append(let entries):
            encoder.encode(entries)
        case .truncate(let index):
            let (id, chain) = if let known = encoder.identity(at: index) { known } else { try identity(at: index) }
            encoder.encodeTruncation(to: id, chain)
        case .reset(let id, let chain):
            encoder.encodeReset(to: id, chain)
        case .number(let number):
            let tip = encoder.tip
            if number > tip.batch + 1 { encoder.encodeSkip(to: tip.id, tip.chain, batch: number) }
        }
    }

    /// Rolls over to a new segment that is large enough for a batch of this size.
    private func roll(_ writer: inout LogTail, forBatchOf size: Int, capacityMax: Int = .max) throws(StorageError) {
        guard let current = writer.segment else { preconditionFailure("the log is not started") }
        var header = nextHeader(after: current.header)
        header.capacity = min(header.capacity, max(settings.firstSegmentBytes, capacityMax & ~4095))
        header.capacity = max(header.capacity, LogTail.capacity(forBatchOf: size))
        precondition(header.capacity <= Int(UInt32.max), "a batch of \(size) bytes is too large for any segment")
        let next = try preparer.take(header)
        do throws(StorageError) {
            try write(&writer, .continued) { _ in }
        } catch {
            preparer.giveBack(next)
            throw error
        }
        current.releaseSpace(after: writer.position)
        writer.segment = next
        writer.position = SegmentHeader.byteCount
        let summary = positions.withLock { positions in
            defer { positions.add(next, start: writer.tip) }
            return positions.summarizeLast(tip: writer.tip)
        }
        if let summary { keep(summary) }
    }

    /// Saves the summary of a sealed segment, so that the next startup need not scan it.
    func keep(_ summary: SegmentSummary) {
        derived.replace(SegmentSummary.path(of: summary.header.sequence)) { summary.encoded() }
    }

    /// Limits the size of new segments to suit a log that retains at most `bytes`. Nil removes the limit.
    package func expectToKeep(_ bytes: UInt64?) {
        let share = bytes.map { Int(clamping: $0 / Self.segmentsKeptMin) } ?? .max
        segmentBytesMax.store(share, ordering: .relaxed)
    }

    /// The minimum number of segments in a size-limited log. The minimum segment size takes precedence.
    private static let segmentsKeptMin: UInt64 = 8
    /// A new segment uses at most 1/`freeShare` of the free disk space.
    private static let freeShare = 4
    /// It also uses at most 1/`diskShare` of the space for the whole log, because a node reserves two segments.
    private static let diskShare = 16

    private func nextHeader(after header: SegmentHeader) -> SegmentHeader {
        let free = (try? disk.freeBytes()) ?? .max
        let affordable = min(free / Self.freeShare, free / Self.diskShare + storedBytes / Self.diskShare)
        let most = min(settings.segmentBytes, segmentBytesMax.load(ordering: .relaxed), affordable)
        return SegmentHeader(
            cluster: header.cluster,
            incarnation: header.incarnation,
            sequence: header.sequence + 1,
            capacity: max(settings.firstSegmentBytes, min(most & ~4095, header.capacity * 4))
        )
    }
}
