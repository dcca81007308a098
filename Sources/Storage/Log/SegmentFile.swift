import Raft

/// One segment: its header and the open file.
final class SegmentFile: Sendable {
    let header: SegmentHeader
    let file: any DiskFile
    let path: String

    init(header: SegmentHeader, file: any DiskFile) { (self.header, self.file, path) = (header, file, header.path) }

    /// Makes a segment filled with zeros, so that later syncs need not record a new size or extent. On return it is
    /// complete and durable under its name, or does not exist.
    ///
    /// - Parameter isAwaited: whether a write waits for the segment. From then on, the remaining space is only
    ///   reserved: filling it can take so long that a primary steps down.
    static func create(
        _ header: SegmentHeader,
        on disk: any Disk,
        isAwaited: () -> Bool = { false }
    ) throws(StorageError) -> SegmentFile {
        guard try disk.size(header.path) == nil else { preconditionFailure("\(header.path) already exists") }
        return try replace(header, with: header.encoded(), on: disk, isAwaited: isAwaited)
    }

    /// Replaces the segment with this number: the header first, then these bytes, then zeros. On return the new one is
    /// complete and durable, or the old one is still there.
    static func replace(
        _ header: SegmentHeader,
        with content: [UInt8],
        on disk: any Disk,
        isAwaited: () -> Bool = { false }
    ) throws(StorageError) -> SegmentFile {
        let temporary = disk.temporary(of: header.path)
        // A failed attempt may have left the file.
        if try disk.size(temporary) != nil { try disk.remove(temporary) }
        let file: any DiskFile
        do throws(StorageError) {
            file = try disk.open(temporary, creating: true)
            var written = 0
            while written < header.capacity {
                let end = min(written + chunkBytes, header.capacity)
                var chunk = Array(content[min(written, content.count)..<min(end, content.count)])
                chunk.appendZeros(end - written - chunk.count)
                try file.write(chunk, at: written)
                written = end
                if written < header.capacity, written >= content.count, isAwaited() {
                    try file.allocate(upTo: header.capacity)
                    written = header.capacity
                }
                // The file is synced piece by piece, so that the log's own syncs wait for no more than one of them.
                try file.sync()
            }
            try disk.rename(temporary, to: header.path)
        } catch {
            guard !error.isFinal else { throw error }
            try disk.remove(temporary)
            throw error
        }
        // From here on the new segment counts, whatever happens.
        try disk.settleNames(in: "log")
        return SegmentFile(header: header, file: file.renamed(to: header.path))
    }

    private static let chunkBytes = 1 << 20
}
