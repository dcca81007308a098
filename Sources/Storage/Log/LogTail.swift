import Raft

/// The end of the log, where the next batch is written. Belongs to the one thread that writes.
struct LogTail: Sendable {
    /// The segment that is being written; nil before the log is started.
    var segment: SegmentFile?
    /// The offset of the next batch.
    var position = SegmentHeader.byteCount
    /// The state of the log on disk.
    var tip = LogTip.empty
    /// Steps that the base file implies and the log does not record yet. They are written before anything else.
    var owed: [LogStep] = []
    /// Copies for entries that can't be read.
    var repairs = RepairBuffer()
    /// Whether the last mark on disk is a seal.
    var isSealed = false
    /// A write or sync that failed for lack of room may have left bytes up to here.
    var dirtyEnd = 0
    /// Memory that is used again for the next batch, unless it is large.
    var buffer: [UInt8] = []

    static let bufferBytesMax = 4 << 20

    /// Notes that the segment being written was rewritten.
    mutating func proceed(in segment: SegmentFile, behind rewrite: SegmentRewrite) {
        self.segment = segment
        position = rewrite.content.count
        isSealed = rewrite.tip != tip
        tip = rewrite.tip
        dirtyEnd = 0
    }

    /// Whether a batch of this size fits into the segment, with room for the mark that the log continues in the next.
    func fits(_ batchSize: Int) -> Bool {
        guard let segment else { return false }
        let base = position == SegmentHeader.byteCount ? BatchEncoder.baseRecordSize : 0
        return position + base + batchSize + CommitMark.byteCount <= segment.header.capacity
    }

    /// The size that a segment needs to take a batch of this size first.
    static func capacity(forBatchOf size: Int) -> Int {
        let bytes = SegmentHeader.byteCount + BatchEncoder.baseRecordSize + size + CommitMark.byteCount
        return (bytes + 4095) & ~4095
    }
}
