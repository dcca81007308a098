import Synchronization
import TandemRaft

/// Scans the log repeatedly, one chunk per call, to detect corruption while peers still have intact copies.
package struct ScrubCursor: Sendable {
    /// What one step found.
    package struct Step: Hashable, Sendable {
        /// How many bytes were read.
        package var bytes = 0
        /// Newly detected corruption.
        package var corruption: [Corruption] = []
        /// Whether the end of the log was reached. The next step starts a new round.
        package var isRoundComplete = false
    }

    private let log: SegmentedLog
    /// The segment being scrubbed and the progress within it.
    private struct Reading: Sendable {
        /// The file is held weakly, because a deleted file uses disk space until it is closed.
        weak var file: (any DiskFile)?
        var check: SegmentCheck
    }

    private var current: Reading?
    /// The sequence number of the last segment completed in this round.
    private var done: UInt64 = 0

    package init(_ log: SegmentedLog) { self.log = log }

    /// Verifies about `bytesMax` bytes, or more if a single record is larger.
    package mutating func step(bytesMax: Int) throws(StorageError) -> Step {
        var step = Step()
        guard let (segment, end) = log.segment(after: done) else {
            done = 0
            step.isRoundComplete = true
            return step
        }
        // Start over if the segment was rewritten since the last step.
        var check =
            current.flatMap { $0.file === segment.file ? $0.check : nil } ?? SegmentCheck(segment.header)
        let outcome = try advance(&check, in: segment, end: end, bytesMax: bytesMax, &step)
        if outcome == .unreadable { step.corruption = try log.inspect(segment, corruptAt: check.position) }
        current = Reading(file: segment.file, check: check)
        if outcome == .unreadable || check.position >= end {
            done = segment.header.sequence
            current = nil
        }
        return step
    }

    private func advance(
        _ check: inout SegmentCheck,
        in segment: SegmentFile,
        end: Int,
        bytesMax: Int,
        _ step: inout Step
    ) throws(StorageError) -> SegmentCheck.Outcome {
        var count = max(bytesMax, CommitMark.byteCount)
        while true {
            count = min(count, end - check.position)
            // A good copy in the page cache would hide corruption on the device. The repair uses that copy.
            let read = try ignoring(\.isLostData, segment.file.readUncached(at: check.position, count: count))
            guard let bytes = read else { return .unreadable }
            step.bytes += bytes.count
            let outcome = check.advance(bytes, upTo: end)
            guard case .needs(let needed) = outcome, needed > count, bytes.count == count else { return outcome }
            count = needed
        }
    }
}

extension SegmentedLog {
    /// The first segment after `sequence` without known corruption, and the end offset of its last batch.
    fileprivate func segment(after sequence: UInt64) -> (SegmentFile, end: Int)? {
        positions.withLock { positions in
            positions.segments.first { $0.file.header.sequence > sequence && $0.corruptAt == nil }.map {
                ($0.file, $0.end)
            }
        }
    }

    /// Finds and records the unreadable entries of a corrupt segment.
    fileprivate func inspect(_ segment: SegmentFile, corruptAt offset: Int) throws(StorageError) -> [Corruption] {
        let sequence = segment.header.sequence
        let held = positions.withLock { positions -> ClosedRange<LogIndex>?? in
            guard let found = positions.segments.first(where: { $0.file.file === segment.file }) else { return nil }
            positions.note(corruptionAt: offset, ofSegment: sequence, entries: nil)
            return .some(positions.range(of: found))
        }
        guard let held else { return [] }
        if let held { try readAll(held) }
        return corruption.filter { $0.file == segment.path }
    }

    /// Reads each segment that contains or directly follows an unreadable entry, to find all other unreadable entries.
    package func readCorruptSegments() throws(StorageError) {
        let ranges = positions.withLock { positions in
            positions.segments.compactMap { positions.range(of: $0) }.filter { held in
                positions.unreadable.first(in: held.lowerBound.previous...held.upperBound) != nil
            }
        }
        for range in ranges { try readAll(range) }
    }

    /// Marks an entry as lost if the preceding chain value is unknown, so that the entry can't be verified. Undetected
    /// corruption in this entry would make the repair reject every copy of its predecessor.
    private func recordIfSuspect(_ index: LogIndex) throws(StorageError) {
        do throws(StorageError) {
            _ = try identity(at: index.previous)
            return
        } catch {
            switch error.code {
            case .damaged: break
            case .outOfRange: return
            default: throw error
            }
        }
        let record = positions.withLock { positions -> RecordLocation? in
            let summary = positions.summary
            guard index > summary.base.index, index <= summary.last.index else { return nil }
            return positions.record(of: index)
        }
        if let record { note(corruptionAt: try record.offset(), of: index, in: record.file) }
    }

    /// Reads these entries, which records any corruption in them.
    private func readAll(_ range: ClosedRange<LogIndex>) throws(StorageError) {
        var next = range.lowerBound
        while next <= range.upperBound {
            do throws(StorageError) {
                let read = try entries(from: next, through: range.upperBound, bytesMax: 1 << 20)
                next = next.advanced(by: max(read.count, 1))
            } catch {
                switch error.code {
                case .damaged:
                    try recordIfSuspect(next)
                    next = next.next
                // The entries were trimmed or truncated meanwhile.
                case .outOfRange: return
                default: throw error
                }
            }
        }
    }
}
