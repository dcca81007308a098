import Synchronization
package import TandemHTTPServer

/// A late-bound reference to the HTTP server, which is created after its handlers.
package final class HTTPServerReference: Sendable {
    private let source = Mutex<(@Sendable () -> HTTPServerMetrics?)?>(nil)

    package init() {}

    var metrics: HTTPServerMetrics? { source.withLock { $0 }?() }

    package func watch(_ server: HTTPServer) {
        source.withLock { $0 = { [weak server] in server?.metrics } }
    }
}
