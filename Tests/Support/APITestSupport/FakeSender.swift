import Synchronization
package import TandemHTTPTransport
import TandemNodeAPI

/// Records the requests that would be forwarded to the primary, and returns the results that a test sets.
package final class FakeSender: RequestSending {
    package init() {}

    private struct State {
        var results: [Result<HTTPClientResponse, HTTPClientError>] = []
        var sent: [HTTPClientRequest] = []
        /// How many of the next requests hang until they are cancelled.
        var silent = 0
        var cancelled = 0
    }

    private let state = Mutex(State())

    /// Queues the results of the next requests. A request without a queued result traps.
    package func answer(_ results: Result<HTTPClientResponse, HTTPClientError>...) {
        state.withLock { $0.results += results }
    }

    /// Makes the next request hang until it is cancelled.
    package func hang() { state.withLock { $0.silent += 1 } }

    package var cancelled: Int { state.withLock { $0.cancelled } }

    package var sent: [HTTPClientRequest] { state.withLock { $0.sent } }

    package func start(
        _ request: HTTPClientRequest,
        completion: @escaping @Sendable (Result<HTTPClientResponse, HTTPClientError>) -> Void
    ) -> @Sendable () -> Void {
        let result = state.withLock { state -> Result<HTTPClientResponse, HTTPClientError>? in
            state.sent.append(request)
            guard state.silent == 0 else {
                state.silent -= 1
                return nil
            }
            return state.results.removeFirst()
        }
        if let result { completion(result) }
        return { [self] in
            state.withLock { $0.cancelled += 1 }
            if result == nil { completion(.failed(.cancelled, mayHaveBeenReceived: true)) }
        }
    }
}

extension Result<HTTPClientResponse, HTTPClientError> {
    package static func failed(_ code: HTTPClientError.Code, mayHaveBeenReceived: Bool) -> Self {
        .failure(HTTPClientError(code, "a test's \(code)", mayHaveBeenReceived: mayHaveBeenReceived))
    }
}
