/// Why the storage of this node failed.
package struct StorageError: Error, Hashable, Sendable {
    package enum Code: Hashable, Sendable {
        /// There is no room on the disk, or the quota is used up. Nothing changed; the call may be repeated.
        case diskFull
        /// Bytes on the disk are not the ones written there.
        case damaged(Corruption)
        /// The system has no more memory or file descriptors. Nothing changed; the call may be repeated.
        case unavailable
        /// Another process uses the data directory.
        case locked
        /// The disk refused an operation. This process may write nothing after this.
        case ioError
        /// The files belong to another node or cluster.
        case foreign
        /// The files were written by a later version.
        case unsupported
        /// The log does not have these entries.
        case outOfRange
        /// The file does not exist.
        case notFound
        /// The copies given to repair the log are not the entries it lost. Nothing changed.
        case mismatch
    }

    package var code: Code
    /// What happened and what to do about it, for operators.
    package var message: String
    /// The system's error number, if a system call failed.
    package var cause: Int32?

    package init(_ code: Code, _ message: String, cause: Int32? = nil) {
        self.code = code
        self.message = message
        self.cause = cause
    }

    /// Whether the contents of the disk are no longer known, so that this process may write nothing more.
    package var isFinal: Bool {
        switch code {
        case .diskFull, .unavailable, .damaged, .mismatch, .outOfRange: false
        case .locked, .ioError, .foreign, .unsupported, .notFound: true
        }
    }

    /// Whether something ran out of which there may be enough again soon. The call may be repeated.
    package var isShortage: Bool { code == .diskFull || code == .unavailable }

    /// Whether bytes on the disk are not the ones written there.
    package var isCorruption: Bool {
        if case .damaged = code { true } else { false }
    }

    /// Whether the disk can't return some bytes (EIO). That says nothing about other bytes.
    var isLostData: Bool { code == .ioError && cause == 5 }

    /// This directory is not the latest one of its node.
    static let outdated = StorageError(
        .foreign,
        "This data directory can't be used: other members reported that it is a stale copy, or that its node is "
            + "running elsewhere. Restore the newest directory. If that is lost, start the node with an empty "
            + "directory and --join URL --rejoin."
    )

    static func newer(_ file: String) -> StorageError {
        StorageError(
            .unsupported,
            "\(file) was written by a newer version of tandem. Upgrade to that version or later."
        )
    }

    /// Damage with which no node can start.
    static func damaged(_ file: String, at offset: Int, _ what: String) -> StorageError {
        StorageError(
            .damaged(Corruption(file: file, offset: offset)),
            "\(file) is corrupt at byte \(offset): \(what). The file was not modified. Keep a copy, then rejoin this "
                + "node with an empty data directory, or restore the directory from a backup."
        )
    }

    /// Damage to entries of the log, which copies can repair.
    static func damaged(_ corruption: Corruption) -> StorageError {
        let entries = corruption.entries.map { "log entries \($0.text)" }
        return StorageError(
            .damaged(corruption),
            "\(corruption.file) is corrupt at byte \(corruption.offset): \(entries ?? "the data") failed "
                + "verification. Repair requires an intact copy from another node."
        )
    }
}

extension StorageError: CustomStringConvertible {
    package var description: String {
        cause.map { "\(message) (errno \($0))" } ?? message
    }
}
