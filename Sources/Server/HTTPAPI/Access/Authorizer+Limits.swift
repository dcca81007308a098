import HTTPServer
import HTTPTypes
package import Security
import Synchronization
package import TandemAPI

/// Charges requests to their subjects. The node that the client has called does this, not the primary.
extension Authorizer {
    /// Charges for decompressing a body. That work is already done, so a rejected request pays for it too.
    func charge(_ call: RoutedRequest, inflatedBytes: Int) throws(Problem) {
        let request = call.exchange.request
        let paid = RateLimiter.cost(bodyBytes: request.body.count)
        try charge(RateLimiter.cost(bodyBytes: inflatedBytes), paid: paid, isSpent: true, request, call.caller)
    }

    /// Charges the remaining cost of a write. The full cost is known only after the body is parsed.
    package func charge(_ call: RoutedRequest, messages: Int, bodyBytes: Int) throws(Problem) {
        let request = call.exchange.request
        let paid = RateLimiter.cost(bodyBytes: max(bodyBytes, request.body.count))
        try charge(messages, paid: paid, request, call.caller)
    }

    /// An estimate of what a message occupies in the log and the index, besides its own bytes.
    package static let messageOverheadBytes: Int = 64

    /// Takes messages and their idempotency key from the daily allowances.
    package func charge(_ call: RoutedRequest, storedBytes: Int, messages: Int) throws(Problem) {
        guard call.caller.token?.attachment != nil else { return }
        let request: Request = call.exchange.request
        let hasKey: Bool = request.header(.idempotencyKey) != nil
        if hasKey { try paceKey(of: call.caller) }
        guard !request.isForwardedByPeer else { return }
        if hasKey { try take(1, of: .keys, from: call.caller) }
        try take(storedBytes + messages * Self.messageOverheadBytes, of: .stored, from: call.caller)
    }

    /// Takes an amount from the daily allowances on this node, even for a forwarded request.
    package func take(_ amount: Int, of quota: Quota, from caller: Caller) throws(Problem) {
        guard let token = caller.token, let account = token.account else { return }
        let now: Duration = uptime
        do throws(Problem) {
            try account.take(amount, of: quota, limits: allowances(of: quota, for: token), now: now)
        } catch {
            countQuotaRejection(of: account)
            throw error
        }
    }

    /// Forwarded requests count too, so that the primary limits a confined application's keys for the whole cluster.
    private func paceKey(of caller: Caller) throws(Problem) {
        guard let token = caller.token, token.claims.prefix != nil, let account = token.account else { return }
        let limit: Int = allowances(of: .keys, for: token).issuer
        guard limit > 0 else { return }
        do throws(Problem) {
            try account.issuer.paceKey(perDay: limit, burst: limits.keyBurst, now: uptime)
        } catch {
            countQuotaRejection(of: account)
            throw error
        }
    }

    private func countQuotaRejection(of account: SubjectAccount) {
        quotaRejections.add(1, ordering: .relaxed)
        account.count(now: uptime) { $0.rejections += 1 }
    }

    /// Charges a webhook to the token that set its hook, even if it was forwarded: a witness knows no hooks.
    package func charge(webhookBytes bytes: Int, hasKey: Bool, to claims: TokenClaims) throws(Problem) {
        let token: VerifiedToken = verifier.standIn(for: claims)
        try charge(RateLimiter.cost(bodyBytes: bytes), paid: 0, isSpent: false, to: token)
        if hasKey {
            try paceKey(of: .token(token))
            try take(1, of: .keys, from: .token(token))
        }
        try take(bytes + Self.messageOverheadBytes, of: .stored, from: .token(token))
    }

    /// The caller's daily allowances of stored bytes; 0 means no limit.
    package func storedAllowances(of caller: Caller) -> (subject: Int, issuer: Int) {
        guard let token = caller.token, token.account != nil else { return (0, 0) }
        return allowances(of: .stored, for: token)
    }

    private func allowances(of quota: Quota, for token: VerifiedToken) -> (subject: Int, issuer: Int) {
        let claimed: Int? = token.claims.quotas[quota]
        guard token.claims.isFromApplication else { return (claimed ?? 0, 0) }
        return (
            claimed ?? limits.quotasPerSubject[quota] ?? quota.defaults.subject,
            limits.quotasPerIssuer[quota] ?? quota.defaults.issuer
        )
    }

    /// - Parameter paid: 0 for the first charge of a request.
    func charge(_ cost: Int, paid: Int, isSpent: Bool = false, _ request: Request, _ caller: Caller) throws(Problem) {
        guard cost > paid, caller.isLimited, let token = caller.token, !request.isForwardedByPeer else { return }
        try charge(cost, paid: paid, isSpent: isSpent, to: token)
    }

    private func charge(_ cost: Int, paid: Int, isSpent: Bool, to token: VerifiedToken) throws(Problem) {
        let now: Duration = uptime
        if paid == 0 { token.account?.count(now: now) { $0.requests += 1 } }
        let rate: UInt64 = rate(of: token)
        let total: UInt64 = token.claims.prefix != nil && token.claims.isFromApplication ? limits.ratePerIssuer : 0
        do throws(Problem) {
            try limiter.withLock { limiter throws(Problem) in
                if rate > 0 {
                    try limiter.charge(cost, paid: paid, isSpent: isSpent, to: token.owner, rate: rate, now: now)
                }
                guard total > 0 else { return }
                // No owner has a colon.
                let issuer: String = ":" + token.claims.issuer
                try limiter.charge(cost, paid: paid, isOfIssuer: true, to: issuer, rate: total, now: now)
            }
        } catch {
            rateRejections.add(1, ordering: .relaxed)
            token.account?.count(now: now) { $0.rejections += 1 }
            throw error
        }
    }

    /// Returns a responder that charges the size of the response.
    func metering(_ exchange: any Responder, of caller: Caller) -> any Responder {
        guard let token = caller.token, token.account != nil, !exchange.request.isForwardedByPeer else {
            return exchange
        }
        // Leased messages cost as much as written ones, because a nack can copy them to `deadTo`.
        let isLease: Bool = exchange.request.method == .post
        let unit: Int = isLease ? RateLimiter.writtenBytesPerUnit : RateLimiter.readBytesPerUnit
        return TransformingResponder(exchange: exchange) { [self] response in
            _ = charge(token, sentBytes: response.body.count, bytesPerUnit: unit)
        }
    }

    /// Charges bytes that are already sent, as a debt.
    ///
    /// - Returns: how long a stream should pause.
    func charge(_ token: VerifiedToken, sentBytes: Int, bytesPerUnit: Int) -> Duration {
        let now: Duration = uptime
        token.account?.count(now: now) { $0.responseBytes += sentBytes }
        let rate: UInt64 = rate(of: token)
        guard rate > 0, sentBytes >= bytesPerUnit else { return .zero }
        return limiter.withLock { $0.addDebt(sentBytes / bytesPerUnit, to: token.owner, rate: rate, now: now) }
    }

    /// A subject gets one more concurrent read for each multiple of this rate.
    private static let ratePerRead: UInt64 = 500

    /// Starts a disk read in the caller's turn. One that had to wait gets 429 if those before it have left a debt.
    ///
    /// - Parameter read: must call `end` on its argument when the read is complete.
    func inTurn(of caller: Caller, for exchange: any Responder, _ read: @escaping @Sendable (ReadTurns?) -> Void) {
        guard let token = caller.token, let account = token.account else { return read(nil) }
        let rate: UInt64 = rate(of: token)
        guard rate > 0 else { return read(nil) }
        account.reads.begin(limit: 1 + Int(rate / Self.ratePerRead)) {
            read(account.reads)
        } delayed: { [self] in
            let now: Duration = uptime
            do throws(Problem) {
                try limiter.withLock { limiter throws(Problem) in
                    try limiter.charge(0, to: token.owner, rate: rate, now: now)
                }
                read(account.reads)
            } catch {
                rateRejections.add(1, ordering: .relaxed)
                account.count(now: now) { $0.rejections += 1 }
                exchange.refuse(error)
                account.reads.end()
            }
        }
    }

    private func rate(of token: VerifiedToken) -> UInt64 {
        token.claims.rate ?? (token.claims.isFromApplication ? limits.rate : 0)
    }

    package func largestUsers(of resource: SubjectUsage.Resource, limit: Int) -> [SubjectUsage] {
        ledger.largest(by: resource, limit: limit, now: uptime)
    }
}

extension VerifiedToken {
    var account: SubjectAccount? { attachment as? SubjectAccount }
}
