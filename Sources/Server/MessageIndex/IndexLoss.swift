import GRDB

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
        let failure = error as? DatabaseError
        let isMismatch = failure?.extendedResultCode == .SQLITE_IOERR_DATA
        let cause = loss?.reason ?? (isMismatch ? "a page is incomplete or has a wrong checksum" : "\(error)")
        self.init(reason: "\(path): \(cause)", isCorruption: loss?.isCorruption ?? failure?.isCorruption ?? false)
    }
}

extension DatabaseError {
    /// Whether the file is corrupt or unreadable.
    fileprivate var isCorruption: Bool {
        // SQLITE_ERROR counts too: the SQL is constant, so it can only mean a missing table, as in an emptied file.
        let codes: [ResultCode] = [.SQLITE_CORRUPT, .SQLITE_NOTADB, .SQLITE_ERROR]
        let readFailures: [ResultCode] = [.SQLITE_IOERR_DATA, .SQLITE_IOERR_READ, .SQLITE_IOERR_CORRUPTFS]
        return codes.contains(resultCode) || readFailures.contains(extendedResultCode)
    }
}
