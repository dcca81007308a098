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
        "This data directory is an older copy, or a copy of one that its node runs on elsewhere, as other members said "
            + "at an earlier start. It must not take part. Put the newest directory back; if that is lost, start with "
            + "an empty directory and --join URL --rejoin."
    )

    static func newer(_ file: String) -> StorageError {
        StorageError(
            .unsupported,
            "\(file) was written by a newer version of tandem. Start that version, or a later one."
        )
    }

    /// Damage with which no node can start.
    static func damaged(_ file: String, at offset: Int, _ what: String) -> StorageError {
        StorageError(
            .damaged(Corruption(file: file, offset: offset)),
            "\(file) is damaged at byte \(offset): \(what). The file was left as it is. Keep a copy, then let this "
                + "node rejoin with an empty data directory, or restore the directory from a backup."
        )
    }

    /// Damage to entries of the log, which copies can repair.
    static func damaged(_ corruption: Corruption) -> StorageError {
        let entries = corruption.entries.map { "entries \($0.text) of the log are" }
        return StorageError(
            .damaged(corruption),
            "\(corruption.file) is damaged at byte \(corruption.offset): \(entries ?? "something is") not "
                + "what was written there. Other nodes of the cluster have good copies."
        )
    }
}

extension StorageError: CustomStringConvertible {
    package var description: String {
        cause.map { "\(message) (errno \($0))" } ?? message
    }
}
