import TandemRaft

/// Recovers the log from its segments at startup.
///
/// - Invalid data is a torn write unless a later batch's mark follows it. Recovery zeroes a torn write, so that it can
///   never be mistaken for a record.
/// - Invalid data before such a mark is corruption. The unreadable range is recorded, everything else is kept, and the
///   files are not modified.
/// - If the final segment is missing or truncated, the latest writes may be lost. Recovery persists that fact, then
///   continues the log in a new segment after the last readable entry.
/// - An unreadable sector is neither a torn write nor unused space. If it may hide the latest writes, recovery reports
///   `readErrorAtEnd`, and continues as for a truncated segment only with a `LossConsent`.
/// - A sealed segment whose entries were all applied is loaded from its `SegmentSummary`. If recovery finds any other
///   problem, it scans all segments.
/// - The last batch is rewritten and synced before the node acknowledges anything. After a failed sync in the previous
///   process, it may exist only in the page cache, marked clean.
struct LogRecovery {
    let disk: any Disk
    let settings: StorageSettings
    let cluster: ClusterID
    let incarnation: Incarnation
    let base: SnapshotFile?
    /// The last index that was applied before this startup.
    let applied: LogIndex

    private(set) var positions: LogPositions
    /// The log's state after the segments read so far, or nil before the first.
    private var tip: LogTip?
    private(set) var writer = LogTail()
    private(set) var prepared: SegmentFile?
    /// The preallocated segment after the last used one, if its header must be rewritten.
    private(set) var withoutHeader: SegmentFile?
    /// The readable parts of the last batch.
    private(set) var lastBatch: [(SegmentFile, offset: Int, bytes: [UInt8])] = []
    private(set) var torns: [(SegmentFile, Range<Int>)] = []
    /// The paths of unused segment files to delete.
    private(set) var leftovers: [String] = []
    /// The paths of the segments with a read error.
    private(set) var unreadablePaths: Set<String> = []
    /// The summaries of scanned, sealed segments whose stored summary is missing or different.
    private(set) var missingSummaries: [SegmentSummary] = []
    /// Whether the latest writes may be missing.
    private(set) var hasLostEnd = false
    /// The sequence number of the segment to create so that the log can continue after a lost tail.
    private(set) var missingEnd: UInt64?
    /// The last batch that an installed snapshot invalidated. Nil once the log's own reset record is found.
    private(set) var voidsThrough: UInt64?
    /// The kind of the last mark in the most recently read segment.
    private var lastMark: CommitMark.Kind?
    /// A cache of the segments that were opened to find the end of the log.
    private var opened: [UInt64: FoundSegment] = [:]

    /// - Parameter applied: the entries up to this one are known to be committed.
    init(
        disk: any Disk,
        settings: StorageSettings,
        cluster: ClusterID,
        incarnation: Incarnation,
        base: SnapshotFile?,
        applied: LogIndex
    ) {
        self.disk = disk
        self.settings = settings
        self.cluster = cluster
        self.incarnation = incarnation
        self.base = base
        self.applied = applied
        positions = LogPositions(floor: base.map { ($0.base.entry, $0.base.chain) } ?? (.zero, .empty))
        voidsThrough = base?.voidsThrough
    }

    /// Whether the snapshot supersedes the entire log, which must then be reset.
    var isReplaced: Bool {
        guard let base else { return false }
        return voidsThrough != nil || base.base.entry.index > positions.summary.last.index
    }

    /// Describes the read errors if the end of the log seems lost, because a later read may still find it.
    var readErrorAtEnd: String? {
        guard hasLostEnd, let last = unreadablePaths.max() else { return nil }
        let files = unreadablePaths.count == 1 ? last : "\(unreadablePaths.count) segments (the last is \(last))"
        return "A read error in \(files) hides the end of the log, from id \(firstLost) on."
    }

    /// The first entry after the recovered log.
    var firstLost: LogIndex { max(positions.summary.last.index, base?.base.entry.index ?? .zero).next }

    var lastTerm: Term { max(positions.summary.last.term, base?.base.entry.term ?? .zero) }

    /// Deletes temporary files left by a crash, and returns the segments' sequence numbers in ascending order.
    static func segments(on disk: any Disk) throws(StorageError) -> [UInt64] {
        var sequences: [UInt64] = []
        for name in try disk.list("log") {
            if name.hasSuffix(".new") { try disk.remove("log/" + name) }
            if let sequence = SegmentHeader.sequence(ofFileNamed: name) { sequences.append(sequence) }
        }
        return sequences.sorted()
    }

    /// Reads the log made of these segments.
    mutating func read(_ sequences: [UInt64]) throws(StorageError) {
        let first = base == nil ? 1 : sequences.first ?? 1
        var lastUsed = first
        for sequence in sequences.reversed() {
            guard let found = try find(sequence) else { continue }
            opened[sequence] = found
            if found.hasMark {
                lastUsed = sequence
                break
            }
        }
        for sequence in first..<lastUsed {
            if let (segment, summary) = try summarized(sequence) {
                take(segment, summary)
                continue
            }
            let found = if let found = try find(sequence) { found } else { try substitute(for: sequence) }
            try read(found, isLast: false)
            try recordSummary(of: sequence)
        }
        let later = sequences.filter { $0 > lastUsed }
        guard let last = try find(lastUsed), last.isUsable else {
            hasLostEnd = true
            missingEnd = lastUsed
            leftovers = later.map(SegmentHeader.path(of:))
            return
        }
        try read(last, isLast: true)
        try readUnused(later, behind: last)
        // A local snapshot can't extend past the log. If it does, the log has lost its tail.
        if voidsThrough == nil, let base, base.base.entry.index > positions.summary.last.index { hasLostEnd = true }
        // Neither can a summary, which is written only after its segment is synced.
        if !isReplaced, let sealed = try storedSummary(of: lastUsed), sealed.tip.id.index > positions.summary.last.index
        {
            hasLostEnd = true
        }
        // A read error may hide the reset record, and with it all entries after the snapshot.
        if isReplaced, !unreadablePaths.isEmpty { hasLostEnd = true }
        opened = [:]
    }

    private mutating func find(_ sequence: UInt64) throws(StorageError) -> FoundSegment? {
        if let found = opened[sequence] { return found }
        let found = try FoundSegment.open(sequence, cluster: cluster, incarnation: incarnation, on: disk)
        if let found, !found.unreadable.isEmpty { unreadablePaths.insert(found.segment.path) }
        return found
    }

    func createSegment(_ sequence: UInt64) throws(StorageError) -> SegmentFile {
        let header = SegmentHeader(
            cluster: cluster,
            incarnation: incarnation,
            sequence: sequence,
            capacity: settings.firstSegmentBytes
        )
        return try SegmentFile.create(header, on: disk)
    }

    /// Creates an empty placeholder for a segment that is missing before the end of the log.
    private func substitute(for sequence: UInt64) throws(StorageError) -> FoundSegment {
        let segment = try createSegment(sequence)
        let bytes = try segment.file.read(at: 0, count: segment.header.capacity)
        return FoundSegment(segment: segment, bytes: bytes, hasHeader: true, isCut: false, corruptAt: 0)
    }

    /// The log's initial state if no segment provides it: the snapshot's last entry, or an empty log.
    private var fallback: LogTip {
        LogTip(id: base?.base.entry ?? .zero, chain: base?.base.chain ?? .empty, batch: 0)
    }

    // MARK: One segment

    /// Uses the summary instead of reading the segment.
    private mutating func take(_ segment: SegmentFile, _ summary: SegmentSummary) {
        begin(segment, summary.start)
        positions.take(summary)
        tip = summary.tip
        lastMark = .continued
    }

    /// Schedules a summary write for the segment just scanned, if its stored summary is missing or different.
    private mutating func recordSummary(of sequence: UInt64) throws(StorageError) {
        guard lastMark == .continued, let tip, let summary = positions.summarizeLast(tip: tip),
            try storedSummary(of: sequence) != summary
        else { return }
        missingSummaries.append(summary)
    }

    private mutating func read(_ found: FoundSegment, isLast: Bool) throws(StorageError) {
        let header = found.segment.header
        if header.sequence == 1 { tip = .empty }
        let own = SegmentScan(found.bytes, header: header, after: nil).ownStart
        begin(found.segment, own)
        var scan = SegmentScan(found.bytes, header: header, after: own ?? tip)
        while true {
            while let batch = scan.next() { take(batch) }
            if scan.lastMark == .continued || isLast && scan.laterBatch == nil { break }
            let positions = self.positions
            guard scan.salvage(fallback: fallback, identity: { Self.identity(at: $0, in: positions) }) else { break }
        }
        if !isLast, scan.lastMark != .continued {
            self.positions.apply(scan.takeRest(), end: found.bytes.count)
        }
        if let offset = [scan.corruptAt, found.corruptAt].compactMap({ $0 }).min() {
            self.positions.note(corruptionAt: offset, ofSegment: header.sequence, entries: nil)
        }
        if !scan.lastBatch.isEmpty {
            let readable = RangeSet(scan.lastBatch).subtracting(found.unreadable)
            lastBatch = readable.ranges.map { (found.segment, $0.lowerBound, Array(found.bytes[$0])) }
        }
        lastMark = scan.lastMark
        if isLast { return end(scan, in: found.segment) }
        tip = scan.working
        tip?.batch = max(scan.committed?.batch ?? 0, (scan.start?.batch ?? 0) + 1)
    }

    /// Adds a segment to the log. `own` is the initial state from the segment's base record, or nil if that record is
    /// unreadable.
    private mutating func begin(_ segment: SegmentFile, _ own: LogTip?) {
        if positions.segments.isEmpty {
            let start = own ?? tip ?? fallback
            let isKnown = start.id.index <= fallback.id.index
            positions.begin(after: isKnown ? start.id : fallback.id, isKnown ? start.chain : fallback.chain)
            positions.add(segment, start: start)
            if !isKnown { positions.skip(to: start.id, start.chain) }
            return
        }
        if let own, let tip, own != tip, let last = positions.segments.last {
            // The previous segment does not end where this one starts, so it has lost data.
            if (own.id, own.chain) != (tip.id, tip.chain) { positions.skip(to: own.id, own.chain) }
            positions.note(corruptionAt: last.end, ofSegment: last.file.header.sequence, entries: nil)
        }
        positions.add(segment, start: own ?? tip ?? fallback)
    }

    private mutating func take(_ batch: SegmentScan.Batch) {
        positions.apply(batch.changes, end: batch.end)
        // The first batch after a snapshot installation contains the reset record, before any new entry.
        guard let voids = voidsThrough, batch.number > voids else { return }
        if batch.kind == .commit || !batch.changes.isEmpty { voidsThrough = nil }
    }

    private mutating func end(_ scan: SegmentScan, in segment: SegmentFile) {
        tip = scan.committed ?? fallback
        writer.segment = segment
        writer.position = scan.end
        writer.tip = tip ?? fallback
        writer.isSealed = scan.lastMark == .seal
        if let torn = scan.unreadBytes, scan.lastMark != .continued { torns.append((segment, torn)) }
    }

    static func identity(at index: LogIndex, in positions: LogPositions) -> (EntryID, ChainValue)? {
        let summary = positions.summary
        if index == summary.base.index { return (summary.base, summary.baseChain) }
        guard index > summary.base.index, index <= summary.last.index, let place = positions.record(of: index),
            let header = try? place.header(of: index).header
        else { return nil }
        return (header.id, header.chain)
    }

    // MARK: After the last segment in use

    /// Examines the trailing segments that have no valid mark. Either they are preallocated, or the log had just rolled
    /// over to one of them.
    private mutating func readUnused(_ sequences: [UInt64], behind last: FoundSegment) throws(StorageError) {
        let isHidden = isEndHidden(in: last, before: sequences.compactMap { opened[$0] })
        // What follows the last mark is not known to be a torn write, and the log continues in another segment.
        if isHidden, !last.unreadable.isEmpty { torns = [] }
        var unused: [FoundSegment] = []
        for sequence in sequences {
            guard let found = try find(sequence) else { continue }
            let mayHideWrites = isHidden && !found.unreadable.isEmpty
            let isNext = sequence == last.sequence + 1 && !mayHideWrites
            // A write to a bad block can fail, so keep such a segment only if the log has already continued in it.
            let isKept = isNext && found.isPristine && (found.unreadable.isEmpty || lastMark == .continued)
            if isKept { unused.append(found) } else { leftovers.append(found.segment.path) }
        }
        if let next = unused.first, let torn = next.unreadBytes { torns.append((next.segment, torn)) }
        prepared = unused.first?.segment
        if let next = unused.first, !next.hasHeader { withoutHeader = next.segment }
        // A `continued` mark is written only after the next segment exists, so a missing next segment means data loss.
        hasLostEnd = lastMark == .continued ? prepared == nil : last.isCut || lastMark == nil && !last.hasHeader
        if isHidden { hasLostEnd = true }
        if let next = unused.first, hasLostEnd || lastMark == .continued {
            proceed(in: next.segment)
            if let offset = next.unreadable.ranges.first?.lowerBound {
                positions.note(corruptionAt: offset, ofSegment: next.sequence, entries: nil)
            }
        } else if hasLostEnd {
            missingEnd = last.sequence + 1
            leftovers.removeAll { $0 == SegmentHeader.path(of: last.sequence + 1) }
        }
    }

    /// Whether a sector after the last valid mark is unreadable, and no readable zeros show that the log ends there.
    private func isEndHidden(in last: FoundSegment, before later: [FoundSegment]) -> Bool {
        let hasLaterError = later.contains { !$0.unreadable.isEmpty }
        if lastMark == .continued {
            return hasLaterError && !later[0].hasReadableZeros(at: SegmentHeader.byteCount)
        }
        let hasError = hasLaterError || last.hasReadError(from: writer.position)
        return hasError && !last.hasReadableZeros(at: writer.position)
    }

    /// Continues the log in this segment, which is empty.
    mutating func proceed(in segment: SegmentFile) {
        let tip = tip ?? fallback
        if positions.segments.isEmpty { positions.begin(after: tip.id, tip.chain) }
        positions.add(segment, start: tip)
        prepared = nil
        writer.segment = segment
        writer.position = SegmentHeader.byteCount
        writer.tip = tip
        writer.isSealed = false
    }
}
