package import MessageQueries
package import Threads

/// Where the message handlers store and read messages: a replica, or an external engine.
package protocol MessageLog: MessageSource {
    /// Stores messages and responds to the client, now or later.
    func append(_ write: MessageWrite) throws(Problem)

    /// Determines how far a read may see. Instead of calling `completion`, the log may respond by itself.
    func beginRead(_ read: LogRead, completion: @escaping @Sendable (Result<LogView, ReadFailure>) -> Void)
}

/// What a client wants to read.
package struct LogRead: Sendable {
    package enum Target: Sendable {
        case list(MessageSelection)
        /// - Parameter after: nil for a stream that begins at the end, or at a time.
        case stream(MessageFilter, after: UInt64?)
        /// - Parameter acceptsStale: whether a copy of the message suffices if the log can't confirm that it is
        ///   current.
        case message(UInt64, Consistency, acceptsStale: Bool)
    }

    package let target: Target
    let exchange: any Responder
    package let begun: MonotonicInstant
}

/// The part of a log that a read may see.
package struct LogView: Sendable {
    package var through: UInt64
    package var consistency: ConsistencyReport
    /// Messages up to this id are no longer kept.
    package var forgottenThrough: UInt64
    package var firstID: UInt64?
    /// Increases when ids after `fork` are reassigned.
    var epoch: UInt64 = 0
    var fork: UInt64 = 0

    package init(through: UInt64, consistency: ConsistencyReport, forgottenThrough: UInt64, firstID: UInt64?) {
        (self.through, self.consistency) = (through, consistency)
        (self.forgottenThrough, self.firstID) = (forgottenThrough, firstID)
    }

    /// Whether the id is known to be beyond the end of the log: its message was lost, or belongs to another log.
    func isUnassigned(_ id: UInt64) -> Bool { id > through && !consistency.isStale }

    /// Where a client resumes whose last message was lost.
    var lastCertain: UInt64 { max(forgottenThrough, epoch > 0 ? fork : 0) }
}
