/// A storage failure.
package struct StorageError: Error, Hashable, Sendable {
    package enum Code: Hashable, Sendable {
        /// The disk is full or the quota is exceeded. Nothing changed, and the call may be retried.
        case diskFull
        /// Data on disk is corrupt.
        case damaged(Corruption)
        /// The system is out of memory or file descriptors. Nothing changed, and the call may be retried.
        case unavailable
        /// Another process uses the data directory.
        case locked
        /// A disk operation failed. The process must not write again.
        case ioError
        /// The files belong to another node or cluster.
        case foreign
        /// The files were written by a later version.
        case unsupported
        /// The log does not have these entries.
        case outOfRange
        /// The file does not exist.
        case notFound
        /// The copies supplied for a repair do not match the lost entries. Nothing changed.
        case mismatch
    }

    package var code: Code
    /// What happened and what to do about it, for operators.
    package var message: String
    /// The system's error number, if a system call failed.
    package var cause: Int32?
    /// Whether a `.diskFull` error means that the file system has free space, but can't create another file.
    var lacksInodes = false
    /// What could be read, if a read error at the end of the log or in the vote kept a directory from opening.
    package var directory: DirectoryReport?

    package init(_ code: Code, _ message: String, cause: Int32? = nil) {
        self.code = code
        self.message = message
        self.cause = cause
    }

    /// Whether the error is fatal: the state of the disk is unknown, so the process must not write again.
    package var isFinal: Bool {
        switch code {
        case .diskFull, .unavailable, .damaged, .mismatch, .outOfRange: false
        case .locked, .ioError, .foreign, .unsupported, .notFound: true
        }
    }

    /// Whether a resource is temporarily exhausted, so that the call may be retried.
    package var isShortage: Bool { code == .diskFull || code == .unavailable }

    package var isCorruption: Bool {
        if case .damaged = code { true } else { false }
    }

    /// Whether the disk failed to provide data. For a read, this affects only the requested bytes.
    package var isLostData: Bool { code == .ioError && Self.lostDataCauses.contains { $0 == cause } }

    /// EIO, ENODATA and EILSEQ. A direct read reports a medium error and a failed integrity check as the last two.
    private static let lostDataCauses: [Int32] = [5, 61, 84]

    /// The directory is a stale copy or a clone.
    static let outdated = StorageError(
        .foreign,
        "This data directory can't be used: other members reported that it is a stale copy, or that its node is "
            + "running elsewhere. Restore the newest directory. If that is lost, run tandem doctor."
    )

    /// The remedy for a file that a node can't start without. Only a comparison with the other members shows whether
    /// the directory has messages that they lack.
    static let remedyForLostFile =
        "keep this directory, which may have the only copy of some messages, and run tandem doctor. If this is the "
        + "only node, use tandem restore."

    /// For the failed read of a file that a node can't start without, adds the remedy in case a restart does not help.
    var withRemedyForLostFile: StorageError {
        guard isLostData else { return self }
        var error = self
        error.message += " If the error persists, " + Self.remedyForLostFile
        return error
    }

    static func newer(_ file: String) -> StorageError {
        StorageError(
            .unsupported,
            "\(file) was written by a newer version of tandem. Upgrade to that version or later."
        )
    }

    /// Corruption that prevents the node from starting.
    static func damaged(_ file: String, at offset: Int, _ what: String) -> StorageError {
        StorageError(
            .damaged(Corruption(file: file, offset: offset)),
            "\(file) is corrupt at byte \(offset): \(what). The file was not modified. To recover, "
                + remedyForLostFile
        )
    }

    /// Corruption of log entries, which copies from peers can repair.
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

/// Evaluates `operation`, and returns nil if it fails with an error that the caller can tolerate.
@discardableResult
func ignoring<Value>(
    _ isTolerable: (StorageError) -> Bool,
    _ operation: @autoclosure () throws(StorageError) -> Value
) throws(StorageError) -> Value? {
    do {
        return try operation()
    } catch {
        guard isTolerable(error) else { throw error }
        return nil
    }
}
