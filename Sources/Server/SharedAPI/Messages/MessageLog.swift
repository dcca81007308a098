package import TandemBroker
package import TandemMessageQueries
package import TandemThreads

/// Where the message handlers store and read messages: a replica, or an external engine.
package protocol MessageLog: Sendable {
    var source: any MessageSource { get }
    /// Stores messages and responds to the client, now or later.
    func append(_ write: MessageWrite) throws(Problem)

    /// Determines the last index visible to a read. The log may respond itself instead of calling `completion`.
    func beginRead(_ read: LogRead, completion: @escaping @Sendable (Result<LogView, ReadFailure>) -> Void)
}

/// What a client wants to read.
package struct LogRead: Sendable {
    package enum Target: Sendable {
        case list(MessageSelection)
        /// - Parameter after: nil for a stream that begins at the end, or at a time.
        case stream(MessageFilter, after: UInt64?)
        /// - Parameter acceptsStale: whether a gateway may use the end of the log that it last saw.
        case message(UInt64, Consistency, acceptsStale: Bool)
    }

    package let target: Target
    package let exchange: any Responder
    package let begun: MonotonicInstant
    /// Set if the target is a stream.
    package var stream: MessageRead?
}

/// The part of a log that a read may see.
package struct LogView: Sendable {
    package var through: UInt64
    var consistency: ConsistencyReport
    /// Retention has deleted the messages up to this id.
    var forgottenThrough: UInt64
    var firstID: UInt64?
    /// Compaction may have removed messages up to this id.
    package var compactedThrough: UInt64 = 0
    /// Increases when ids after `fork` are reassigned.
    package var epoch: UInt64 = 0
    package var fork: UInt64 = 0
    /// The id that `after=latest` stands for, if the read has already waited on another node.
    package var latestAtArrival: UInt64?

    package init(through: UInt64, consistency: ConsistencyReport, forgottenThrough: UInt64, firstID: UInt64?) {
        self.through = through
        self.consistency = consistency
        (self.forgottenThrough, self.firstID) = (forgottenThrough, firstID)
    }

    /// Whether the id is known to be beyond the end of the log: its message was lost, or belongs to another log.
    func isUnassigned(_ id: UInt64) -> Bool { id > through && !consistency.isStale }

    /// The id after which a client resumes if its last message was lost.
    var lastCertain: UInt64 { max(forgottenThrough, epoch > 0 ? fork : 0) }
}
