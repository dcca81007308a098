/// A violated Raft invariant. A node that detects one stops immediately.
package struct RaftFault: Error, Hashable, Sendable {
    package enum Code: String, Sendable {
        /// A leader's log contradicts an entry this node knows to be committed.
        case committedEntryConflicts
        /// A leader says that entries are committed which this node acknowledged and has lost since.
        case acknowledgedEntriesMissing
        /// Two nodes lead in the same term.
        case twoLeaders
        /// The node was a witness, so its log lacks messages, and it is now a member that must have them.
        case payloadsMissing
        /// The log on disk holds a term above the one in the vote file: the vote file is an old copy.
        case hardStateOlderThanLog
    }

    package var code: Code
    /// A sentence with the state that was seen and what to do.
    package var explanation: String

    package init(code: Code, explanation: String) {
        self.code = code
        self.explanation = explanation
    }
}

extension RaftFault: CustomStringConvertible {
    package var description: String { "\(code.rawValue): \(explanation)" }
}
