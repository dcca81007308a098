import Dispatch
import HTTPTypes
import Synchronization
package import TandemBroker
package import TandemHTTPServer
package import TandemSecurity

/// Knows which tokens are still valid.
package protocol TokenAuthority: Sendable {
    var time: Timestamp { get }
    var revocations: KnownRevocations { get }
}

/// Authenticates requests, and enforces route requirements and limits. Exists only on a node with a secret.
package final class Authorizer: Sendable {
    let openReads = OpenReads()
    /// Requests that were served only because the node allows insecure ones.
    let insecureRequests = Atomic(0)
    let rateRejections = Atomic(0)
    let streamRejections = Atomic(0)
    let quotaRejections = Atomic(0)
    let ledger: SubjectLedger
    let refused = RefusedSubjects()
    private let oldSecretUsers = OldSecretUsers()
    private let credentials: Credentials
    let isScarce: @Sendable (Quota) -> Bool
    let providerNames: Set<String>
    /// The memory of all requests that only a signature of their body authenticates.
    let unverifiedMemory: MemoryShare
    let limits: SubjectLimits
    let limiter = Mutex(RateLimiter())
    private let authority: any TokenAuthority
    let verifier: TokenVerifier
    private let allowsInsecure: Bool
    private let hold: Duration
    private let startedAt = ContinuousClock.now

    var uptime: Duration { ContinuousClock.now - startedAt }

    /// Names the subjects that the last step of a rotation would lock out; nil if this node has seen none.
    package var oldSecretNotice: String? {
        credentials.secret?.retiring.flatMap { oldSecretUsers.notice(about: $0.fingerprint, now: uptime) }
    }

    /// - Parameters:
    ///   - reservedSuffix: see `TokenVerifier`.
    ///   - isScarce: whether the cluster is running out of what an allowance protects.
    package init?(
        configuration: APIConfiguration,
        authority: any TokenAuthority,
        reservedSuffix: String? = nil,
        isScarce: @escaping @Sendable (Quota) -> Bool = { _ in true }
    ) {
        let credentials = configuration.server.credentials
        guard credentials.mode != .off else { return nil }
        self.credentials = credentials
        self.authority = authority
        self.isScarce = isScarce
        providerNames = Set(credentials.providers.map { $0.settings.name })
        limits = configuration.subjectLimits
        hold = configuration.hold
        allowsInsecure = credentials.mode == .mixed
        let ledger = SubjectLedger(memoryLimit: configuration.server.memory.limit)
        self.ledger = ledger
        unverifiedMemory = MemoryShare(limit: configuration.server.memory.limit / 16)
        verifier = TokenVerifier(
            providers: credentials.providers,
            reservedSuffix: reservedSuffix,
            secret: { credentials.secret },
            attach: { ledger.account(for: $0) }
        )
    }

    /// Identifies the caller, checks the requirement and charges the request. Uses only the request's head.
    func checkHead(_ request: Request, for requirement: Requirement, settlesLease: Bool) throws(Problem) -> Caller {
        let caller = try authorize(request, for: requirement)
        guard requirement != .nothing else { return caller }
        let lacksToken = caller.token == nil && requirement != .signature && !request.isFromPeer
        if allowsInsecure, request.transport == .plain || lacksToken {
            insecureRequests.add(1, ordering: .relaxed)
        }
        try charge(1, paid: 0, as: settlesLease ? .debt : .refusable, request, caller)
        return caller
    }

    /// Checks a complete request. Its token may have become invalid while the body arrived.
    func confirm(_ call: RoutedRequest) throws(Problem) {
        if let problem = call.caller.token.flatMap({ denial(of: $0) }) { throw problem }
        let request = call.exchange.request
        try charge(RateLimiter.cost(bodyBytes: request.body.count), paid: 1, as: call.terms, request, call.caller)
    }

    private func authorize(_ request: Request, for requirement: Requirement) throws(Problem) -> Caller {
        switch requirement {
        case .nothing:
            if allowsInsecure || request.isFromPeer { return .unrestricted }
            return (try? authenticate(request)) ?? .anonymous
        case .signature:
            try requireTLS(request)
            return .anonymous
        case .peer:
            if allowsInsecure || request.isFromPeer { return .unrestricted }
            throw Problem(
                .peersOnly,
                "Only nodes of this cluster may use this path. Give every node the same --secret."
            )
        case .peerOr where request.isFromPeer: return .unrestricted
        case .peerOr(let scope), .scope(let scope):
            let caller = try authenticate(request)
            try caller.require(scope)
            return caller
        case .receive: return try authenticate(request)
        case .append: return try authenticate(request).asSender(onlyAppends: true, least: "append:SENDER")
        case .send(let least): return try authenticate(request).asSender(least: least)
        }
    }

    private func requireTLS(_ request: Request) throws(Problem) {
        guard request.transport != .plain || allowsInsecure else {
            throw Problem(.tlsRequired, "This node requires TLS. Use https://, or name your proxy with --proxy.")
        }
    }

    func authenticate(_ request: Request) throws(Problem) -> Caller {
        try requireTLS(request)
        guard let text = try request.token() else {
            if allowsInsecure { return .unrestricted }
            throw Problem(
                .tokenMissing,
                "Send a token as \"Authorization: Bearer TOKEN\". tandem token new creates one."
            )
        }
        let token: VerifiedToken
        do { token = try verifier.verify(text, now: authority.time.seconds) } catch { throw Problem(error) }
        if let problem = revocation(of: token) { throw problem }
        recordUse(of: token)
        return .token(token)
    }

    /// Whether the request's sender may read `/status`. A forwarded request counts as its client's, not as the peer's.
    package func mayReadStatus(_ request: Request) -> Bool {
        (try? authorize(request, for: request.isForwarded ? .scope(.status) : .peerOr(.status))) != nil
    }

    /// Who sent a denied request. It also names the subject of a revoked token, so it must not be used for access.
    func identify(_ request: Request) -> Caller {
        guard let text = try? request.token(), let token = try? verifier.verify(text, now: authority.time.seconds)
        else { return .anonymous }
        return .token(token)
    }

    private func denial(of token: VerifiedToken, at time: Timestamp? = nil) -> Problem? {
        do { try verifier.recheck(token, now: (time ?? authority.time).seconds) } catch { return Problem(error) }
        if let problem = revocation(of: token) { return problem }
        // A stream may have been opened before the rotation, and its client sends no further request.
        recordUse(of: token)
        return nil
    }

    private func recordUse(of token: VerifiedToken) {
        guard let generation = token.retiringGeneration else { return }
        oldSecretUsers.record(token.claims, signedBy: generation, now: uptime)
    }

    private func revocation(of token: VerifiedToken) -> Problem? {
        let known = authority.revocations
        let claims = token.claims
        guard known.revokes(issuer: claims.issuer, subject: claims.subject, issuedAt: claims.issuedAt) else {
            return nil
        }
        return Problem(.tokenRevoked, "The token has been revoked. Get a new one.")
    }

    /// Rejects requests on a removed node, which no longer learns of revocations. A forwarded request gets
    /// `not-primary`, so that the forwarding node looks for the new primary.
    private func removal(for request: Request) -> Problem? {
        guard authority.revocations.isRemoved else { return nil }
        let problem = Problem.removed
        return request.isForwarded ? Problem(.notPrimary, problem.detail) : problem
    }

    /// Whether the request must wait, because this node can't tell yet if its token is revoked. Monitoring is exempt:
    /// operators need it to find out why a node does not start.
    func mustWait(_ caller: Caller, for requirement: Requirement) -> Bool {
        guard caller.token != nil else { return false }
        let known = authority.revocations
        return (!known.isComplete || known.isRemoved)
            && ![.nothing, .scope(.status), .peerOr(.status)].contains(requirement)
    }

    /// Calls `retry` once the revocations are known, or rejects the request if that takes too long.
    func awaitRevocations(
        for exchange: any Responder,
        since start: ContinuousClock.Instant = .now,
        retry: @escaping @Sendable () -> Void
    ) {
        let removal = removal(for: exchange.request)
        if removal == nil, authority.revocations.isComplete { return retry() }
        guard removal != nil || ContinuousClock.now >= start + hold else {
            return DispatchQueue.global().asyncAfter(deadline: .now() + .milliseconds(50)) { [self] in
                awaitRevocations(for: exchange, since: start, retry: retry)
            }
        }
        if exchange.request.header(.accept) == MediaType.events, !exchange.request.isForwarded {
            return exchange.respond(StreamFormat.retryLater)
        }
        let detail = "This node can't check tokens until it has started and joined its cluster. Use another node."
        exchange.refuse(removal ?? Problem(.forming, detail))
    }

    /// Returns a responder that delivers messages only while the caller's token is valid.
    ///
    /// - Parameters:
    ///   - staysOpen: whether the request is a stream, a download or a long poll.
    ///   - outlastsExpiry: for a download, which can't be resumed with a new token. Only a revocation ends it.
    package func guardRead(_ call: RoutedRequest, staysOpen: Bool, outlastsExpiry: Bool = false) throws(Problem)
        -> any Responder
    {
        guard let token = call.caller.token else { return call.exchange }
        let time = outlastsExpiry ? authority.time : nil
        var meter: GuardedRead.Meter?
        if staysOpen, token.account != nil, !call.exchange.request.isForwardedByPeer {
            meter = { [self] in charge(token, sentBytes: $0) }
        }
        let read = GuardedRead(call.exchange, registry: staysOpen ? openReads : nil, meter: meter) { [self] in
            denial(of: token, at: time) ?? removal(for: call.exchange.request)
        }
        let limit = limits.streams
        let isLimited = limit > 0 && token.claims.isFromApplication && !call.exchange.request.isForwardedByPeer
        guard !staysOpen || openReads.add(read, owner: isLimited ? token.owner : nil, limit: limit) else {
            streamRejections.add(1, ordering: .relaxed)
            let detail = "The token's subject already has \(limit) streams and long polls on this node. Close one."
            throw counting(.rateLimited(detail, policy: "streams", limit: limit, retryAfter: 1), against: token)
        }
        call.exchange.onHangUp { read.close(notifying: true) }
        return read
    }
}

extension Problem {
    fileprivate init(_ error: TokenError) {
        switch error {
        case .invalid(let reason): self.init(.tokenInvalid, "The token is invalid: \(reason).")
        case .expired: self.init(.tokenExpired, "The token has expired. Get a new one.")
        }
    }
}

extension Timestamp {
    package var seconds: UInt64 { millisecondsSinceEpoch / 1000 }
}
