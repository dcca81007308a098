import HTTPTypes
@_exported public import Messaging
import Synchronization
@_exported public import TandemAPI
package import TandemHTTPTransport

#if os(Linux)
    import TandemHTTPClient
#else
    import TandemURLSessionTransport
#endif

/// Sends and receives messages through a Tandem cluster.
///
/// Pass the URLs of one or more nodes; any node accepts any call. During a failover the client retries automatically,
/// and uses idempotency keys to prevent duplicates.
///
/// ```swift
/// let client = TandemClient(urls: ["http://127.0.0.1:12345", "http://127.0.0.1:12346"])
/// let sent = try await client.send(from: "alice", to: "bob", content: "hello")
/// print(sent.id, sent.timestamp)
///
/// for try await message in client.follow(recipient: "bob") {
///     print("\(message.sender): \(message.content)")
/// }
/// client.close()
/// ```
///
/// The client is safe for concurrent use. Share one instance to reuse connections.
public final class TandemClient: Sendable {
    package let configuration: Configuration
    private let http: any ClientTransport
    let nodes: Nodes
    private let onProgress: (@Sendable (CallProgress) -> Void)?
    private let writeCheck: (any WriteCheck)?

    /// Creates a client, which connects on the first call.
    ///
    /// - Parameters:
    ///   - urls: One or more node URLs of the same cluster, such as `http://127.0.0.1:12345`. The client tries them in
    ///     order, then prefers the node that responded.
    ///   - configuration: The client's limits and credentials.
    public convenience init(urls: [String], configuration: Configuration = Configuration()) {
        self.init(urls: urls, configuration: configuration, onProgress: nil)
    }

    /// Creates a client that reports the progress of its calls.
    package init(
        urls: [String],
        configuration: Configuration,
        transport: (any ClientTransport)? = nil,
        writeCheck: (any WriteCheck)? = nil,
        onProgress: (@Sendable (CallProgress) -> Void)?
    ) {
        precondition(!urls.isEmpty, "a TandemClient needs the URL of at least one node")
        self.configuration = configuration
        self.onProgress = onProgress
        self.writeCheck = writeCheck
        nodes = Nodes(urls)
        #if os(Linux)
            http = transport ?? HTTPClient(name: "tandem", tls: configuration.tls)
        #else
            http = transport ?? SessionTransport(tls: configuration.tls?.current)
        #endif
    }

    /// Closes all connections. In-flight and later calls fail with `TandemError.Code.closed`.
    public func close() {
        http.close()
    }

    /// Tries a call on each node in turn until it succeeds, fails permanently or times out.
    func perform(_ call: Call) async throws(TandemError) -> HTTPClientResponse {
        if let writeCheck, call.isWrite {
            try await writeCheck.check(PlannedWrite(call.method, call.target, body: call.body), using: self)
        }
        let deadline = ContinuousClock.now + configuration.timeout + call.wait
        var call = call
        if call.isKeyOptional, !nodes.knowsKeys { call.idempotencyKey = nil }
        var plan = CallPlan(call, nodes: call.isAboutNode ? nodes.listedInOrder : nodes.inOrder)
        var url = plan.firstURL
        if call.wait == .zero { onProgress?(.began(node: Nodes.base(of: url))) }
        while true {
            let step: CallPlan.Step
            do throws(TandemError) {
                let result = try await attempt(plan.call, at: url, before: deadline) { plan.record($0) }
                step = plan.step(after: result, from: url)
            } catch {
                onProgress?(.waits(because: error))
                throw plan.certain(error)
            }
            switch step {
            case .deliver(let response):
                if call.idempotencyKey != nil, plan.call.idempotencyKey == nil { nodes.noteLackOfKeys() }
                nodes.prefer(Nodes.base(of: url))
                onProgress?(.ended(isDone: true))
                return response
            case .fail(let error):
                onProgress?(.ended(isDone: false))
                throw error
            case .attempt(let next, let delay, let reason):
                if delay > .zero { onProgress?(.waits(because: reason)) }
                do throws(TandemError) {
                    try await wait(delay, before: deadline, else: reason)
                } catch {
                    throw plan.certain(error)
                }
                url = next
            }
        }
    }

    /// Makes one attempt at one node.
    func performOnce(_ call: Call, at node: String) async throws(TandemError) -> HTTPClientResponse {
        let url = Nodes.withoutTrailingSlash(node) + call.target
        // Skip the cluster id check, because the node may belong to a different cluster.
        switch try await attempt(call, at: url, before: .now + configuration.timeout, isOfCluster: false) {
        case .success(let response) where response.status.kind == .successful: return response
        case .success(let response): throw TandemError(response, to: call, from: url)
        case .failure(let error): throw TandemError(error, of: call)
        }
    }

    /// The token for a request. Nil if a node supplied an HTTP URL although the client was given only HTTPS URLs.
    package func token(for url: String, before deadline: ContinuousClock.Instant) async throws(TandemError) -> String? {
        if nodes.isDowngrade(url) { return nil }
        guard let provider = configuration.tokenProvider else { return configuration.token }
        return try await provider.token(before: deadline)
    }

    /// Sends a request, and repeats it if a new token could help. Throws if the token provider fails.
    private func attempt(
        _ call: Call,
        at url: String,
        before deadline: ContinuousClock.Instant,
        isOfCluster: Bool = true,
        onUnauthorized: (HTTPClientResponse) -> Void = { _ in }
    ) async throws(TandemError) -> Result<HTTPClientResponse, HTTPClientError> {
        let used = try await token(for: url, before: deadline)
        let result = await exchange(call, at: url, token: used, before: deadline, isOfCluster: isOfCluster)
        guard case .success(let response) = result, let used, let provider = configuration.tokenProvider,
            response.status == .unauthorized || ProblemDetails(response)?.name == "scope-missing"
        else { return result }
        onUnauthorized(response)
        provider.discard(used)
        let fresh = try await provider.token(before: deadline)
        return await exchange(call, at: url, token: fresh, before: deadline, isOfCluster: isOfCluster)
    }

    private func exchange(
        _ call: Call,
        at url: String,
        token: String?,
        before deadline: ContinuousClock.Instant,
        isOfCluster: Bool
    ) async -> Result<HTTPClientResponse, HTTPClientError> {
        let left = max(.zero, ContinuousClock.now.duration(to: deadline)) + call.wait
        var headers = call.headers(token: token)
        if isOfCluster { headers[Nodes.clusterField] = nodes.cluster }
        let request = HTTPClientRequest(
            method: call.method,
            url: url,
            headers: headers,
            body: call.body,
            timeout: left,
            connectTimeout: min(left, configuration.connectTimeout),
            stallTimeout: min(left, configuration.attemptTimeout + call.wait),
            responseBytesMax: configuration.responseBytesMax,
            isRepeatable: call.isRepeatable,
            streaming: call.isFollowed ? StreamSubscriber.streaming : call.isDownload ? Self.download : nil
        )
        do throws(HTTPClientError) {
            let response = try await http.send(request)
            if isOfCluster { nodes.note(cluster: response.headers[Nodes.clusterField]) }
            return .success(response)
        } catch {
            return .failure(error)
        }
    }

    /// Waits for `delay` plus random jitter, so that clients that failed at the same time don't retry at the same time.
    private func wait(
        _ delay: Duration,
        before deadline: ContinuousClock.Instant,
        else reason: TandemError
    ) async throws(TandemError) {
        // Make no attempt just before the deadline. It would time out and hide the real error.
        let lastStart = deadline - .milliseconds(20)
        guard ContinuousClock.now + delay < lastStart else { throw reason }
        guard delay > .zero else { return }
        try await sleep(delay, because: reason.message)
        guard ContinuousClock.now < lastStart else { throw reason }
    }

    func sleep(_ delay: Duration, because reason: String) async throws(TandemError) {
        do {
            try await Task.sleep(for: delay * Double.random(in: 1...1.25))
        } catch {
            throw TandemError(.cancelled, "the task was cancelled while waiting to retry: \(reason)")
        }
    }
}
