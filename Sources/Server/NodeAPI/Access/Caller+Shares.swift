import Consumers
import HTTPAPI
import Messaging
import Security

/// Shares of the consumer state for applications. They are checked against a recent snapshot, so concurrent requests
/// can exceed them slightly.
extension Caller {
    /// The maximum number of consumers in a prefix scope, and of `keep` consumers of a confined token.
    static let consumersMax: Int = 100

    /// Whether the shares apply. They don't to an operator's own tokens.
    var isTenant: Bool { token.map { $0.claims.isFromApplication || $0.claims.prefix != nil } == true && !has(.admin) }

    /// Keeps the last part of the state for the operator.
    func requireUnreservedSpace(in snapshot: ConsumerSnapshot) throws(Problem) {
        guard isTenant, snapshot.isNearlyFull else { return }
        throw Problem(.stateFull, "The rest of the consumer state is reserved for the operator's own tokens.")
    }

    func requireShare(
        for name: ExactText,
        from old: ConsumerSettings?,
        to new: ConsumerSettings,
        in snapshot: ConsumerSnapshot
    ) throws(Problem) {
        let limit: Int = Self.consumersMax
        if let prefix, new.keep, old?.keep != true,
            snapshot.monitored.count(where: { $0.name.hasPrefix(prefix) }) >= limit
        {
            let detail: String = "The token's prefix already has \(limit) consumers with keep. Remove one."
            throw .rateLimited(detail, policy: "consumers", limit: limit, retryAfter: 60)
        }
        guard old == nil else { return }
        try requireUnreservedSpace(in: snapshot)
        guard consumers(sharingWith: name, in: snapshot).count >= limit else { return }
        let detail: String = "The token's scope receive-prefix already has \(limit) consumers. Remove one."
        throw .rateLimited(detail, policy: "consumers", limit: limit, retryAfter: 60)
    }

    /// Gives all consumers of a prefix scope together as many open messages as a single one can have.
    func requireShareOfOpenMessages(for name: ExactText, in snapshot: ConsumerSnapshot) throws(Problem) {
        let consumers: [Consumer] = consumers(sharingWith: name, in: snapshot)
        let limit: Int = ConsumerLimits.openMax
        // The consumer's own messages are left out, so that it can always retry them.
        guard consumers.reduce(0, { $0 + ($1.name == name ? 0 : $1.counts.total) }) >= limit else { return }
        let detail: String = "The other consumers in the token's scope receive-prefix have \(limit) open messages."
        throw .rateLimited(
            detail + " Finish some, or discard dead letters.",
            policy: "open",
            limit: limit,
            retryAfter: 60
        )
    }

    /// The consumers of the widest prefix scope that covers the name. `receive:NAME` has only one, and `receive` is
    /// for an application's own services.
    private func consumers(sharingWith name: ExactText, in snapshot: ConsumerSnapshot) -> [Consumer] {
        guard let token, !hasWithinPrefix(.receive(nil)) else { return [] }
        let prefixes: [ExactText] = token.claims.scopes.compactMap { scope in
            if case .receivePrefix(let prefix) = scope, name.hasPrefix(prefix) { prefix } else { nil }
        }
        return prefixes.min().map { snapshot.consumers(prefix: $0.text, limit: Self.consumersMax) } ?? []
    }
}
