import Foundation
import HTTPTypes
import Synchronization
import TandemHTTPTransport

#if canImport(FoundationNetworking)
    import FoundationNetworking
#endif

/// One request and its response or stream.
///
/// It never resumes or cancels a task under its lock. Both need that task's own lock, which the runtime holds while the
/// task's cancellation handler calls `cancel`.
final class SessionExchange: StreamSource {
    private struct State {
        /// Nil after the exchange has ended.
        var task: URLSessionTask?
        var watchdog: Task<Void, Never>?
        var lastProgress = ContinuousClock.now
        /// The response so far. For a stream, only the bytes that did not fit in its buffer.
        var body: [UInt8] = []
        /// The idle timeout, once the response is a stream.
        var silenceMax: Duration?
        var sentBytes: Int64 = 0
        var wasResent = false

        var isStream: Bool { silenceMax != nil }
    }

    let request: HTTPClientRequest
    let trust: ServerTrust
    private let onEnd: @Sendable (URLSessionTask) -> Void
    private let started = ContinuousClock.now
    private let state = Mutex(State())
    private let buffer = StreamBuffer()
    /// The result of the request. Only the stream's first element is used.
    private let outcome = AsyncStream<Result<HTTPClientResponse, HTTPClientError>>.makeStream()

    init(_ request: HTTPClientRequest, trust: ServerTrust, onEnd: @escaping @Sendable (URLSessionTask) -> Void) {
        self.request = request
        self.trust = trust
        self.onEnd = onEnd
    }

    func start(_ task: URLSessionTask) {
        state.withLock { state in
            state.task = task
            task.resume()
            state.watchdog = Task { await self.enforceDeadline() }
        }
    }

    func response() async throws(HTTPClientError) -> HTTPClientResponse {
        for await result in outcome.stream {
            var response = try result.get()
            if state.withLock({ $0.isStream }) { response.stream = HTTPClientStream(buffer, of: self) }
            return response
        }
        cancel()
        throw request.interrupted(.cancelled, "the task was cancelled")
    }

    func cancel() { abort(.cancelled, "the task was cancelled") }

    /// Nothing to do: a full buffer ends the stream instead of pausing it.
    func resume() {}

    func abort(_ code: HTTPClientError.Code, _ reason: String) { end(request.interrupted(code, reason))?.cancel() }

    private var deadline: ContinuousClock.Instant {
        state.withLock { state in
            if let silenceMax = state.silenceMax { return state.lastProgress + silenceMax }
            return min(started + request.timeout, state.lastProgress + (request.stallTimeout ?? request.timeout))
        }
    }

    private func enforceDeadline() async {
        while deadline > .now {
            guard (try? await Task.sleep(until: deadline)) != nil else { return }
        }
        abort(.timedOut, "timed out waiting for a response")
    }

    /// Returns the task, unless the exchange had already ended.
    @discardableResult
    func end(_ error: HTTPClientError?) -> URLSessionTask? {
        let last = state.withLock { state in
            defer {
                state.task = nil
                state.watchdog = nil
                state.body = []
            }
            return state
        }
        guard let task = last.task else { return nil }
        last.watchdog?.cancel()
        buffer.end(after: last.isStream ? last.body : [])
        onEnd(task)
        if error == nil, var response = Self.head(of: task) {
            response.body = last.body
            response.wasResent = last.wasResent || last.sentBytes > request.body.count
            outcome.continuation.yield(.success(response))
        } else {
            var error = error ?? request.interrupted(.connectionLost, "the response is not HTTP")
            // If anything was sent, assume that the server received it. URLSession reconnects silently, so even
            // "connection refused" may come after an attempt that arrived.
            if last.sentBytes > 0 || last.wasResent || task.response != nil { error.mayHaveBeenReceived = true }
            outcome.continuation.yield(.failure(error))
        }
        return task
    }

    private static func head(of task: URLSessionTask) -> HTTPClientResponse? {
        guard let response = task.response as? HTTPURLResponse, 0...999 ~= response.statusCode else { return nil }
        var headers = HTTPFields()
        for case (let name as String, let value as String) in response.allHeaderFields {
            if let name = HTTPField.Name(name) { headers[name] = value }
        }
        return HTTPClientResponse(status: .init(code: response.statusCode), headers: headers)
    }

    /// The session calls this serially, so chunks stay in order although the lock is not held throughout.
    func didReceive(_ data: Data, of dataTask: URLSessionTask) {
        beginStreamIfNeeded(of: dataTask)
        let isNextInStream = state.withLock { state in
            state.lastProgress = .now
            return state.task != nil && state.isStream && state.body.isEmpty
        }
        if isNextInStream, buffer.take(data) { return }
        let (size, isStream) = state.withLock { state in
            if state.task != nil { state.body += data }
            return (state.body.count, state.isStream)
        }
        // End a slow reader's stream, so that it reconnects, because suspending a task restarts its request on
        // Linux. End only after a complete event, so that events larger than the buffer still get through.
        if isStream, data.range(of: Data("\n\n".utf8)) != nil { return cancel() }
        if size > request.responseBytesMax {
            abort(.responseTooLarge, "the response exceeds the limit of \(request.responseBytesMax) bytes")
        }
    }

    /// Completes the request if its response is a stream, and has not begun yet.
    private func beginStreamIfNeeded(of dataTask: URLSessionTask) {
        guard let streaming = request.streaming, !state.withLock({ $0.isStream }), let head = Self.head(of: dataTask),
            head.status.kind == .successful, head.headers[.contentType]?.hasPrefix(streaming.mediaType) == true
        else { return }
        let formerWatchdog = state.withLock { state -> Task<Void, Never>? in
            guard state.task != nil else { return nil }
            state.lastProgress = .now
            state.silenceMax = streaming.silenceMax(for: head.headers)
            // The deadline may have moved earlier.
            return exchange(&state.watchdog, with: Task { await self.enforceDeadline() })
        }
        guard let formerWatchdog else { return }
        formerWatchdog.cancel()
        outcome.continuation.yield(.success(head))
    }

    func didSend(bytes: Int64) {
        state.withLock { state in
            state.sentBytes += bytes
            state.lastProgress = .now
        }
    }

    func didResend() { state.withLock { $0.wasResent = true } }
}
