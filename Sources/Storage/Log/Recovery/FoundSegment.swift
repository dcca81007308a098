import Raft

/// A segment as a start finds it, even if it is not as it was made.
struct FoundSegment {
    var segment: SegmentFile
    /// As many bytes as the segment was made with. Bytes that can't be read are zero.
    var bytes: [UInt8]
    /// Whether the segment's own header can be read.
    var hasHeader: Bool
    /// Whether bytes are missing at the end.
    var isCut: Bool
    /// The first offset at which bytes are known to differ from what was written, without scanning them.
    var corruptAt: Int?

    var sequence: UInt64 { segment.header.sequence }

    /// Whether nothing that was written to the segment can be missing. A header that was damaged shows, unlike zeros,
    /// that the start of the file is not lost.
    var isAsMade: Bool { !isCut && (hasHeader || holdsOnlyHeader) }

    private var holdsOnlyHeader: Bool {
        unreadBytes == nil && bytes.prefix(SegmentHeader.byteCount).contains { $0 != 0 }
    }

    /// Whether any batch in the segment can be recognised.
    var hasMark: Bool {
        CommitMark.first(in: bytes, from: SegmentHeader.byteCount, sequence: 0, key: segment.header.key) != nil
    }

    /// The range of bytes after the header that are not zero.
    var unreadBytes: Range<Int>? {
        bytes.lastNonZero(from: SegmentHeader.byteCount).map { SegmentHeader.byteCount..<$0 + 1 }
    }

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
        let own = try ownHeader(of: file, sequence: sequence)
        if let own, own.cluster != cluster || own.incarnation != incarnation {
            throw StorageError(
                .foreign,
                "\(path) belongs to another node or cluster (cluster \(own.cluster)). Restore this node's own file, "
                    + "or rejoin with an empty data directory."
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
        var (bytes, corruptAt) = try file.readChunks(count: min(size, header.capacity))
        bytes.appendZeros(header.capacity - bytes.count)
        if own == nil { corruptAt = 0 }
        if size != header.capacity { corruptAt = min(corruptAt ?? .max, size, header.capacity) }
        return FoundSegment(
            segment: SegmentFile(header: header, file: file),
            bytes: bytes,
            hasHeader: own != nil,
            isCut: size < header.capacity,
            corruptAt: corruptAt
        )
    }

    private static let capacityMin = 512

    /// The header stored in the file; nil if it can't be read, or has another number.
    private static func ownHeader(of file: any DiskFile, sequence: UInt64) throws(StorageError) -> SegmentHeader? {
        do throws(StorageError) {
            let (bytes, _) = try file.readChunks(count: SegmentHeader.byteCount)
            let header = try SegmentHeader.decode(bytes, path: file.path)
            return header.sequence == sequence ? header : nil
        } catch {
            guard case .damaged = error.code else { throw error }
            return nil
        }
    }
}

/// The smallest unit that a disk can lose.
private let sectorBytes = 512

extension DiskFile {
    /// The first `count` bytes, with zeros where the disk can't return them, and the first such offset.
    fileprivate func readChunks(count: Int) throws(StorageError) -> ([UInt8], corruptAt: Int?) {
        do throws(StorageError) {
            return (try read(at: 0, count: count), nil)
        } catch {
            guard error.isLostData else { throw error }
        }
        var bytes: [UInt8] = []
        var corruptAt: Int?
        while bytes.count < count {
            let piece = min(sectorBytes, count - bytes.count)
            do throws(StorageError) {
                bytes += try read(at: bytes.count, count: piece)
            } catch {
                guard error.isLostData else { throw error }
                corruptAt = corruptAt ?? bytes.count
                bytes.appendZeros(piece)
            }
        }
        return (bytes, corruptAt)
    }
}
