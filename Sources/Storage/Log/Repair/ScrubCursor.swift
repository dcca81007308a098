import Raft
import Synchronization

/// Scans the log repeatedly, one chunk per call, to detect corruption while peers still have intact copies.
package struct ScrubCursor: Sendable {
    /// What one step found.
    package struct Step: Hashable, Sendable {
        /// How many bytes were read.
        package var bytes = 0
        /// Damage that was not known before.
        package var corruption: [Corruption] = []
        /// Whether the end of the log was reached. The next step begins at its beginning.
        package var isRoundComplete = false
    }

    private let log: SegmentedLog
    /// A segment that is being read, and how far it is checked.
    private struct Reading: Sendable {
        /// Not kept open: a removed file takes up room on the disk until it is closed, and the next step may be late.
        weak var file: (any DiskFile)?
        var check: SegmentCheck
    }

    private var current: Reading?
    /// The segments up to this number were read in this round.
    private var done: UInt64 = 0

    package init(_ log: SegmentedLog) { self.log = log }

    /// Reads about this many bytes; more if a single record is larger.
    package mutating func step(bytesMax: Int) throws(StorageError) -> Step {
        var step = Step()
        guard let (segment, end) = log.segment(after: done) else {
            done = 0
            step.isRoundComplete = true
            return step
        }
        // A segment that was rewritten meanwhile is read from its beginning.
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
            do throws(StorageError) {
                let bytes = try segment.file.read(at: check.position, count: count)
                step.bytes += bytes.count
                let outcome = check.advance(bytes, upTo: end)
                guard case .needs(let needed) = outcome, needed > count, bytes.count == count else { return outcome }
                count = needed
            } catch {
                guard error.isLostData else { throw error }
                return .unreadable
            }
        }
    }
}

extension SegmentedLog {
    /// The first segment with a higher number and no known damage, and the end of its last batch.
    fileprivate func segment(after sequence: UInt64) -> (SegmentFile, end: Int)? {
        positions.withLock { positions in
            positions.segments.first { $0.file.header.sequence > sequence && $0.corruptAt == nil }.map {
                ($0.file, $0.end)
            }
        }
    }

    /// Finds out which entries of a segment can't be read, and notes them.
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

    /// Reads every segment that is damaged, or follows a damaged one, so that all entries that can't be read are noted.
    package func readCorruptSegments() throws(StorageError) {
        let ranges = positions.withLock { positions in
            positions.segments.compactMap { positions.range(of: $0) }.filter { held in
                positions.unreadable.first(in: held.lowerBound.previous...held.upperBound) != nil
            }
        }
        for range in ranges { try readAll(range) }
    }

    /// Notes an entry as lost if the chain value before it is not known. Its own record may be good, but if it is
    /// damaged too, no copy of the entry before would seem to fit.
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
        let record = positions.withLock { positions -> (SegmentFile, offset: Int)? in
            let summary = positions.summary
            guard index > summary.base.index, index <= summary.last.index else { return nil }
            return positions.record(of: index)
        }
        if let record { note(corruptionAt: record.offset, of: index, in: record.0) }
    }

    /// Reads these entries, so that damaged ones are noted.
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
