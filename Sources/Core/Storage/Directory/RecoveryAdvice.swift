package import TandemRaft

/// What an operator can do about a directory that has lost data.
package enum RecoveryAdvice {
    /// For a member of a larger cluster that may have lost its last entries or its vote. The node can't tell whether
    /// another one has those entries, and a rejoin would give up all that only this node has.
    ///
    /// - Parameters:
    ///   - firstLost: the first entry after the readable log.
    ///   - lastTerm: the term of the last readable entry. A longer log of an earlier term can lack committed entries.
    package static func forMember(missing firstLost: LogIndex, after lastTerm: Term) -> String {
        "If tandem status on another node shows a primary, replace this node: move this directory aside, and start "
            + "with an empty one and --join URL --rejoin. A witness also needs its --witness option, and must wait "
            + "for a primary. Without a primary, start all other nodes that you can, and compare their /status with "
            + "what this node can read: lastTerm \(lastTerm) and lastIndex \(firstLost.previous). The higher lastTerm "
            + "is ahead, and lastIndex breaks a tie. Ignore witnesses. If a node is level or ahead, run tandem promote "
            + "on the one that is furthest ahead, and then replace this node. Otherwise, only this node has the latest "
            + "messages: stop the others, run tandem salvage --accept-loss --alone, and start this node. Then replace "
            + "the others in the same way."
    }
}

extension StorageError {
    /// For the failed read of a file that a node can't start without, adds the remedy in case a restart does not help.
    var advisingReplacement: StorageError {
        guard isLostData else { return self }
        var error = self
        error.message +=
            " If the error persists, move this directory aside, and start the node with an empty one and --join URL "
            + "--rejoin. If it is the only node, use tandem restore."
        return error
    }
}
