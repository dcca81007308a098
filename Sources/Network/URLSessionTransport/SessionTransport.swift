import HTTPTypes
import Synchronization
package import TandemHTTPTransport

#if canImport(FoundationNetworking)
    import Foundation
    package import FoundationNetworking
#else
    package import Foundation
#endif

/// Sends requests with `URLSession`. It follows no redirects, and `stallTimeout` also limits the time to connect.
package final class SessionTransport: ClientTransport {
    private let session: URLSession
    private let tls: HTTPClientTLS?
    private let delegate = SessionDelegate()

    private static let exchangesMax = 4096
    /// A timeout too long to fire. Each exchange enforces its own deadlines, because FoundationNetworking truncates
    /// timeouts to whole seconds.
    private static let unusedTimeout: TimeInterval = 7 * 86400

    package init(_ settings: URLSessionConfiguration? = nil, tls: HTTPClientTLS?) {
        let settings = settings?.copy() as? URLSessionConfiguration ?? .ephemeral
        settings.urlCache = nil
        settings.httpCookieStorage = nil
        settings.urlCredentialStorage = nil
        // A high limit, so that streams and long polls don't make other requests wait for a connection.
        settings.httpMaximumConnectionsPerHost = 256
        session = URLSession(configuration: settings, delegate: delegate, delegateQueue: nil)
        self.tls = tls
    }

    deinit { close() }

    package func close() {
        guard let open = delegate.exchanges.withLock({ $0.take() }) else { return }
        for exchange in open.values { exchange.abort(.closed, "the client is closed") }
        session.finishTasksAndInvalidate()
    }

    package func send(_ request: HTTPClientRequest, cancellation: CancellationToken) async throws(HTTPClientError)
        -> HTTPClientResponse
    {
        guard !Task.isCancelled else { throw request.notSent(.cancelled, "the task was cancelled") }
        let converted = try Self.convert(request)
        let exchange = SessionExchange(request, trust: try ServerTrust(tls, for: request)) { [delegate] task in
            delegate.exchanges.withLock { $0?[task.taskIdentifier] = nil }
        }
        // Create the task under the lock. If `close` invalidated the session meanwhile, that would be a fatal error.
        try delegate.exchanges.withLock { open throws(HTTPClientError) in
            guard let count = open?.count else { throw request.notSent(.closed, "the client is closed") }
            guard count < Self.exchangesMax else {
                throw request.notSent(.overloaded, "too many requests in flight; retry later")
            }
            let task = session.dataTask(with: converted)
            open?[task.taskIdentifier] = exchange
            exchange.start(task)
        }
        cancellation.onCancel { exchange.cancel() }
        return try await exchange.response()
    }

    private static func convert(_ request: HTTPClientRequest) throws(HTTPClientError) -> URLRequest {
        guard let url = URL(string: request.url), ["http", "https"].contains(url.scheme?.lowercased()),
            url.host?.isEmpty == false, url.user == nil, 1...65535 ~= url.port ?? 80
        else { throw request.notSent(.invalidURL, "invalid http or https URL") }
        var converted = URLRequest(url: url)
        converted.timeoutInterval = unusedTimeout
        converted.httpMethod = request.method.rawValue
        if !request.body.isEmpty { converted.httpBody = Data(request.body) }
        for field in request.headers { converted.addValue(field.value, forHTTPHeaderField: field.name.rawName) }
        return converted
    }
}
