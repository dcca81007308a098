import TandemCoding
import TandemRaft

/// The format of the snapshot file `base`, which is stored twice (`MirroredFile`).
///
///      0  magic "TandemB1"                       8
///      8  version                                4
///     12  1 if log batches are invalidated       4
///     16  cluster id                            16
///     32  incarnation                            8
///     40  sequence number                        8
///     48  the last invalidated batch, if any     8   otherwise `applied`
///     56  last covered entry: index              8
///     64  its term                               8
///     72  its chain value                        4
///     76  zero                                   4
///     80  bytes of the membership                8
///     88  bytes of the state                     8
///     96  membership, state
///      …  CRC-32C of preceding bytes             4
struct SnapshotFile: MirroredFileContent {
    static let path = "base"
    private static let fixedBytes = 96
    private static let format = FileFormat(magic: "TandemB1", fixedBytes: fixedBytes)

    var cluster: ClusterID
    var incarnation: Incarnation
    var number: UInt64
    /// Set if the snapshot came from a peer. All batches up to this number are then invalid, even if the log has no
    /// reset record yet.
    var voidsThrough: UInt64?
    /// The last entry that this node had applied when it trimmed its log, or zero. The entries up to it may hold the
    /// only local copies of carried messages.
    var applied: LogIndex
    var base: StoredSnapshot

    func encoded() -> [UInt8] {
        var bytes = Self.format.start
        bytes.reserveCapacity(Self.fixedBytes + base.membership.count + base.state.count + 4)
        bytes.append(littleEndian: UInt32(voidsThrough == nil ? 0 : 1))
        bytes.append(cluster, incarnation)
        bytes.append(littleEndian: number)
        bytes.append(littleEndian: voidsThrough ?? applied.rawValue)
        bytes.append(base.entry)
        bytes.append(littleEndian: base.chain.rawValue)
        bytes.appendZeros(4)
        bytes.append(littleEndian: UInt64(base.membership.count))
        bytes.append(littleEndian: UInt64(base.state.count))
        bytes += base.membership
        bytes += base.state
        bytes.append(littleEndian: bytes[...].checksum)
        return bytes
    }

    static func decode(_ bytes: [UInt8]) throws(StorageError) -> SnapshotFile {
        try format.check(bytes, at: path)
        let (membershipCount, stateCount) = (bytes.word(at: 80), bytes.word(at: 88))
        let headroom = UInt64(bytes.count - fixedBytes - 4)
        guard membershipCount <= headroom, stateCount == headroom - membershipCount else {
            throw StorageError(
                .unsupported,
                "\(path) is intact, but no released version of tandem uses its format. To recover, "
                    + StorageError.remedyForLostFile
            )
        }
        let membershipEnd = fixedBytes + Int(membershipCount)
        let base = StoredSnapshot(
            entry: bytes.entryID(at: 56),
            chain: ChainValue(bytes.littleEndian(at: 72)),
            membership: Array(bytes[fixedBytes..<membershipEnd]),
            state: Array(bytes[membershipEnd..<bytes.count - 4])
        )
        let isInstalled = bytes.littleEndian(at: 12, as: UInt32.self) == 1
        return SnapshotFile(
            cluster: bytes.clusterID(at: 16),
            incarnation: Incarnation(bytes.word(at: 32)),
            number: bytes.word(at: 40),
            voidsThrough: isInstalled ? bytes.word(at: 48) : nil,
            applied: isInstalled ? .zero : LogIndex(bytes.word(at: 48)),
            base: base
        )
    }
}
