import Synchronization
package import TandemRaft

extension SegmentedLog {
    /// Passes committed entries to `visit` in order. It verifies them as `entries` does, but is much faster if the
    /// caller keeps few of them, because it allocates no memory for each.
    ///
    /// The scan visits at least one entry. It ends at the end of the range, before an unreadable entry, or soon after
    /// `bytesMax`, even within a message batch.
    ///
    /// - Returns: the index of the last visited entry.
    /// - Throws: `.outOfRange` unless the log contains the range, or `.damaged` if the first entry is unreadable.
    @discardableResult
    package func scan(
        _ range: ClosedRange<LogIndex>,
        bytesMax: Int = .max,
        visit: (Entry) throws -> Void
    ) throws -> LogIndex {
        precondition(bytesMax > 0, "a scan must read something")
        let last = range.upperBound
        var next = range.lowerBound
        var bytesRead = 0
        var entry = Entry.blank
        while next <= last {
            let isFirst = next == range.lowerBound
            guard isFirst || bytesRead < bytesMax else { break }
            let step = min(bytesMax, Self.readBytesMax)
            var (span, generation) = try positions.withLock {
                (try Self.span(from: next, through: last, bytesMax: step, needed: isFirst, in: $0), $0.generation)
            }
            guard span.count > 0 else { break }
            var chain = try identity(at: next.previous).1
            guard let bytes = try read(&span), positions.withLock({ $0.generation }) == generation else { continue }
            bytesRead += span.length
            for offset in span.offsets {
                guard bytes.load(next, at: Int(offset), after: chain, into: &entry) else {
                    note(corruptionAt: Int(offset), of: next, in: span.file)
                    break
                }
                try visit(entry)
                chain = entry.chain
                next = next.next
            }
        }
        return next.previous
    }
}
