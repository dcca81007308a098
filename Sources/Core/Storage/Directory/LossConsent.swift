import TandemRaft

/// Whether recovery may give up data that a read error hides. The error may be temporary, so only an operator can
/// decide that.
package enum LossConsent: Sendable {
    case refused
    /// Accepted only if the node knows no other member, which would rely on its votes and acknowledgements.
    case acceptedIfAlone
    case accepted

    /// Throws unless recovery may continue without the hidden data.
    ///
    /// - Parameters:
    ///   - readError: a sentence that says what can't be read.
    ///   - directory: what can be read.
    func require(despite readError: String, in directory: DirectoryReport) throws(StorageError) {
        let others = directory.members.filter { $0.incarnation != directory.identity?.incarnation }
        let isGiven = self == .accepted || (self == .acceptedIfAlone && others.isEmpty)
        guard !isGiven else { return }
        let names = others.map { "\($0.id) at \($0.url)" }.joined(separator: ", ")
        let remedy =
            others.isEmpty
            ? "replace the node with tandem restore, or give up the unreadable data with tandem salvage --accept-loss."
            : "keep this directory, which may have messages that the other members (\(names)) lack."
        var error = StorageError(
            .ioError,
            "\(readError) Nothing was changed. Check the disk, and start the node again. If the error persists, "
                + remedy
        )
        error.directory = directory
        throw error
    }
}
