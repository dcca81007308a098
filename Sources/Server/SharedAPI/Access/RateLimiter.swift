import HTTPTypes
package import TandemSecurity

/// The limits that each node applies to each token subject of an application. 0 means no limit.
package struct SubjectLimits: Sendable {
    /// Requests per second, unless the token has the claim `rate`.
    package var rate: UInt64 = 100
    /// Open streams and long polls.
    package var streams = 32
    /// Requests per second for all subjects of a confined application, which could otherwise claim any rate.
    package var ratePerIssuer: UInt64 = 5000
    /// Replaces the default daily allowances of a subject, unless its token has the claim `tandem_quota`.
    package var quotasPerSubject: [Quota: Int] = [:]
    /// The same for all subjects of an issuer together. No claim raises them.
    package var quotasPerIssuer: [Quota: Int] = [:]
    /// How far a confined application may get ahead of its allowance of keys. With the default allowance, it then uses
    /// less than half of the cluster's million keys in ten minutes.
    package var keyBurst: Int = 150_000

    package init() {}
}

extension Quota {
    var defaults: (subject: Int, issuer: Int) {
        switch self {
        case .stored: (4 << 30, 256 << 30)
        case .keys, .schedules: (100_000, 50_000_000)
        case .deletions: (100_000, 5_000_000)
        }
    }

    var unit: String {
        switch self {
        case .stored: "stored bytes"
        case .keys: "idempotency keys"
        case .schedules: "days of delay of scheduled messages"
        case .deletions: "deletions"
        }
    }
}

/// A token bucket for each subject, stored as the time at which it will be full again.
struct RateLimiter {
    private(set) var fullAt: [String: Duration] = [:]
    private var pruneAbove = 1024

    /// The capacity of a bucket, expressed as time at its rate.
    private static let burst = Duration.seconds(10)

    /// The bytes that cost as much as one request. Reading is cheaper than writing, which every node repeats.
    static let writtenBytesPerUnit = 16 << 10
    static let readBytesPerUnit = 64 << 10

    /// The cost of a request by its size. A write costs at least its number of messages.
    static func cost(bodyBytes: Int) -> Int { max(1, (bodyBytes + writtenBytesPerUnit - 1) / writtenBytesPerUnit) }

    /// The time in which a bucket regains `cost`. Multiplying a `Duration` would take several times as long.
    private static func time(for cost: Int, at rate: UInt64) -> Duration {
        Duration(attoseconds: Int128(1_000_000_000 / rate * 1_000_000_000) * Int128(cost))
    }

    /// Takes `cost` for work that is already done.
    ///
    /// - Returns: the time until the bucket is half full. A stream that waits this long leaves room for other requests.
    mutating func addDebt(_ cost: Int, to owner: String, rate: UInt64, now: Duration) -> Duration {
        let used = max(.zero, (fullAt[owner] ?? now) - now) + Self.time(for: cost, at: rate)
        fullAt[owner] = now + used
        prune(now: now)
        return max(.zero, used - Self.burst / 2)
    }

    /// Takes `cost` from a bucket even if it is empty.
    ///
    /// - Parameter isWaivable: whether a bucket that is already overdrawn pays nothing.
    /// - Returns: the time until the bucket is no longer overdrawn.
    mutating func overdraw(_ cost: Int, isWaivable: Bool, to owner: String, rate: UInt64, now: Duration) -> Duration {
        func overdraft(fullAt: Duration?) -> Duration { max(.zero, (fullAt ?? now) - now - Self.burst) }
        if !isWaivable || overdraft(fullAt: fullAt[owner]) == .zero {
            _ = addDebt(cost, to: owner, rate: rate, now: now)
        }
        return overdraft(fullAt: fullAt[owner])
    }

    /// Takes `cost` from a bucket. A request that costs more than the burst needs a full bucket, and leaves a debt.
    ///
    /// - Parameters:
    ///   - paid: the part of `cost` that was charged before the body was parsed.
    ///   - isSpent: whether the cost is taken even if the request is rejected.
    ///   - now: a monotonic time.
    mutating func charge(
        _ cost: Int,
        paid: Int = 0,
        isSpent: Bool = false,
        isOfIssuer: Bool = false,
        to owner: String,
        rate: UInt64,
        now: Duration
    ) throws(Problem) {
        let index = fullAt.index(forKey: owner)
        let used = index.map { max(.zero, fullAt.values[$0] - now) } ?? .zero
        let unpaid = Self.time(for: cost - paid, at: rate)
        let wait = used + min(Self.time(for: cost, at: rate), Self.burst) - Self.burst
        guard wait <= Self.time(for: paid, at: rate) else {
            let debt = isSpent ? unpaid : .zero
            fullAt[owner] = now + used + debt
            let holder = isOfIssuer ? "issuer" : "subject"
            throw .rateLimited(
                "The token's \(holder) has exceeded its rate limit of \(rate) per second on this node.",
                policy: isOfIssuer ? "issuer-rate" : "rate",
                limit: Int(rate),
                retryAfter: Int(((wait + debt) / .seconds(1)).rounded(.up))
            )
        }
        if let index {
            fullAt.values[index] = now + used + unpaid
            return
        }
        fullAt[owner] = now + used + unpaid
        prune(now: now)
    }

    private mutating func prune(now: Duration) {
        guard fullAt.count > pruneAbove else { return }
        fullAt = fullAt.filter { $0.value > now }
        pruneAbove = max(1024, 2 * fullAt.count)
    }
}

extension Problem {
    package static func rateLimited(_ detail: String, policy: String, limit: Int, retryAfter seconds: Int) -> Problem {
        let headers: HTTPFields = [.retryAfter: "\(seconds)", .rateLimit: "\"\(policy)\";r=0;t=\(seconds)"]
        return Problem(.rateLimited, detail, .init(limit: limit), headers: headers)
    }
}
