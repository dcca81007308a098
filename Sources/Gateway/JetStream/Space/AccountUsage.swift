import Synchronization
import TandemThreads

/// Asks NATS for the storage limit and the usage of the account.
final class AccountUsage: Sendable {
    /// The reply to `$JS.API.INFO`, or one of its tiers.
    private struct Reply: Decodable {
        struct Limits: Decodable {
            let maxStorage: Int
        }

        let storage: Int
        let limits: Limits
        let tiers: [String: Reply]?
        let error: APIReply.Failure?
    }

    private struct State {
        var reply: Reply?
        var isCurrent = false
        var nextRequest = MonotonicInstant.now
        var backoff: Duration = .seconds(1)
    }

    static let operation: String = "$JS.API.INFO"
    private static let backoffMax: Duration = .seconds(600)

    private let client: NATSClient
    private let state = Mutex(State())

    init(client: NATSClient) { self.client = client }

    var isKnown: Bool { state.withLock { $0.reply != nil } }

    /// Nil unless the account is known to have a limit.
    func latest(replicas: Int) -> SpaceBudget.Account? {
        let (reply, isCurrent) = state.withLock { ($0.reply, $0.isCurrent) }
        guard let reply else { return nil }
        // Unlike the limit of a whole account, that of a tier is for one replica.
        let tier = reply.tiers?["R\(replicas)"]
        let limit = tier.map { min($0.limits.maxStorage, .max / replicas) * replicas } ?? reply.limits.maxStorage
        guard limit > 0 else { return nil }
        // An outdated figure would keep senders out after a cleanup.
        return SpaceBudget.Account(limit: limit, bytes: isCurrent ? (tier ?? reply).storage : 0, replicas: replicas)
    }

    func refresh(completion: @escaping @Sendable () -> Void) {
        guard state.withLock({ $0.nextRequest }) <= .now else { return completion() }
        client.request(Self.operation, until: .now + StreamReader.replyTimeout) { [self] result in
            record((try? result.get()).flatMap { Reply(apiJSON: $0.data) })
            completion()
        }
    }

    private func record(_ reply: Reply?) {
        state.withLock { state in
            guard let reply, reply.error == nil else {
                // The user may lack the permission, and NATS logs an error for each such request.
                if state.reply == nil { state.backoff = min(state.backoff * 2, Self.backoffMax) }
                state.nextRequest = .now + state.backoff
                state.isCurrent = false
                return
            }
            state = State(reply: reply, isCurrent: true)
        }
    }
}
