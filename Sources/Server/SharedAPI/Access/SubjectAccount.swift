import Synchronization
import TandemAPI
import TandemHTTPServer
import TandemSecurity

/// What all subjects of an issuer use together on this node.
final class IssuerAccount: Sendable {
    let memory: MemoryShare
    let allowances = Mutex<[DailyAllowance]>(Quota.allCases.map { _ in DailyAllowance() })
    let debts = Debts()
    private let recentKeys: Mutex<DailyAllowance> = Mutex(DailyAllowance())

    init(memory: MemoryShare) { self.memory = memory }

    /// Spreads the issuer's daily allowance of idempotency keys over the day, so that it can't displace recent ones.
    func paceKeys(_ count: Int, perDay limit: Int, burst: Int, mayOverdraw: Bool, now: Duration) throws(Problem) {
        let wait = recentKeys.withLock { keys in
            let wait = keys.wait(for: count, limit: limit, burst: burst, now: now.components.seconds)
            if wait == 0 || mayOverdraw { keys.take(count) }
            return wait
        }
        guard wait > 0 else { return }
        if mayOverdraw {
            return debts.add(
                .init(kind: .init(quota: .keys, isOfIssuer: true), limit: limit, end: now + .seconds(wait))
            )
        }
        let detail =
            "The token's issuer uses idempotency keys faster than its allowance of \(limit) a day refills. "
            + "Send more slowly, or in batches that have one Idempotency-Key."
        throw .rateLimited(detail, policy: "issuer-keys", limit: limit, retryAfter: wait)
    }
}

/// What one subject uses on this node. Its cached tokens refer to it.
final class SubjectAccount: Sendable {
    struct Counts {
        var requests = 0
        var rejections = 0
        var taken: [Int] = Quota.allCases.map { _ in 0 }
        var responseBytes = 0
    }

    private struct State {
        var allowances: [DailyAllowance] = Quota.allCases.map { _ in DailyAllowance() }
        /// The end of the hour that `current` covers, since the node started.
        var hourEnd: Duration = .seconds(3600)
        var current = Counts()
        var previous = Counts()

        mutating func advance(to now: Duration) {
            guard now >= hourEnd else { return }
            previous = now < hourEnd + .seconds(3600) ? current : Counts()
            current = Counts()
            hourEnd = .seconds((now.components.seconds / 3600 + 1) * 3600)
        }
    }

    let memory: MemoryShare
    let reads = ReadPermits()
    let debts = Debts()
    let issuer: IssuerAccount
    private let names: (issuer: String, subject: String)
    private let state = Mutex(State())

    init(_ claims: TokenClaims, issuer: IssuerAccount, memoryLimit: Int) {
        names = (claims.issuer, claims.subject)
        self.issuer = issuer
        memory = MemoryShare(limit: memoryLimit, group: issuer.memory)
    }

    var allowanceUsed: Double { state.withLock { $0.allowances[Quota.stored.rawValue].used } }

    func count(now: Duration, _ change: (inout Counts) -> Void) {
        state.withLock { state in
            state.advance(to: now)
            change(&state.current)
        }
    }

    /// Takes the amount from the allowances of both the subject and its issuer, or from neither.
    ///
    /// - Parameters:
    ///   - limits: 0 for none.
    ///   - mayOverdraw: whether an exceeded allowance leaves a debt instead of refusing.
    ///   - isEnforced: whether an exceeded allowance applies now.
    func take(
        _ amount: Int,
        of quota: Quota,
        limits: (subject: Int, issuer: Int),
        mayOverdraw: Bool = false,
        now: Duration,
        isEnforced: (Debts.Kind) -> Bool = { _ in true }
    ) throws(Problem) {
        let seconds = now.components.seconds
        let index = quota.rawValue
        let ofSubject = Debts.Kind(quota: quota, isOfIssuer: false)
        let ofIssuer = Debts.Kind(quota: quota, isOfIssuer: true)
        let waits: (subject: Int, issuer: Int) = state.withLock { state in
            let own = state.allowances[index]
                .wait(for: amount, limit: limits.subject, now: seconds, isEnforced: { isEnforced(ofSubject) })
            guard own == 0 || mayOverdraw else { return (own, 0) }
            let shared = issuer.allowances.withLock { allowances in
                let wait = allowances[index]
                    .wait(for: amount, limit: limits.issuer, now: seconds, isEnforced: { isEnforced(ofIssuer) })
                if limits.issuer > 0, wait == 0 || mayOverdraw { allowances[index].take(amount) }
                return wait
            }
            guard shared == 0 || mayOverdraw else { return (0, shared) }
            if limits.subject > 0 { state.allowances[index].take(amount) }
            state.advance(to: now)
            state.current.taken[index] += amount
            return (own, shared)
        }
        guard waits != (0, 0) else { return }
        let allowances = [(ofSubject, limits.subject, waits.subject), (ofIssuer, limits.issuer, waits.issuer)]
        for (kind, limit, wait) in allowances where wait > 0 {
            guard mayOverdraw else {
                throw .rateLimited(
                    "The token's \(kind.holder) has used its daily allowance of \(limit) \(quota.unit) on this node.",
                    policy: kind.policy,
                    limit: limit,
                    retryAfter: wait
                )
            }
            add(Debts.Debt(kind: kind, limit: limit, end: now + .seconds(wait)))
        }
    }

    func add(_ debt: Debts.Debt) { (debt.kind.isOfIssuer ? issuer.debts : debts).add(debt) }

    func usage(now: Duration) -> SubjectUsage {
        let periods = state.withLock { state in
            state.advance(to: now)
            return [state.previous, state.current]
        }
        var usage = SubjectUsage(issuer: names.issuer, subject: names.subject)
        for counts in periods {
            usage.requests += counts.requests
            usage.rejections += counts.rejections
            usage.storedBytes += counts.taken[Quota.stored.rawValue]
            usage.keys += counts.taken[Quota.keys.rawValue]
            usage.schedules += counts.taken[Quota.schedules.rawValue]
            usage.deletions += counts.taken[Quota.deletions.rawValue]
            usage.responseBytes += counts.responseBytes
        }
        usage.memoryBytes = memory.usedBytes
        return usage
    }
}
