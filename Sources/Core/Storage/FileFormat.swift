import TandemCoding

/// The frame of a checksummed file: a magic (8 bytes), a version (4), the contents, and a CRC-32C of all preceding
/// bytes (4).
struct FileFormat: Sendable {
    let magic: String
    var version: UInt32 = 1
    /// The size of the smallest valid file, without its checksum.
    let fixedBytes: Int

    /// The magic and the version.
    var start: [UInt8] {
        var bytes = [UInt8](magic.utf8)
        bytes.append(littleEndian: version)
        return bytes
    }

    /// Whether the bytes have this magic and a valid checksum, in any version.
    func isIntact(_ bytes: [UInt8]) -> Bool {
        bytes.count >= fixedBytes + 4 && bytes.starts(with: magic.utf8)
            && bytes.littleEndian(at: bytes.count - 4) == bytes.dropLast(4).checksum
    }

    /// Whether the bytes are an intact file of this version.
    func matches(_ bytes: [UInt8]) -> Bool { isIntact(bytes) && bytes.littleEndian(at: 8) == version }

    /// Throws `.damaged`, or `.unsupported` for another version.
    func check(_ bytes: [UInt8], at path: String) throws(StorageError) {
        guard isIntact(bytes) else { throw .damaged(path, at: 0, "checksum mismatch") }
        guard bytes.littleEndian(at: 8) == version else { throw .newer(path) }
    }
}
