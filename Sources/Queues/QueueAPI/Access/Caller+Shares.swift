import TandemBroker
package import TandemConsumers
import TandemSecurity
package import TandemSharedAPI

/// Shares of the consumer state for applications. They are checked against a recent snapshot, so concurrent requests
/// can exceed them slightly.
extension Caller {
    /// The maximum number of consumers in a prefix scope, and of `keep` consumers of a confined token.
    static let consumersMax: Int = 100

    /// Whether the shares apply. They don't to an operator's own tokens.
    package var isTenant: Bool {
        token.map { $0.claims.isFromApplication || $0.claims.prefix != nil } == true && !has(.admin)
    }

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
        let limit = Self.consumersMax
        if let prefix, new.keep, old?.keep != true, snapshot.monitoredCount(inside: prefix) >= limit {
            let detail = "The token's prefix already has \(limit) consumers with keep. Remove one."
            throw .rateLimited(detail, policy: "consumers", limit: limit, retryAfter: 60)
        }
        guard old.map({ new.variableBytes > $0.variableBytes }) ?? true else { return }
        try requireShareOfDefinitions(in: snapshot)
        guard old == nil, consumers(sharingWith: name, in: snapshot).count >= limit else { return }
        let detail = "The token's scope receive-prefix already has \(limit) consumers. Remove one."
        throw .rateLimited(detail, policy: "consumers", limit: limit, retryAfter: 60)
    }

    package func requireShareOfDefinitions(in snapshot: ConsumerSnapshot) throws(Problem) {
        try requireUnreservedSpace(in: snapshot)
        let limit = snapshot.shareOfPrefix(below: ConsumerLimits.stateBytesWarning)
        guard let prefix, snapshot.definitions(inside: prefix).bytes >= limit else { return }
        throw Problem(
            .stateFull,
            "The consumers of the token's prefix have used their share of the state. Remove some."
        )
    }

    /// Limits the open messages of a confined application. The consumer's own are left out, because it has a share too.
    func requireShareOfProgress(for name: ExactText, in snapshot: ConsumerSnapshot, meter: ShareMeter)
        throws(Problem)
    {
        let limit = snapshot.shareOfPrefix(below: ConsumerLimits.stateBytesMax)
        // The whole state is usually smaller than the share, so that nothing needs to be measured.
        guard let prefix, snapshot.state.encodedSize >= limit,
            meter.bytes(inside: prefix, of: snapshot) - snapshot.progressBytes(of: name) >= limit
        else { return }
        let detail =
            "The open messages of the other consumers in the token's prefix have used their share of the state. "
            + "Finish some, or discard dead letters."
        throw .rateLimited(detail, policy: "open", limit: limit, retryAfter: 60)
    }

    /// Limits the deduplication IDs in all FIFO queues of a confined application.
    func requireShareOfSentKeys(in snapshot: ConsumerSnapshot, meter: ShareMeter) throws(Problem) {
        let limit = snapshot.shareOfPrefix(below: ConsumerLimits.stateBytesWarning)
        guard let prefix, snapshot.state.encodedSize >= limit, meter.bytes(inside: prefix, of: snapshot) >= limit
        else { return }
        let detail =
            "The deduplication IDs of the queues in the token's prefix have used their share of the state. "
            + "Retry later: an ID lasts five minutes."
        throw Problem(.stateFull, detail)
    }

    /// Gives all consumers of a prefix scope together as many open messages as a single one can have.
    func requireShareOfOpenMessages(for name: ExactText, in snapshot: ConsumerSnapshot) throws(Problem) {
        let consumers = consumers(sharingWith: name, in: snapshot)
        let limit = ConsumerLimits.openMax
        // The consumer's own messages are left out, so that it can always retry them.
        guard consumers.reduce(0, { $0 + ($1.name == name ? 0 : $1.counts.total) }) >= limit else { return }
        let detail = "The other consumers in the token's scope receive-prefix have \(limit) open messages."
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
        let prefixes = token.claims.scopes.compactMap { scope in
            if case .receivePrefix(let prefix) = scope, name.hasPrefix(prefix) { prefix } else { nil }
        }
        return prefixes.min().map { snapshot.consumers(prefix: $0.text, limit: Self.consumersMax) } ?? []
    }
}

extension ConsumerSnapshot {
    /// A third of the free space, which is a quarter of what the others leave. The minimum keeps a small application
    /// working while others fill the state.
    func shareOfPrefix(below limit: Int) -> Int { max((limit - state.encodedSize) / 3, 1 << 20) }
}

extension ConsumerSettings {
    /// The size of the settings that can grow after a consumer is created.
    fileprivate var variableBytes: Int {
        let labelBytes = labels.reduce(0) { $0 + 4 + $1.key.utf8.count + $1.value.utf8.count }
        return labelBytes + 6 * backoff.count + (deadTo?.text.utf8.count ?? 0)
    }
}
