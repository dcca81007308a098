import TandemRaft

/// A segment file as recovery finds it, possibly corrupt or truncated.
struct FoundSegment {
    var segment: SegmentFile
    /// The contents, padded to the segment's capacity. Missing and unreadable bytes are zero.
    var bytes: [UInt8]
    /// Whether the segment's own header can be read.
    var hasHeader: Bool
    /// Whether the file is shorter than its capacity.
    var isCut: Bool
    /// The offset of the first corruption that is evident without scanning the records.
    var corruptAt: Int?
    /// The bytes that the disk failed to read. They may be intact.
    var unreadable = RangeSet<Int>()

    var sequence: UInt64 { segment.header.sequence }

    /// Whether the segment is known to have lost no data. An otherwise empty segment may have a corrupt header, but not
    /// an all-zero header, which may mean that the start of the file was lost.
    var isPristine: Bool { !isCut && (hasHeader || holdsOnlyHeader) }

    private var holdsOnlyHeader: Bool {
        unreadBytes == nil && bytes.prefix(SegmentHeader.byteCount).contains { $0 != 0 }
    }

    /// Whether the segment contains at least one valid mark.
    var hasMark: Bool {
        CommitMark.first(in: bytes, from: SegmentHeader.byteCount, sequence: 0, key: segment.header.key) != nil
    }

    /// False if read errors leave neither a valid mark nor evidence that the segment is empty.
    var isUsable: Bool { unreadable.isEmpty || hasMark || hasReadableZeros(at: SegmentHeader.byteCount) }

    /// The range from the end of the header through the last non-zero byte, or nil if there are only zeros.
    var unreadBytes: Range<Int>? {
        bytes.lastNonZero(from: SegmentHeader.byteCount).map { SegmentHeader.byteCount..<$0 + 1 }
    }

    /// Whether the disk returned zeros in place of a record header, which shows that no batch begins at `offset`.
    func hasReadableZeros(at offset: Int) -> Bool {
        let header = (offset..<offset + RecordHeader.byteCount).clamped(to: bytes.indices)
        return unreadable.isDisjoint(RangeSet(header)) && bytes[header].allSatisfy { $0 == 0 }
    }

    func hasReadError(from offset: Int) -> Bool { unreadable.ranges.contains { $0.upperBound > offset } }

    /// Opens the segment with this number; nil if there is none. Throws `.foreign` if it belongs to another node.
    static func open(
        _ sequence: UInt64,
        cluster: ClusterID,
        incarnation: Incarnation,
        on disk: any Disk
    ) throws(StorageError) -> FoundSegment? {
        let path = SegmentHeader.path(of: sequence)
        guard try disk.size(path) != nil else { return nil }
        let file = try disk.open(path, creating: false)
        let size = try file.size()
        let head = try file.readChunks(count: SegmentHeader.byteCount)
        let decoded = try ignoring(\.isCorruption, SegmentHeader.decode(head.bytes, path: path))
        let own = decoded?.sequence == sequence ? decoded : nil
        if let own, own.cluster != cluster || own.incarnation != incarnation {
            throw StorageError(
                .foreign,
                "\(path) belongs to another node or cluster (cluster \(own.cluster)). Restore this node's own file, "
                    + "or run tandem doctor."
            )
        }
        let header =
            own
            ?? SegmentHeader(
                cluster: cluster,
                incarnation: incarnation,
                sequence: sequence,
                capacity: max(size, capacityMin)
            )
        var (bytes, unreadable) = try file.readChunks(count: min(size, header.capacity))
        unreadable.formUnion(head.unreadable)
        var corruptAt = unreadable.ranges.first?.lowerBound
        bytes.appendZeros(header.capacity - bytes.count)
        if own == nil { corruptAt = 0 }
        if size != header.capacity { corruptAt = min(corruptAt ?? .max, size, header.capacity) }
        return FoundSegment(
            segment: SegmentFile(header: header, file: file),
            bytes: bytes,
            hasHeader: own != nil,
            isCut: size < header.capacity,
            corruptAt: corruptAt,
            unreadable: unreadable
        )
    }

    private static let capacityMin = 512
}
