import TandemCoding
import TandemRaft

/// The derived file `checkpoint`. It is valid only if the log contains its entry and starts at the recorded position.
///
///      0  magic "TandemC1"                                     8
///      8  version                                              4
///     12  zero                                                 4
///     16  cluster id                                          16
///     32  incarnation                                          8
///     40  the entry before the log's first one: index 8, term 8
///     56  the last entry applied: index 8, term 8
///     72  its chain value                                      8
///     80  the state
///      …  CRC-32C of preceding bytes                           4
struct CheckpointFile: Hashable, Sendable {
    static let path = "checkpoint"
    static let fixedBytes = 80
    private static let format = FileFormat(magic: "TandemC1", fixedBytes: fixedBytes)

    var cluster: ClusterID
    var incarnation: Incarnation
    var base: EntryID
    var checkpoint: Checkpoint

    func encoded() -> [UInt8] {
        var bytes = Self.format.start
        bytes.appendZeros(4)
        bytes.append(cluster, incarnation)
        bytes.append(base)
        bytes.append(checkpoint.entry)
        bytes.append(littleEndian: UInt64(checkpoint.chain.rawValue))
        bytes += checkpoint.state
        bytes.append(littleEndian: bytes[...].checksum)
        return bytes
    }
}

extension CheckpointFile {
    /// Returns nil if the bytes are not a valid checkpoint.
    init?(_ bytes: [UInt8]) {
        guard Self.format.matches(bytes) else { return nil }
        cluster = bytes.clusterID(at: 16)
        incarnation = Incarnation(bytes.word(at: 32))
        base = bytes.entryID(at: 40)
        checkpoint = Checkpoint(
            entry: bytes.entryID(at: 56),
            chain: bytes.chain(at: 72),
            state: Array(bytes[Self.fixedBytes..<bytes.count - 4])
        )
    }

    /// Returns nil if the file is missing, invalid or from another data directory.
    static func read(_ path: String, of identity: DirectoryIdentity, on disk: any Disk) throws(StorageError) -> Self? {
        let bytes = try disk.derivedContents(of: path)
        guard let file = bytes.flatMap({ CheckpointFile($0) }), file.cluster == identity.cluster,
            file.incarnation == identity.incarnation
        else { return nil }
        return file
    }
}
