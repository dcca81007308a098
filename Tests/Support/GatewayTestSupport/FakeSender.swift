import Gateway
package import HTTPClient
import Synchronization

/// Takes what would go to the primary, and answers what a test sets.
package final class FakeSender: RequestSending {
    package init() {}

    private struct State {
        var results: [Result<HTTPClientResponse, HTTPClientError>] = []
        var sent: [HTTPClientRequest] = []
        /// How many of the next requests get no answer until they are given up.
        var silent = 0
        var cancelled = 0
    }

    private let state = Mutex(State())

    /// How the next requests end; one more than set is a mistake of the test.
    package func answer(_ results: Result<HTTPClientResponse, HTTPClientError>...) {
        state.withLock { $0.results += results }
    }

    /// Leaves the next request without an answer until it is given up.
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
