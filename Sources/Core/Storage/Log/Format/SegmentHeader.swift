import TandemCoding
import TandemRaft

/// The first 64 bytes of a segment. They are written when the file is created and never change.
///
///      0  magic "TandemL1"           8
///      8  version                    4
///     12  bytes in this header       4
///     16  cluster id                16
///     32  incarnation                8
///     40  sequence number            8   segments are numbered from 1 without gaps
///     48  bytes in the file          8
///     56  zero                       4
///     60  CRC-32C over bytes 0..<60  4
struct SegmentHeader: Hashable, Sendable {
    static let byteCount = 64
    private static let format = FileFormat(magic: "TandemL1", fixedBytes: byteCount - 4)

    var cluster: ClusterID
    var incarnation: Incarnation
    var sequence: UInt64
    var capacity: Int

    /// A secret per-segment value that seeds the checksums of record headers and marks. It prevents message content, or
    /// data from another segment, from being mistaken for a mark or record.
    var key: UInt64 { SplitMix64.mixed(incarnation.rawValue ^ (sequence &* SplitMix64.step)) | 1 }

    static func path(of sequence: UInt64) -> String {
        let digits = String(sequence)
        return "log/" + String(repeating: "0", count: max(0, 10 - digits.count)) + digits + ".log"
    }

    /// The sequence number in a file name such as `0000000001.log`; nil for any other name.
    static func sequence(ofFileNamed name: String) -> UInt64? {
        guard name.hasSuffix(".log"), let sequence = UInt64(name.dropLast(4)) else { return nil }
        return path(of: sequence) == "log/" + name ? sequence : nil
    }

    var path: String { Self.path(of: sequence) }

    func encoded() -> [UInt8] {
        var bytes = Self.format.start
        bytes.append(littleEndian: UInt32(Self.byteCount))
        bytes.append(cluster, incarnation)
        bytes.append(littleEndian: sequence)
        bytes.append(littleEndian: UInt64(capacity))
        bytes.appendZeros(4)
        bytes.append(littleEndian: bytes[...].checksum)
        return bytes
    }

    /// Reads the header from the first bytes of the file at `path`. Throws `.damaged` or `.unsupported`.
    static func decode(_ bytes: [UInt8], path: String) throws(StorageError) -> SegmentHeader {
        try format.check(Array(bytes.prefix(byteCount)), at: path)
        return SegmentHeader(
            cluster: bytes.clusterID(at: 16),
            incarnation: Incarnation(bytes.littleEndian(at: 32)),
            sequence: bytes.littleEndian(at: 40),
            capacity: Int(clamping: bytes.littleEndian(at: 48, as: UInt64.self))
        )
    }
}
