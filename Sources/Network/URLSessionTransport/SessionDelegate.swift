import Foundation
import Synchronization
import TandemHTTPTransport

#if canImport(FoundationNetworking)
    import FoundationNetworking
#endif

/// Routes a session's callbacks to its exchanges. FoundationNetworking does not call per-task delegates for them.
final class SessionDelegate: NSObject, URLSessionDataDelegate {
    /// The requests and streams in progress by task id; nil once the transport is closed.
    let exchanges = Mutex<[Int: SessionExchange]?>([:])

    private subscript(task: URLSessionTask) -> SessionExchange? { exchanges.withLock { $0?[task.taskIdentifier] } }

    func urlSession(_ session: URLSession, dataTask: URLSessionDataTask, didReceive data: Data) {
        self[dataTask]?.didReceive(data, of: dataTask)
    }

    func urlSession(
        _ session: URLSession,
        task: URLSessionTask,
        didSendBodyData bytesSent: Int64,
        totalBytesSent: Int64,
        totalBytesExpectedToSend: Int64
    ) {
        self[task]?.didSend(bytes: bytesSent)
    }

    func urlSession(_ session: URLSession, task: URLSessionTask, didCompleteWithError error: (any Error)?) {
        if let exchange = self[task] { exchange.end(error.map(exchange.request.translate)) }
    }

    /// Handles a resend after a lost connection. FoundationNetworking would omit the body, which stalls the request.
    func urlSession(
        _ session: URLSession,
        task: URLSessionTask,
        needNewBodyStream completionHandler: @escaping @Sendable (InputStream?) -> Void
    ) {
        // Abort asynchronously, because cancelling the task on the session's own queue would deadlock.
        Task { self[task]?.abort(.connectionLost, "the connection closed before a response") }
        completionHandler(nil)
    }

    /// Declines redirects. `TandemClient` follows them itself, because it decides where a token may go.
    func urlSession(
        _ session: URLSession,
        task: URLSessionTask,
        willPerformHTTPRedirection response: HTTPURLResponse,
        newRequest request: URLRequest,
        completionHandler: @escaping @Sendable (URLRequest?) -> Void
    ) {
        completionHandler(nil)
    }

    func urlSession(
        _ session: URLSession,
        task: URLSessionTask,
        didReceive challenge: URLAuthenticationChallenge,
        completionHandler: @escaping @Sendable (URLSession.AuthChallengeDisposition, URLCredential?) -> Void
    ) {
        guard let exchange = self[task] else { return completionHandler(.cancelAuthenticationChallenge, nil) }
        #if canImport(Darwin)
            guard let server = challenge.protectionSpace.serverTrust, !exchange.trust.authorities.isEmpty else {
                return completionHandler(.performDefaultHandling, nil)
            }
            if exchange.trust.accepts(server) { return completionHandler(.useCredential, URLCredential(trust: server)) }
            exchange.end(exchange.request.notSent(.untrusted))
        #else
            // Finish with the 401 response, which is complete by now. FoundationNetworking would turn it into an error.
            exchange.end(nil)
        #endif
        completionHandler(.cancelAuthenticationChallenge, nil)
    }

    #if canImport(Darwin)
        func urlSession(_ session: URLSession, task: URLSessionTask, didFinishCollecting metrics: URLSessionTaskMetrics)
        {
            let wasResent = metrics.transactionMetrics.dropLast().contains { $0.countOfRequestHeaderBytesSent > 0 }
            if wasResent { self[task]?.didResend() }
        }
    #endif
}
