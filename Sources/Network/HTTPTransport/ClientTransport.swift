/// What `TandemClient` needs from an HTTP library: libcurl in `HTTPClient`, or `URLSession`.
package protocol ClientTransport: Sendable {
    /// Sends a request. Throws `.cancelled` if the task or `cancellation` is cancelled. A task that is already
    /// cancelled sends nothing.
    func send(_ request: HTTPClientRequest, cancellation: CancellationToken) async throws(HTTPClientError)
        -> HTTPClientResponse

    /// Closes all connections. In-flight and later requests fail with `.closed`.
    func close()
}
