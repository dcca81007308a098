import Synchronization
package import TandemHTTPServer

/// A late-bound reference to the HTTP server, which is created after its handlers.
package final class HTTPServerReference: Sendable {
    private let source = Mutex<(@Sendable () -> HTTPServer?)?>(nil)

    package init() {}

    private var server: HTTPServer? { source.withLock { $0 }?() }

    var metrics: HTTPServerMetrics? { server?.metrics }
    package var connectionProblem: String? { server?.connectionProblem }

    package func watch(_ server: HTTPServer) {
        source.withLock { $0 = { [weak server] in server } }
    }
}
