import HTTPTypes
import Synchronization
package import TandemHTTPClient
package import TandemHTTPServer
package import TandemHTTPTransport
import TandemRaft
package import TandemReplica
package import TandemSharedAPI

/// Sends HTTP requests: an `HTTPClient`, or a fake in tests.
package protocol RequestSending: Sendable {
    /// - Returns: a function that cancels the request. An unfinished request then completes with `.cancelled`.
    func start(
        _ request: HTTPClientRequest,
        completion: @escaping @Sendable (Result<HTTPClientResponse, HTTPClientError>) -> Void
    ) -> @Sendable () -> Void
}

extension HTTPClient: RequestSending {
    package func start(
        _ request: HTTPClientRequest,
        completion: @escaping @Sendable (Result<HTTPClientResponse, HTTPClientError>) -> Void
    ) -> @Sendable () -> Void {
        begin(request, completion: completion).cancel
    }
}

/// Forwards a client's request to the primary, and relays the response.
package struct Forwarder: Sendable {
    let configuration: APIConfiguration
    /// This node's name.
    let node: NodeID
    /// Each request names this cluster, because the primary's address may have passed to a node of another one.
    let cluster: @Sendable () -> ClusterID?
    let sender: any RequestSending
    /// A separate client for long polls and streams, so that they can't use up the connections of other requests.
    let waitingSender: any RequestSending

    /// - Parameters:
    ///   - place: replaces the client's own `Last-Event-ID`.
    ///   - isPiece: whether to request a chunk of a stream.
    ///   - limit: the timeout for the response.
    /// - Returns: a function that cancels the request.
    package func send(
        _ request: Request,
        after place: EventID? = nil,
        isPiece: Bool = false,
        isRepeatable: Bool = true,
        to primary: Primary,
        within limit: Duration,
        completion: @escaping @Sendable (Result<Response, HTTPClientError>, _ isResentWrite: Bool) -> Void
    ) -> @Sendable () -> Void {
        var headers = headers(of: request)
        if let place { headers[.lastEventID] = place.description }
        if request.path == "/messages" { headers[.clientWait] = request.query.first { $0.name == "wait" }?.value }
        var target = request.originForm(answeredWithin: limit, besides: configuration.requestTimeout)
        if isPiece { target = Self.removing(["lastEventId", "positions"], from: target) }
        let isMessageRead = request.method != .post && request.path.hasPrefix("/messages")
        if isMessageRead { target = Self.removing(["pretty"], from: target) }
        var outgoing = HTTPClientRequest(
            method: request.method == .head ? .get : request.method,
            url: primary.url + target,
            headers: headers,
            body: request.body,
            timeout: limit,
            connectTimeout: min(limit, configuration.forwardConnectTimeout),
            responseBytesMax: max(configuration.forwardedBytesMax, configuration.pageBytesMax),
            isRepeatable: isRepeatable
        )
        let primaryURL = request.clientURL(primary.url)
        let sender = request.waitsForMessages ? waitingSender : sender
        // Never refuse the response to a write for lack of memory, because the write may be committed.
        guard outgoing.method == .get else {
            return sender.start(outgoing) { result in
                let wasResent = if case .success(let response) = result { response.wasResent } else { false }
                completion(result.map { Self.response(from: $0, of: primaryURL) }, wasResent)
            }
        }
        let memory = ResponseMemory(
            budget: configuration.server.memory,
            use: isPiece ? .streams : .responses,
            share: isPiece ? nil : request.memoryShare
        )
        outgoing.admitsResponse = memory.admits
        return sender.start(outgoing) { result in
            let (isRefused, reservation) = memory.state.withLock { ($0.isRefused, $0.reservation.take()) }
            if isRefused { return completion(.success(Problem(Refusal.overloaded).response(to: request)), false) }
            completion(result.map { Self.response(from: $0, of: primaryURL, holding: reservation) }, false)
        }
    }

    /// Removes query parameters that this node handles itself.
    private static func removing(_ names: [Substring], from target: String) -> String {
        guard let mark = target.firstIndex(of: "?") else { return target }
        let kept = target[mark...].dropFirst().split(separator: "&").filter { !names.contains($0.prefix { $0 != "=" }) }
        return target[...mark] + kept.joined(separator: "&")
    }

    /// The client's request headers that are forwarded to the primary.
    private static let passedRequestHeaders: [HTTPField.Name] = [
        .accept, .contentType, .idempotencyKey, .ifMatch, .ifNoneMatch, .lastEventID, .prefer,
        .contentEncoding, .traceparent, .tracestate, .userAgent, .worker,
    ]

    /// Response headers that are not relayed: hop-by-hop headers (RFC 9110 §7.6.1), and those that this node's server
    /// sets itself.
    private static let ownResponseHeaders: Set<HTTPField.Name> = Set(
        [.cluster, .connection, .contentLength, .date, .server, .te, .trailer, .transferEncoding, .upgrade]
            + ["Keep-Alive", "Proxy-Connection"].compactMap { HTTPField.Name($0) }
    )

    private func headers(of request: Request) -> HTTPFields {
        var headers: HTTPFields = [.forwardedBy: node.rawValue]
        headers[.cluster] = cluster()?.description
        headers[.authorization] = request.authorization
        if request.path == "/" {
            for name in [HTTPField.Name.adapterOperation, .adapterOrigin, .adapterTrace] {
                headers[name] = request.header(name)
            }
        }
        let mayLease = request.path == "/" || request.path.hasSuffix("/lease") || request.path.hasSuffix("/ack")
        if mayLease { headers[.leases] = "1" }
        if request.usesHTTPS { headers[.forwardedHTTPS] = "1" }
        if request.isFromPeer { headers[.forwardedForPeer] = "1" }
        for name in Self.passedRequestHeaders {
            if let value = request.header(name) { headers[name] = value }
        }
        // Only the primary is sure to know which headers a hook uses.
        let isHookEvent = request.method == .post && request.path.hasPrefix("/hooks/")
        let named =
            isHookEvent
            ? request.headers.map(\.name.rawName)
            : request.query.filter { $0.name == KeptHeaders.parameter }.map(\.value)
        for name in named.compactMap(KeptHeaders.name) { headers[name] = request.header(name) }
        return headers
    }

    private static func response(
        from answer: HTTPClientResponse,
        of primaryURL: String,
        holding reservation: MemoryReservation? = nil
    ) -> Response {
        var headers: HTTPFields = [:]
        for field in answer.headers where !ownResponseHeaders.contains(field.name) { headers.append(field) }
        headers[.primary] = primaryURL
        return Response(status: answer.status, headers: headers, body: answer.body, reservation: reservation)
    }
}

/// Reserves the memory for the primary's response before its body is received.
private final class ResponseMemory: Sendable {
    let state = Mutex<(isRefused: Bool, reservation: MemoryReservation?)>((false, nil))
    private let budget: MemoryBudget
    private let use: MemoryBudget.Use
    private let share: MemoryShare?

    init(budget: MemoryBudget, use: MemoryBudget.Use, share: MemoryShare?) {
        self.budget = budget
        self.use = use
        self.share = share
    }

    func admits(_ bytes: Int) -> Bool {
        guard bytes > MemoryBudget.exemptBytesMax else { return true }
        let reservation = budget.reserve(bytes, for: use, share: share)
        state.withLock { $0 = (reservation == nil, reservation) }
        return reservation != nil
    }
}
