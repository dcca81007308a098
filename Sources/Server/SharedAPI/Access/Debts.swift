import Synchronization
import TandemSecurity

/// The limits that a subject or an issuer has exceeded with work that could not be refused. They delay its leases.
final class Debts: Sendable {
    /// One limit.
    struct Kind: Hashable {
        /// Nil for the rate.
        let quota: Quota?
        let isOfIssuer: Bool

        var holder: String { isOfIssuer ? "issuer" : "subject" }
        /// The name in the header `RateLimit`.
        var policy: String { (isOfIssuer ? "issuer-" : "") + (quota?.name ?? "rate") }
    }

    struct Debt {
        let kind: Kind
        let limit: Int
        /// When it is repaid, since the node started.
        let end: Duration
    }

    private let debts = Mutex<[Kind: Debt]>([:])

    func add(_ debt: Debt) {
        debts.withLock { if ($0[debt.kind]?.end ?? .zero) < debt.end { $0[debt.kind] = debt } }
    }

    func open(at now: Duration) -> [Debt] { debts.withLock { $0.values.filter { $0.end > now } } }
}
