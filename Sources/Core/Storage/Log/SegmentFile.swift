/// One segment: its header and the open file.
final class SegmentFile: Sendable {
    let header: SegmentHeader
    let file: any DiskFile
    let path: String

    init(header: SegmentHeader, file: any DiskFile) {
        self.header = header
        self.file = file
        path = header.path
    }

    /// Creates a zero-filled segment, so that later syncs need not update the file's size or extents. On success, the
    /// file and its name are durable. On failure, the segment does not exist.
    ///
    /// - Parameter skipsFilling: whether to allocate the remaining space without filling it. An append that waits for
    ///   the segment requires this, because filling can take long enough for a primary to step down.
    static func create(
        _ header: SegmentHeader,
        on disk: any Disk,
        skipsFilling: () -> Bool = { false }
    ) throws(StorageError) -> SegmentFile {
        guard try disk.size(header.path) == nil else { preconditionFailure("\(header.path) already exists") }
        return try replace(header, with: header.encoded(), on: disk, skipsFilling: skipsFilling)
    }

    /// Atomically replaces a segment with `content`, which includes the header, padded with zeros. On success, the new
    /// file is durable. On failure, the old one remains.
    static func replace(
        _ header: SegmentHeader,
        with content: [UInt8],
        on disk: any Disk,
        skipsFilling: () -> Bool = { false }
    ) throws(StorageError) -> SegmentFile {
        let temporary = disk.temporary(of: header.path)
        // Remove the temporary file that a failed attempt may have left.
        if try disk.size(temporary) != nil { try disk.remove(temporary) }
        let file: any DiskFile
        do throws(StorageError) {
            file = try disk.open(temporary, creating: true)
            var written = 0
            var chunk: [UInt8] = []
            while written < header.capacity {
                let end = min(written + chunkBytes, header.capacity)
                // Reuse a chunk of zeros, so that each write does not allocate and clear a new one.
                let isReusable = chunk.count == end - written && written - chunk.count >= content.count
                if !isReusable {
                    chunk.removeAll(keepingCapacity: true)
                    chunk += content[min(written, content.count)..<min(end, content.count)]
                    chunk.appendZeros(end - written - chunk.count)
                }
                try file.write(chunk, at: written)
                written = end
                if written < header.capacity, written >= content.count, skipsFilling() {
                    try file.allocate(upTo: header.capacity)
                    written = header.capacity
                }
                // Sync each chunk, so that a concurrent log sync waits for at most one chunk.
                try file.sync()
            }
            try disk.rename(temporary, to: header.path)
        } catch {
            guard !error.isFinal else { throw error }
            try disk.remove(temporary)
            throw error
        }
        // The rename cannot be undone, so the directory sync must complete.
        try disk.settleNames(in: "log")
        return SegmentFile(header: header, file: file.renamed(to: header.path))
    }

    /// Frees the unused end of a finished segment. A batch that did not fit can leave half of a segment unused, so
    /// compaction could otherwise need much more space for the same messages.
    func releaseSpace(after end: Int) {
        if header.capacity - end > header.capacity / 256 { file.deallocate(zeros: end..<header.capacity) }
    }

    private static let chunkBytes = 1 << 20
}
