import TandemCoding
import TandemFormat
import TandemRaft
import TandemStorage

/// The backup file format: the magic `TandemK1`, then frames. Numbers are little-endian.
///
/// ```
/// kind (1) │ length (4) │ CRC-32C of all payloads so far (4) │ CRC-32C of these 9 bytes (4) │ payload
/// ```
/// The running checksum also exposes missing and reordered frames.
package struct BackupFrame {
    enum Kind: UInt8 {
        /// A `BackupHeader`. Always the first frame.
        case header = 1
        /// A part of the snapshot's state, if the log was trimmed.
        case state
        /// Whole batches in `EntryCoding`.
        case entries
        /// The last frame of a complete backup.
        case end
        /// The last frame of a failed backup: the reason as text.
        case failure
    }

    package static let magic = Array("TandemK1".utf8)
    static let headBytes = 13
    /// A frame holds at least one whole batch, which can have 96 MiB, or 384 MiB in the oldest data.
    static let payloadBytesMax = 512 << 20

    let kind: Kind
    let payload: [UInt8]

    func encoded(updating checksum: inout CRC32C) -> [UInt8] {
        checksum.update(payload)
        var bytes = [kind.rawValue]
        bytes.append(littleEndian: UInt32(payload.count))
        bytes.append(littleEndian: checksum.value)
        bytes.append(littleEndian: bytes[...].checksum)
        return bytes + payload
    }

}

/// Describes a backup. Each field is coded in 8 bytes.
package struct BackupHeader: Sendable {
    /// The cluster's format, not the node's newest one, so that a backup taken during an upgrade survives a rollback.
    var format: Format
    var cluster: ClusterID
    var epoch: UInt64
    /// The last entry in the snapshot; zero without one.
    var base: EntryID
    var baseChain: ChainValue
    package var lastIndex: UInt64
    /// In milliseconds since 1970.
    package var createdAt: UInt64
    /// For progress reports.
    package var estimatedBytes: UInt64

    var encoded: [UInt8] {
        let fields: [UInt64] = [
            UInt64(format.rawValue), cluster.high, cluster.low, epoch, base.term.rawValue, base.index.rawValue,
            UInt64(baseChain.rawValue), lastIndex, createdAt, estimatedBytes,
        ]
        return fields.reduce(into: []) { $0.append(littleEndian: $1) }
    }
}

extension BackupHeader {
    package var clusterID: String { cluster.description }

    init(_ bytes: [UInt8]) throws(BackupError) {
        func field(_ number: Int) -> UInt64 { bytes.littleEndian(at: 8 * number) }
        guard bytes.count == 80, let format = UInt8(exactly: field(0)).flatMap(Format.init) else { throw .newer }
        let indexFields = [5, 7]
        guard (3...9).allSatisfy({ field($0) < 1 << (indexFields.contains($0) ? 53 : 47) }) else {
            throw .corrupt("its header is invalid")
        }
        self.init(
            format: format,
            cluster: ClusterID(high: field(1), low: field(2)),
            epoch: field(3),
            base: EntryID(term: Term(field(4)), index: LogIndex(field(5))),
            baseChain: ChainValue(UInt32(truncatingIfNeeded: field(6))),
            lastIndex: field(7),
            createdAt: field(8),
            estimatedBytes: field(9)
        )
    }
}

/// Why a backup can't be used.
package enum BackupError: Error, Equatable, CustomStringConvertible {
    case notABackup
    case newer
    case aboveMaxFormat(UInt8)
    case truncated(bytes: Int)
    case corrupt(String)
    case aborted(String)

    package var description: String {
        switch self {
        case .notABackup:
            "This is not a file from tandem backup. If it is compressed or encrypted, unpack it first. To import JSON "
                + "messages, use tandem send --json."
        case .newer: "The backup is from a newer release. Upgrade tandem."
        case .aboveMaxFormat(let format):
            "The backup has data format \(format), which is above --max-format. Raise that, or use an earlier backup."
        case .truncated(let bytes): "The backup is truncated after \(bytes) bytes. Copy it again, or take a new one."
        case .corrupt(let reason): "The backup is corrupt: \(reason). Copy it again, or take a new one."
        case .aborted(let reason): "The node aborted the backup: \(reason). Take a new one."
        }
    }
}
