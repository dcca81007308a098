import HTTPTypes
import Logging
import Synchronization
import TandemHTTPServer

/// Warns about `GET /messages` with a body. Some senders default to GET, and take its 200 for a stored message.
final class IgnoredBodyWarning: Sendable {
    private static let interval = Duration.seconds(60)

    private let logger: Logger
    private let loggedAt = Mutex<ContinuousClock.Instant?>(nil)

    init(logger: Logger) { self.logger = logger }

    func check(_ request: Request, now: @autoclosure () -> ContinuousClock.Instant = .now) {
        // The server may have discarded the body. A chunked one then goes unnoticed, because it can also be empty.
        let declaredBytes = request.header(.contentLength).flatMap { Int($0) } ?? 0
        guard declaredBytes > 0 || !request.body.isEmpty, takeTurn(at: now()) else { return }
        logger.warning(
            "ignored the body of GET /messages; to send a message, use POST",
            metadata: request.remoteAddress.map { ["address": "\($0)"] }
        )
    }

    private func takeTurn(at now: ContinuousClock.Instant) -> Bool {
        loggedAt.withLock { loggedAt in
            if let loggedAt, now < loggedAt + Self.interval { return false }
            loggedAt = now
            return true
        }
    }
}
