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
    let hangs: HangMonitor?
    /// Leases have their own, so that callers who await results never delay a worker.
    let leasePolls = LongPolls()
    let readPolls = LongPolls()
    let queues = QueueDirectory()
    let unsettledTraces = UnsettledTraces()
    private let onProgress: (@Sendable (CallProgress) -> Void)?
    private let writeCheck: (any WriteCheck)?

    /// Gets the cause of each failed attempt of the current task's calls, long before they time out.
    @TaskLocal static var onRetry: (@Sendable (TandemError) -> Void)?

    /// Some firewalls refuse a request without a `User-Agent`.
    package static let userAgent = "tandem-client-swift"

    /// A revocation covers all tokens of its second, so it can cover a renewed token too. A few more renewals also
    /// allow for a signer whose clock is behind.
    private static let revokedRenewalsMax = 3
    private static let revokedRenewalPause = Duration.seconds(1)
    private static let jitterMax = 1.25

    /// Creates a client, which connects on the first call.
    ///
    /// - Parameters:
    ///   - urls: One or more node URLs of the same cluster, such as `http://127.0.0.1:12345`. The client tries them in
    ///     order, then prefers the node that responded. It ignores empty URLs. If none remains, each call throws.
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
        self.configuration = configuration.clamped
        self.onProgress = onProgress
        self.writeCheck = writeCheck
        nodes = Nodes(urls, configuration: configuration)
        http = transport ?? Self.defaultTransport(name: "tandem", tls: configuration.tls)
        hangs = HangMonitor(nodes: nodes, http: http, interval: configuration.healthCheckInterval)
    }

    package static func defaultTransport(name: String, tls: (any HTTPClientTLSSource)?) -> any ClientTransport {
        #if os(Linux)
            HTTPClient(name: name, tls: tls)
        #else
            SessionTransport(tls: tls?.current)
        #endif
    }

    /// The form in which a client uses a node's URL.
    package static func normalized(url: String) -> String { Nodes.tidied(url) }

    /// Closes all connections. In-flight and later calls fail with `TandemError.Code.closed`.
    public func close() {
        http.close()
    }

    /// Tries a call on each node in turn until it succeeds, fails permanently or times out.
    func perform(_ call: Call) async throws(TandemError) -> HTTPClientResponse {
        try await performAtAnyNode(call).response
    }

    /// Like `perform`, but also returns the node that responded.
    func performAtAnyNode(_ call: Call) async throws(TandemError) -> (response: HTTPClientResponse, node: String) {
        guard !nodes.listed.isEmpty else {
            throw TandemError(.rejected, "the client has no URL; pass that of a node, such as http://127.0.0.1:12345")
        }
        var call = call
        if let writeCheck, call.isWrite {
            let write = PlannedWrite(call.method, call.target, body: call.body)
            if try await writeCheck.check(write, using: self), call.skipsIfConfirmed { call.query("skip", true) }
        }
        let deadline = ContinuousClock.now + (call.timeout ?? configuration.timeout) + call.wait
        var plan = CallPlan(call, nodes: call.isAboutNode ? nodes.listedInOrder : nodes.inOrder)
        var url = plan.firstURL
        if call.wait == .zero { onProgress?(.began(node: Nodes.base(of: url))) }
        while true {
            let step: CallPlan.Step
            do throws(TandemError) {
                let result = try await attempt(call, at: url, before: deadline) { plan.record($0) }
                step = plan.step(after: result, from: url)
            } catch {
                onProgress?(.waits(because: error))
                throw plan.certain(error)
            }
            switch step {
            case .deliver(let response):
                let node = Nodes.base(of: url)
                nodes.prefer(node)
                onProgress?(.ended(isDone: true))
                return (response, node)
            case .fail(let error):
                onProgress?(.ended(isDone: false))
                throw error
            case .attempt(let next, let delay, let reason):
                Self.onRetry?(reason)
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

    /// Makes one attempt at one node, and follows one redirect.
    func performOnce(_ call: Call, at node: String) async throws(TandemError) -> HTTPClientResponse {
        var url = Nodes.url(for: node, with: configuration) + call.target
        let deadline = ContinuousClock.now + configuration.timeout
        // Skip the cluster id check, because the node may belong to a different cluster.
        var result = try await attempt(call, at: url, before: deadline, isOfCluster: false)
        if case .success(let response) = result, let target = Redirect(response, to: call, from: url)?.url {
            url = target
            result = try await attempt(call, at: url, before: deadline, isOfCluster: false)
        }
        switch result {
        case .success(let response) where response.status.kind == .successful: return response
        case .success(let response): throw TandemError(response, to: call, from: url)
        case .failure(let error): throw TandemError(error, of: call)
        }
    }

    /// The token for a request. Nil if a node supplied an HTTP URL that would expose it.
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
        guard !Nodes.base(of: url).utf8.contains(UInt8(ascii: "@")) else {
            throw TandemError(.rejected, "a node's URL must not contain a user or password; configure a token instead")
        }
        if let node = nodes.unencrypted {
            throw TandemError(.rejected, "\(node) would send the token unencrypted; use https://")
        }
        let first = try await token(for: url, before: deadline)
        var result = await exchange(call, at: url, token: first, before: deadline, isOfCluster: isOfCluster)
        guard var used = first, let provider = configuration.tokenProvider else { return result }
        var deadline = deadline
        for renewal in 0...Self.revokedRenewalsMax {
            guard case .success(let response) = result, response.status.kind == .clientError else { break }
            let problem = ProblemDetails(response)?.name
            let needsToken = response.status == .unauthorized || problem == "scope-missing"
            guard renewal == 0 ? needsToken : problem == "token-revoked" else { break }
            onUnauthorized(response)
            if renewal > 0 {
                // A rejection ends a subscription or a worker permanently, so their waits don't count.
                if call.isOfSubscription || call.namesWorker { deadline += Self.revokedRenewalPause * Self.jitterMax }
                guard .now + Self.revokedRenewalPause * Self.jitterMax < deadline else { break }
                try await sleep(Self.revokedRenewalPause, because: "the token is revoked")
            }
            provider.discard(used)
            used = try await provider.token(before: deadline)
            result = await exchange(call, at: url, token: used, before: deadline, isOfCluster: isOfCluster)
        }
        return result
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
        var request = HTTPClientRequest(
            method: call.method,
            url: url,
            headers: headers,
            body: call.body,
            timeout: left,
            connectTimeout: min(left, configuration.connectTimeout),
            stallTimeout: min(left, configuration.attemptTimeout + call.wait),
            responseBytesMax: configuration.responseBytesMax,
            isRepeatable: call.isRepeatable,
            streaming: call.keepAlive != nil ? KeepAlive.streaming : call.isDownload ? Self.download : nil
        )
        request.bypassesQueue = call.wait > .zero
        let cancellation = CancellationToken()
        // Only a call that may go to another node gains from leaving one that hangs.
        let watch = call.isRepeatable && isOfCluster ? hangs?.watch(Nodes.base(of: url), for: cancellation) : nil
        do throws(HTTPClientError) {
            let response = try await http.send(request, cancellation: cancellation)
            watch?.end(hasResponded: true)
            if isOfCluster { nodes.note(cluster: response.headers[Nodes.clusterField]) }
            return .success(response)
        } catch {
            watch?.end(hasResponded: false)
            guard error.code == .cancelled, !Task.isCancelled else { return .failure(error) }
            let cause = "the node does not respond"
            return .failure(
                HTTPClientError(.timedOut, cause: cause, of: request, mayHaveBeenReceived: error.mayHaveBeenReceived)
            )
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
            try await Task.sleep(for: delay * Double.random(in: 1...Self.jitterMax))
        } catch {
            throw TandemError(.cancelled, "the task was cancelled while waiting to retry: \(reason)")
        }
    }
}
