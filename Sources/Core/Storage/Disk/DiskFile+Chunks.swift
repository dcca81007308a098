/// The smallest unit that a disk can lose.
private let sectorBytes = 512
/// The sizes in which a failed read is retried, so that finding a sector takes few reads.
private let retryBytes = [1 << 20, 64 << 10, 4096]

extension DiskFile {
    /// Reads `count` bytes, substituting zeros for unreadable sectors. Also returns the offsets of these sectors.
    func readChunks(at start: Int = 0, count: Int) throws(StorageError) -> (bytes: [UInt8], unreadable: RangeSet<Int>) {
        if let bytes = try ignoring(\.isLostData, read(at: start, count: count)) { return (bytes, RangeSet()) }
        let pieceBytes = retryBytes.first { $0 < count } ?? sectorBytes
        var bytes: [UInt8] = []
        var unreadable = RangeSet<Int>()
        while bytes.count < count {
            let offset = start + bytes.count
            let end = min(offset - offset % pieceBytes + pieceBytes, start + count)
            if pieceBytes > sectorBytes {
                let piece = try readChunks(at: offset, count: end - offset)
                bytes += piece.bytes
                unreadable.formUnion(piece.unreadable)
            } else if let sector = try ignoring(\.isLostData, read(at: offset, count: end - offset)) {
                bytes += sector
            } else {
                unreadable.insert(contentsOf: offset..<end)
            }
            bytes.appendZeros(end - start - bytes.count)
        }
        return (bytes, unreadable)
    }
}
