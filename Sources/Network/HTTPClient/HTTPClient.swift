import Synchronization
package import TandemHTTPTransport
import TandemThreads

/// Tandem's HTTP client, used for peer RPCs, forwarding, the command line and the Swift library.
///
/// Each client has one thread for all its requests. It uses HTTP/1.1 with keep-alive connections, and ignores proxy
/// settings in the environment.
///
/// ```swift
/// let client = HTTPClient(name: "example")
/// let response = try await client.send(HTTPClientRequest(url: "http://127.0.0.1:12345/status"))
/// client.close()
/// ```
package final class HTTPClient: ClientTransport {
    package typealias Completion = @Sendable (Result<HTTPClientResponse, HTTPClientError>) -> Void

    /// Nil if the process was out of descriptors or threads.
    private let inbox: JobInbox?
    private let thread: WorkerThread
    private let lastID = Atomic<UInt64>(0)

    /// - Parameters:
    ///   - name: Names the thread `http-<name>`, truncated to Linux's limit of 15 bytes.
    ///   - connectionsPerHostMax: The connection limit per scheme, host and port. Further requests are queued.
    ///   - keptConnectionsMax: The total number of connections kept open, in use or idle. Defaults to four times
    ///     `connectionsPerHostMax`.
    ///   - pendingMax: The limit on unfinished requests. Further ones fail immediately with `.overloaded`.
    ///   - tls: The settings for `https`.
    ///   - runsReceivers: Whether the thread may do the work that its completions queue; see `WakeBatch`.
    ///   - requiresThread: If false, a shortage of threads neither blocks nor traps; see `hasStarted`.
    package init(
        name: String,
        connectionsPerHostMax: Int = 64,
        keptConnectionsMax: Int? = nil,
        pendingMax: Int = 4096,
        tls: (any HTTPClientTLSSource)? = nil,
        runsReceivers: Bool = false,
        requiresThread: Bool = true
    ) {
        // Initialize libcurl here, not on the new thread. If the program exited while that thread was starting,
        // libcurl's dependencies would initialize and clean up concurrently, and crash.
        _ = CurlEngine.isInitialized
        thread = WorkerThread(name: "http-\(name)")
        guard let wake = CurlWake() else {
            self.inbox = nil
            return
        }
        let inbox = JobInbox(unsettledMax: pendingMax, wake: wake)
        let run: @Sendable () -> Void = {
            let keptMax = keptConnectionsMax ?? 4 * connectionsPerHostMax
            let engine = CurlEngine(wake: inbox.wake, idleConnectionsMax: keptMax)
            guard let engine else { return inbox.closeAndFailAll() }
            var loop = ClientLoop(
                inbox: inbox,
                engine: engine,
                connectionsPerHostMax: connectionsPerHostMax,
                tls: tls,
                wakes: WakeBatch(runsReceivers: runsReceivers)
            )
            loop.run()
        }
        if requiresThread {
            thread.start(run)
            self.inbox = inbox
        } else {
            self.inbox = thread.tryStart(run) ? inbox : nil
        }
    }

    /// If false, every request fails with `.closed`, and only a new client can succeed.
    package var hasStarted: Bool { inbox != nil }

    /// Sends a request. Thread-safe.
    ///
    /// - Parameter completion: Called exactly once, on the client's thread, so it must not block. A request that is
    ///   rejected immediately (`.overloaded`, `.closed`) completes on the calling thread, before this returns.
    package func send(_ request: HTTPClientRequest, completion: @escaping Completion) {
        _ = begin(request, completion: completion)
    }

    /// Like `send`, but returns a handle for cancelling the request.
    package func begin(_ request: HTTPClientRequest, completion: @escaping Completion) -> HTTPClientCall {
        let id = lastID.wrappingAdd(1, ordering: .relaxed).newValue
        let job = Job(id: id, request: request, completion: completion)
        switch inbox.map({ $0.start(job) }) ?? .closed {
        case nil: break
        case .closed:
            let message = hasStarted ? "the client is closed" : "out of threads or open files; raise their limits"
            completion(.failure(HTTPClientError(.closed, message, mayHaveBeenReceived: false)))
        case .overloaded:
            let message = "too many requests in flight; retry later"
            completion(.failure(HTTPClientError(.overloaded, message, mayHaveBeenReceived: false)))
        }
        return HTTPClientCall(id: id, inbox: inbox)
    }

    /// Sends a request. If the task is cancelled, aborts the request and throws `.cancelled`.
    package func send(_ request: HTTPClientRequest) async throws(HTTPClientError) -> HTTPClientResponse {
        try await send(request, cancellation: CancellationToken())
    }

    package func send(_ request: HTTPClientRequest, cancellation: CancellationToken) async throws(HTTPClientError)
        -> HTTPClientResponse
    {
        // The client's thread could send the request before it sees the cancellation.
        guard !Task.isCancelled else {
            throw HTTPClientError(.cancelled, cause: "the task was cancelled", of: request, mayHaveBeenReceived: false)
        }
        let result = await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                cancellation.onCancel(begin(request) { continuation.resume(returning: $0) }.cancel)
            }
        } onCancel: {
            cancellation.cancel()
        }
        return try result.get()
    }

    /// Sends a request and blocks until it completes. Only for threads that can afford to block.
    package func exchange(_ request: HTTPClientRequest) -> Result<HTTPClientResponse, HTTPClientError> {
        let answered = Semaphore()
        let outcome = Mutex<Result<HTTPClientResponse, HTTPClientError>?>(nil)
        send(request) { result in
            outcome.withLock { $0 = result }
            answered.signal()
        }
        answered.wait()
        guard let result = outcome.withLock({ $0 }) else { preconditionFailure("a request completes with a result") }
        return result
    }

    /// Fails all unfinished requests with `.closed`, closes all connections, and waits for the client's thread to exit.
    /// It does not wait if called from a completion.
    package func close() {
        inbox?.close()
        if !thread.isCurrent { thread.join() }
    }

    deinit {
        inbox?.close()
    }
}
