package import Logging
package import TandemMessageQueries

/// Serves `/messages` from any `MessageLog`.
package final class MessageHandler: Sendable {
    package let configuration: APIConfiguration
    package let limits: MessageLimits
    let log: any MessageLog
    let source: any MessageSource
    package let origins: OriginPolicy
    let authorizer: Authorizer?
    private let logger: Logger

    package init(
        configuration: APIConfiguration,
        log: any MessageLog,
        origins: OriginPolicy,
        authorizer: Authorizer?,
        logger: Logger
    ) {
        self.configuration = configuration
        limits = configuration.messageLimits
        self.log = log
        source = log.source
        self.origins = origins
        self.authorizer = authorizer
        self.logger = logger
    }

    /// Responds with 504 if no other response is sent in time.
    ///
    /// - Parameter wait: how long the client itself wants to wait, in addition to the usual time.
    package func park(_ exchange: any Responder, longer wait: Duration = .zero) {
        let request = exchange.request
        exchange.park(until: configuration.requestTimeout + wait) { Problem.timedOut.response(to: request) }
    }

    /// A completion for a read that passes its value to `proceed`, or responds to its failure.
    func unlessFailed<Value>(
        _ exchange: any Responder,
        _ proceed: @escaping @Sendable (Value) -> Void
    ) -> @Sendable (Result<Value, ReadFailure>) -> Void {
        { [self] result in
            do throws(ReadFailure) { proceed(try result.get()) } catch { refuse(exchange, error) }
        }
    }

    /// Responds to a failed read.
    package func refuse(_ exchange: any Responder, _ failure: ReadFailure, firstID: UInt64? = nil) {
        exchange.refuse(problem(for: failure, firstID: firstID))
    }

    /// The problem that reports a failed read. Logs a cause that the client does not get.
    func problem(for failure: ReadFailure, firstID: UInt64? = nil) -> Problem {
        switch failure {
        case .overloaded:
            let detail = "Too many reads are queued on this node, or compaction has interrupted this one. Retry later."
            return Problem(.overloaded, detail)
        case .repairing: return Problem(.repairing, "This node is repairing corrupt data. Retry, or use another node.")
        case .indexing:
            return Problem(.indexing, "This node is rebuilding its message index. Retry, or use another node.")
        case .catchingUp:
            return Problem(.notCaughtUp, "This node is still receiving older messages. Use another node.")
        case .beyondLimit:
            return .noLongerKept("The message is beyond a limit of its retention rule.", firstID: firstID)
        case .expired: return .noLongerKept("The message has expired or was deleted.", firstID: firstID)
        case .unavailable(let reason): return Problem(.engineUnavailable, reason)
        case .storage(let reason):
            logger.error("failed to read messages for a client", metadata: ["reason": "\(reason)"])
            return Problem(.storageFailure, "This node failed to read its disk. Use another node.")
        }
    }
}
