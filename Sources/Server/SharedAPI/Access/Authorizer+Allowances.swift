import Synchronization
import TandemHTTPServer
package import TandemSecurity

/// The daily allowances of subjects and issuers.
extension Authorizer {
    /// An estimate of what a message occupies in the log and the index, besides its own bytes.
    package static let messageOverheadBytes: Int = 64

    /// Takes messages and their idempotency keys from the daily allowances.
    ///
    /// - Parameter keys: how many messages have their own key, which replaces that of the request.
    package func charge(_ call: RoutedRequest, storedBytes: Int, messages: Int, keys: Int = 0) throws(Problem) {
        guard let token = call.caller.token, token.attachment != nil else { return }
        let request = call.exchange.request
        let keys = max(keys, request.header(.idempotencyKey) == nil ? 0 : 1)
        if keys > 0 { try paceKeys(keys, of: token, mayOverdraw: call.settlesLease) }
        guard !request.isForwardedByPeer else { return }
        if keys > 0 { try take(keys, of: .keys, from: call.caller, mayOverdraw: call.settlesLease) }
        let bytes = storedBytes + messages * Self.messageOverheadBytes
        try take(bytes, of: .stored, from: call.caller, mayOverdraw: call.settlesLease)
    }

    /// Takes an amount from the daily allowances on this node, even for a forwarded request.
    ///
    /// - Parameter mayOverdraw: whether an exceeded allowance delays the next lease instead of refusing.
    package func take(_ amount: Int, of quota: Quota, from caller: Caller, mayOverdraw: Bool = false) throws(Problem) {
        guard let token = caller.token, let account = token.account else { return }
        do throws(Problem) {
            try account.take(
                amount,
                of: quota,
                limits: allowances(of: quota, for: token),
                mayOverdraw: mayOverdraw,
                now: uptime,
                isEnforced: { isEnforced($0, for: token) }
            )
        } catch {
            quotaRejections.add(1, ordering: .relaxed)
            throw counting(error, against: token)
        }
    }

    /// Forwarded requests count too, so that the primary limits a confined application's keys for the whole cluster.
    func paceKeys(_ count: Int, of token: VerifiedToken, mayOverdraw: Bool = false) throws(Problem) {
        guard token.claims.prefix != nil, let account = token.account else { return }
        let limit = allowances(of: .keys, for: token).issuer
        guard limit > 0 else { return }
        do throws(Problem) {
            try account.issuer.paceKeys(
                count,
                perDay: limit,
                burst: limits.keyBurst,
                mayOverdraw: mayOverdraw,
                now: uptime
            )
        } catch {
            quotaRejections.add(1, ordering: .relaxed)
            throw counting(error, against: token)
        }
    }

    /// The caller's daily allowances of stored bytes; 0 means no limit.
    package func storedAllowances(of caller: Caller) -> (subject: Int, issuer: Int) {
        guard let token = caller.token, token.account != nil else { return (0, 0) }
        return allowances(of: .stored, for: token)
    }

    private func allowances(of quota: Quota, for token: VerifiedToken) -> (subject: Int, issuer: Int) {
        let claimed = token.claims.quotas[quota]
        guard token.claims.isFromApplication else { return (claimed ?? 0, 0) }
        let defaults: (subject: Int, issuer: Int) = liftsDefaults(token) ? (0, 0) : quota.defaults
        return (
            claimed ?? limits.quotasPerSubject[quota] ?? defaults.subject,
            limits.quotasPerIssuer[quota] ?? defaults.issuer
        )
    }

    /// Whether an exceeded limit refuses now.
    func isEnforced(_ kind: Debts.Kind, for token: VerifiedToken) -> Bool {
        guard let quota = kind.quota, predatesAllowances(token) else { return true }
        let ofSubject = token.claims.quotas[quota] ?? limits.quotasPerSubject[quota]
        let explicit = kind.isOfIssuer ? limits.quotasPerIssuer[quota] : ofSubject
        return explicit != nil || isScarce(quota)
    }

    /// Whether the token is of the kind that is older than the allowances and the charge for responses. Its programs
    /// must keep working, so these defaults apply only while others would suffer.
    func predatesAllowances(_ token: VerifiedToken) -> Bool {
        token.claims.prefix == nil && !providerNames.contains(token.claims.issuer)
    }

    /// For such a token, the rate is the only limit on volume, so an operator who changes it expects no other.
    func liftsDefaults(_ token: VerifiedToken) -> Bool {
        (token.claims.rate != nil || limits.rate == 0) && predatesAllowances(token)
    }
}
