import HTTPTypes
import Synchronization
package import TandemAPI
import TandemHTTPServer
package import TandemSecurity

/// What happens to a cost that exceeds the rate.
enum ChargeTerms {
    /// The request is refused, and pays nothing.
    case refusable
    /// The request is refused, but pays for the work that is already done.
    case spent
    /// The request proceeds, and the debt delays the next lease. Refusing an ack would only make its job run again.
    case debt
}

extension RoutedRequest {
    var terms: ChargeTerms { settlesLease ? .debt : .refusable }
}

/// Charges requests to their subjects. The node that the client has called does this, not the primary.
extension Authorizer {
    /// Charges for decompressing a body. That work is already done, so a rejected request pays for it too.
    func charge(_ call: RoutedRequest, inflatedBytes: Int) throws(Problem) {
        let request = call.exchange.request
        let paid = RateLimiter.cost(bodyBytes: request.body.count)
        try charge(RateLimiter.cost(bodyBytes: inflatedBytes), paid: paid, as: .spent, request, call.caller)
    }

    /// Charges the remaining cost of a write. The full cost is known only after the body is parsed.
    package func charge(_ call: RoutedRequest, messages: Int, bodyBytes: Int) throws(Problem) {
        let request = call.exchange.request
        let paid = RateLimiter.cost(bodyBytes: max(bodyBytes, request.body.count))
        try charge(messages, paid: paid, as: call.terms, request, call.caller)
    }

    /// Charges a webhook to the token that set its hook, even if it was forwarded: a witness knows no hooks.
    package func charge(webhookBytes bytes: Int, hasKey: Bool, to claims: TokenClaims) throws(Problem) {
        try charge(messageBytes: bytes, hasKey: hasKey, paid: 0, to: verifier.standIn(for: claims))
    }

    /// Charges a message that the request does not contain, even if it was forwarded: only the primary knows the size.
    package func charge(occurrenceBytes bytes: Int, hasKey: Bool, to caller: Caller) throws(Problem) {
        guard caller.isLimited, let token = caller.token else { return }
        try charge(messageBytes: bytes, hasKey: hasKey, paid: 1, to: token)
    }

    private func charge(messageBytes bytes: Int, hasKey: Bool, paid: Int, to token: VerifiedToken) throws(Problem) {
        let cost = RateLimiter.cost(bodyBytes: bytes)
        if cost > paid { try charge(cost, paid: paid, as: .refusable, to: token) }
        if hasKey {
            try paceKeys(1, of: token)
            try take(1, of: .keys, from: .token(token))
        }
        try take(bytes + Self.messageOverheadBytes, of: .stored, from: .token(token))
    }

    /// Charges the dead letters that a consumer has copied to `deadTo` like a write, as a debt.
    package func charge(copiedBytes bytes: Int, to caller: Caller) throws(Problem) {
        guard let token = caller.token else { return }
        overdraw(bytes / RateLimiter.writtenBytesPerUnit, isWaivable: false, to: token)
        try take(bytes, of: .stored, from: caller, mayOverdraw: true)
    }

    /// - Parameter paid: 0 for the first charge of a request.
    func charge(_ cost: Int, paid: Int, as terms: ChargeTerms, _ request: Request, _ caller: Caller) throws(Problem) {
        guard cost > paid, caller.isLimited, let token = caller.token, !request.isForwardedByPeer else { return }
        try charge(cost, paid: paid, as: terms, to: token)
    }

    private func charge(_ cost: Int, paid: Int, as terms: ChargeTerms, to token: VerifiedToken) throws(Problem) {
        let now = uptime
        if paid == 0 { token.account?.count(now: now) { $0.requests += 1 } }
        // The call itself adds nothing to a debt, or the extensions of long jobs could make it grow without a bound.
        guard terms != .debt else { return overdraw(cost - paid, isWaivable: paid == 0, to: token) }
        let (rate, total) = (self.rate(of: token), issuerRate(of: token))
        let isSpent = terms == .spent
        do throws(Problem) {
            try limiter.withLock { limiter throws(Problem) in
                if rate > 0 {
                    try limiter.charge(cost, paid: paid, isSpent: isSpent, to: token.owner, rate: rate, now: now)
                }
                guard total > 0 else { return }
                try limiter.charge(cost, paid: paid, isOfIssuer: true, to: token.issuerBucket, rate: total, now: now)
            }
        } catch {
            rateRejections.add(1, ordering: .relaxed)
            throw counting(error, against: token)
        }
    }

    private func overdraw(_ cost: Int, isWaivable: Bool, to token: VerifiedToken) {
        let now = uptime
        func take(from owner: @autoclosure () -> String, rate: UInt64, isOfIssuer: Bool) {
            guard rate > 0 else { return }
            let bucket = owner()
            let wait = limiter.withLock { $0.overdraw(cost, isWaivable: isWaivable, to: bucket, rate: rate, now: now) }
            guard wait > .zero else { return }
            let kind = Debts.Kind(quota: nil, isOfIssuer: isOfIssuer)
            token.account?.add(Debts.Debt(kind: kind, limit: Int(rate), end: now + wait))
        }
        take(from: token.owner, rate: rate(of: token), isOfIssuer: false)
        take(from: token.issuerBucket, rate: issuerRate(of: token), isOfIssuer: true)
    }

    /// Whether the caller must wait before it gets more work.
    package func isInDebt(_ caller: Caller) -> Bool { caller.token.flatMap { longestDebt(of: $0) } != nil }

    package func requireNoDebt(_ caller: Caller) throws(Problem) {
        guard let token = caller.token, let debt = longestDebt(of: token) else { return }
        if debt.kind.quota == nil {
            rateRejections.add(1, ordering: .relaxed)
        } else {
            quotaRejections.add(1, ordering: .relaxed)
        }
        let detail =
            "The token's \(debt.kind.holder) has exceeded its limit \(debt.kind.policy) of \(debt.limit) on this node, "
            + "with acks, the messages that they sent, or copies to deadTo. It gets more work after Retry-After."
        let seconds = max(1, Int(((debt.end - uptime) / .seconds(1)).rounded(.up)))
        let problem = Problem.rateLimited(detail, policy: debt.kind.policy, limit: debt.limit, retryAfter: seconds)
        throw counting(problem, against: token)
    }

    private func longestDebt(of token: VerifiedToken) -> Debts.Debt? {
        guard let account = token.account else { return nil }
        let now = uptime
        let debts = account.debts.open(at: now) + account.issuer.debts.open(at: now)
        return debts.filter { isEnforced($0.kind, for: token) }.max { $0.end < $1.end }
    }

    /// Counts a refusal for `/usage` and `/status`, and returns it.
    func counting(_ refusal: Problem, against token: VerifiedToken) -> Problem {
        let now = uptime
        token.account?.count(now: now) { $0.rejections += 1 }
        refused.record(token.claims, detail: refusal.detail, retryAfter: refusal.headers[.retryAfter], now: now)
        return refusal
    }

    /// Notes a response that refuses the caller for any limit, including the shares that a node's handlers check.
    func noteRefusal(in response: Response, of caller: Caller) {
        guard let token = caller.token, [429, 507].contains(response.status.code), let problem = Problem(response),
            problem.type == .rateLimited || problem.type == .stateFull
        else { return }
        refused.record(token.claims, detail: problem.detail, retryAfter: response.header(.retryAfter), now: uptime)
    }

    /// Describes some of the subjects that this node is refusing.
    package var refusals: [String] { refused.descriptions(now: uptime) }

    /// Charges the size of a response.
    func charge(_ response: Response, to request: Request, of caller: Caller) {
        guard let token = caller.token, token.account != nil, !request.isForwardedByPeer else { return }
        _ = charge(token, sentBytes: response.body.count, isRead: request.method != .post)
    }

    /// Charges bytes that are already sent, as a debt.
    ///
    /// - Parameter isRead: false for leased messages.
    /// - Returns: how long a stream should pause.
    func charge(_ token: VerifiedToken, sentBytes: Int, isRead: Bool = true) -> Duration {
        let now = uptime
        token.account?.count(now: now) { $0.responseBytes += sentBytes }
        let rate = rate(of: token)
        let cost = sentBytes / RateLimiter.readBytesPerUnit
        guard rate > 0, cost > 0, !liftsDefaults(token) else { return .zero }
        // Leases harm nobody when space is short, because handling messages is what frees it.
        guard !predatesAllowances(token) || (isRead && Quota.allCases.contains(where: isScarce)) else { return .zero }
        return limiter.withLock { $0.addDebt(cost, to: token.owner, rate: rate, now: now) }
    }

    /// Charges the bytes that a search has read, even if it was forwarded: only this node knows them.
    ///
    /// - Returns: how long the subject's searches must pause. They leave half of the burst to its other requests.
    func charge(scannedBytes: Int, to caller: Caller) -> Duration {
        guard let token = caller.token, case let rate = rate(of: token), rate > 0 else { return .zero }
        let now = uptime
        let cost = scannedBytes / RateLimiter.readBytesPerUnit
        return limiter.withLock { $0.addDebt(cost, to: token.owner, rate: rate, now: now) }
    }

    /// The most that a step of a search may read: two seconds of the rate, so that one step can't overdraw the burst.
    func scanStepBytes(of caller: Caller) -> Int? {
        guard let token = caller.token, case let rate = rate(of: token), rate > 0 else { return nil }
        return 2 * Int(rate) * RateLimiter.readBytesPerUnit
    }

    func refusalOfScan(by caller: Caller) -> Problem? {
        let pause = charge(scannedBytes: 0, to: caller)
        guard pause > .zero, let token = caller.token else { return nil }
        let rate = Int(rate(of: token))
        let seconds = Int((pause / .seconds(1)).rounded(.up))
        let detail =
            "The token's subject has used the part of its rate limit of \(rate) per second that searches may use on "
            + "this node. Continue the search in \(seconds) s, or narrow it with recipient, since or until."
        rateRejections.add(1, ordering: .relaxed)
        return counting(.rateLimited(detail, policy: "rate", limit: rate, retryAfter: seconds), against: token)
    }

    /// A subject gets one more concurrent read for each multiple of this rate.
    private static let ratePerRead: UInt64 = 500

    /// Starts a disk read once it has a permit. One that had to wait gets 429 if those before it have left a debt.
    ///
    /// - Parameter read: must call `release` on its argument when the read is complete.
    func withPermit(
        of caller: Caller,
        read: @escaping @Sendable (ReadPermits?) -> Void,
        refuse: @escaping @Sendable (Problem) -> Void
    ) {
        guard let token = caller.token, let account = token.account else { return read(nil) }
        let rate = rate(of: token)
        guard rate > 0 else { return read(nil) }
        account.reads.acquire(limit: 1 + Int(rate / Self.ratePerRead)) {
            read(account.reads)
        } delayed: { [self] in
            let now = uptime
            do throws(Problem) {
                try limiter.withLock { limiter throws(Problem) in
                    try limiter.charge(0, to: token.owner, rate: rate, now: now)
                }
                read(account.reads)
            } catch {
                rateRejections.add(1, ordering: .relaxed)
                refuse(counting(error, against: token))
                account.reads.release()
            }
        }
    }

    private func rate(of token: VerifiedToken) -> UInt64 {
        token.claims.rate ?? (token.claims.isFromApplication ? limits.rate : 0)
    }

    private func issuerRate(of token: VerifiedToken) -> UInt64 {
        token.claims.prefix != nil && token.claims.isFromApplication ? limits.ratePerIssuer : 0
    }

    package func largestUsers(of resource: SubjectUsage.Resource, limit: Int) -> [SubjectUsage] {
        ledger.largest(by: resource, limit: limit, now: uptime)
    }
}

extension VerifiedToken {
    var account: SubjectAccount? { attachment as? SubjectAccount }

    /// The issuer's key in the rate limiter. No owner has a colon.
    fileprivate var issuerBucket: String { ":" + claims.issuer }
}
