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
    ///   - omitted: the query parameters that this node handles itself.
    ///   - isPiece: whether to request a chunk of a stream.
    ///   - limit: the timeout for the response.
    /// - Returns: a function that cancels the request.
    package func send(
        _ request: Request,
        after place: EventID? = nil,
        adding extraHeaders: ExtraHeaders? = nil,
        omitting omitted: [Substring] = [],
        isPiece: Bool = false,
        isRepeatable: Bool = true,
        to primary: Primary,
        within limit: Duration,
        completion: @escaping @Sendable (Result<Response, HTTPClientError>, _ isResentWrite: Bool) -> Void
    ) -> @Sendable () -> Void {
        var headers = headers(of: request)
        if let place { headers[.lastEventID] = place.description }
        extraHeaders?(request, &headers)
        let target = request.originForm(answeredWithin: limit, besides: configuration.requestTimeout)
        let omitted = isPiece ? ["lastEventId", "positions", "pretty"] : omitted
        var outgoing = HTTPClientRequest(
            method: request.method == .head ? .get : request.method,
            url: primary.url + Self.removing(omitted, from: target),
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
        // Reserve the memory for the primary's response before its body is received.
        let memory = Mutex<(isRefused: Bool, reservation: MemoryReservation?)>((false, nil))
        let (budget, share) = (configuration.server.memory, isPiece ? nil : request.memoryShare)
        outgoing.admitsResponse = { bytes in
            guard bytes > MemoryBudget.exemptBytesMax else { return true }
            let reservation = budget.reserve(bytes, for: isPiece ? .streams : .responses, share: share)
            memory.withLock { $0 = (reservation == nil, reservation) }
            return reservation != nil
        }
        return sender.start(outgoing) { result in
            let (isRefused, reservation) = memory.withLock { ($0.isRefused, $0.reservation.take()) }
            if isRefused { return completion(.success(Problem(Refusal.overloaded).response(to: request)), false) }
            completion(result.map { Self.response(from: $0, of: primaryURL, holding: reservation) }, false)
        }
    }

    private static func removing(_ names: [Substring], from target: String) -> String {
        guard !names.isEmpty, let mark = target.firstIndex(of: "?") else { return target }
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
        if request.usesHTTPS { headers[.forwardedHTTPS] = "1" }
        if request.isFromPeer { headers[.forwardedForPeer] = "1" }
        for name in Self.passedRequestHeaders {
            if let value = request.header(name) { headers[name] = value }
        }
        for parameter in request.query where parameter.name == KeptHeaders.parameter {
            if let name = KeptHeaders.name(parameter.value) { headers[name] = request.header(name) }
        }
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
