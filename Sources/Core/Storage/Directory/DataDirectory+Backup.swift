import TandemCoding
import TandemRaft

/// The file `last-backup`, which only monitoring needs. It may be deleted.
///
///      0  magic "TandemT1"                                     8
///      8  version                                              4
///     12  cluster id                                          16
///     28  incarnation                                          8
///     36  the backup's time, in milliseconds since 1970        8
///     44  CRC-32C of preceding bytes                           4
extension DataDirectory {
    private static let backupTimePath = "last-backup"
    private static let backupTimeFormat = FileFormat(magic: "TandemT1", fixedBytes: 44)

    /// Nil if the file is missing, invalid or from another data directory.
    package func savedBackupTime() throws(StorageError) -> UInt64? {
        guard let bytes = try disk.derivedContents(of: Self.backupTimePath), Self.backupTimeFormat.matches(bytes)
        else { return nil }
        let isOwn = bytes.clusterID(at: 12) == identity.cluster && bytes.word(at: 28) == identity.incarnation.rawValue
        return isOwn ? bytes.word(at: 36) : nil
    }

    /// Schedules a write of the file without blocking.
    package func saveBackupTime(_ milliseconds: UInt64) {
        var bytes = Self.backupTimeFormat.start
        bytes.append(requiredCluster, identity.incarnation)
        bytes.append(littleEndian: milliseconds)
        bytes.append(littleEndian: bytes[...].checksum)
        log.derived.replace(Self.backupTimePath) { [bytes] in bytes }
    }
}
