import TandemRaft

/// Startup skips a sealed segment if it has a summary and all its entries were applied. Corruption in such entries does
/// not disqualify the node from any role, and later reads verify them anyway.
///
/// The segment's length, header, initial state and final mark must match the summary. The final mark identifies the
/// contents, because batch numbers are never reused and a summary is deleted before its segment is rewritten. A segment
/// that does not match is scanned.
extension LogRecovery {
    /// Returns a segment and its summary, or nil if the segment must be scanned.
    func summarized(_ sequence: UInt64) throws(StorageError) -> (SegmentFile, SegmentSummary)? {
        // If an installed snapshot invalidated the log, only a scan can locate the reset record.
        guard applied > .zero, voidsThrough == nil, let summary = try storedSummary(of: sequence),
            summary.tip.id.index <= applied, let segment = try segment(fitting: summary)
        else { return nil }
        return (segment, summary)
    }

    /// The segment's stored summary, or nil if it is missing, invalid or from another node.
    func storedSummary(of sequence: UInt64) throws(StorageError) -> SegmentSummary? {
        let bytes = try disk.derivedContents(of: SegmentSummary.path(of: sequence))
        guard let summary = bytes.flatMap({ SegmentSummary($0) }), summary.header.sequence == sequence,
            summary.header.cluster == cluster, summary.header.incarnation == incarnation
        else { return nil }
        return summary
    }

    /// Opens the segment that this summary describes. Returns nil if the file does not match the summary.
    private func segment(fitting summary: SegmentSummary) throws(StorageError) -> SegmentFile? {
        let header = summary.header
        let markStart = summary.end - CommitMark.byteCount
        guard markStart >= SegmentHeader.byteCount + BatchEncoder.baseRecordSize,
            try disk.size(header.path) == header.capacity
        else { return nil }
        let file = try disk.open(header.path, creating: false)
        do throws(StorageError) {
            let head = try file.read(at: 0, count: SegmentHeader.byteCount + BatchEncoder.baseRecordSize)
            guard try SegmentHeader.decode(head, path: header.path) == header,
                SegmentScan(head, header: header, after: nil).ownStart == summary.start
            else { return nil }
            let tail = try file.read(at: markStart, count: CommitMark.byteCount)
            let mark = CommitMark.decode(tail, at: 0, key: header.key, offset: markStart)
            guard let mark, mark.kind == .continued, mark.tip == summary.tip else { return nil }
        } catch {
            guard error.isCorruption || error.isLostData || error.code == .unsupported else { throw error }
            return nil
        }
        return SegmentFile(header: header, file: file)
    }
}
