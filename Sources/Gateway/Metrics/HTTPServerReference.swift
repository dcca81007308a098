import HTTPServer
import Synchronization

/// A late-bound reference to the HTTP server, which is created after its handlers.
final class HTTPServerReference: Sendable {
    private let source = Mutex<(@Sendable () -> HTTPServerMetrics?)?>(nil)

    var metrics: HTTPServerMetrics? { source.withLock { $0 }?() }

    func watch(_ server: HTTPServer) {
        source.withLock { $0 = { [weak server] in server?.metrics } }
    }
}
