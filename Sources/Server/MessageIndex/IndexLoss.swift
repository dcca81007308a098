import CTandemIndexVFS

/// Why index files were discarded. Their entries are indexed again from the log.
package struct IndexLoss: Error, Equatable, Sendable {
    package let reason: String
    /// False for the expected causes: an upgrade, a power failure, a crash, or a replaced log.
    package let isCorruption: Bool

    static func expected(_ reason: String) -> IndexLoss { IndexLoss(reason: reason, isCorruption: false) }

    static func corruption(_ reason: String) -> IndexLoss { IndexLoss(reason: reason, isCorruption: true) }
}

extension IndexLoss {
    /// Classifies an error from the file at `path`.
    init(_ error: any Error, in path: String) {
        let loss = error as? IndexLoss
        let failure = error as? SQLiteError
        let isMismatch = failure?.code == SQLiteError.checksumMismatch
        let cause = loss?.reason ?? (isMismatch ? "a page is incomplete or has a wrong checksum" : "\(error)")
        self.init(reason: "\(path): \(cause)", isCorruption: loss?.isCorruption ?? failure?.isCorruption ?? false)
    }
}

extension SQLiteError {
    // Swift can't import the macros SQLITE_IOERR_DATA, SQLITE_IOERR_READ and SQLITE_IOERR_CORRUPTFS.
    fileprivate static let checksumMismatch = SQLITE_IOERR | 32 << 8
    private static let readFailures = [checksumMismatch, SQLITE_IOERR | 1 << 8, SQLITE_IOERR | 33 << 8]

    /// Whether the file is corrupt or unreadable.
    fileprivate var isCorruption: Bool {
        // SQLITE_ERROR counts too: the SQL is constant, so it can only mean a missing table, as in an emptied file.
        [SQLITE_CORRUPT, SQLITE_NOTADB, SQLITE_ERROR].contains(code & 0xFF) || Self.readFailures.contains(code)
    }
}
