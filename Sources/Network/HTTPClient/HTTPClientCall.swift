import TandemHTTPTransport

/// A request that was submitted to an `HTTPClient`.
package struct HTTPClientCall: StreamSource {
    let id: UInt64
    let inbox: JobInbox?

    /// Cancels the request, which completes with `.cancelled` unless it has already completed. Thread-safe.
    package func cancel() {
        inbox?.cancel(id)
    }

    /// Resumes a response that was paused for a slow reader.
    package func resume() { inbox?.resume(id) }
}
