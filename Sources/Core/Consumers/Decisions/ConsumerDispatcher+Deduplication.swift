import Messaging

// Stores messages at most once for each key. A key is in the same atomic batch as its message.
extension ConsumerDispatcher {
    /// Returns the id of each message, or of its original.
    func sendOnce(_ messages: [(key: UInt128, payload: [UInt8])], to name: ExactText) throws(ConsumerError) -> [UInt64]
    {
        var added: [SentKey] = []
        var payloads: [[UInt8]] = []
        let ids: [UInt64] = messages.map { key, payload in
            if let id = state.sentKeys.byConsumer[name]?.ids[key] ?? added.first(where: { $0.key == key })?.id {
                return id
            }
            // A batch starts with its messages, and is proposed in the turn of its requests.
            let id: UInt64 = lastIndex + UInt64(1 + batch.messageCount + added.count)
            added.append(SentKey(key: key, id: id, since: trustedNow ?? latestNow))
            payloads.append(payload)
            return id
        }
        guard !added.isEmpty else { return ids }
        guard state.hasSpaceForKeys(of: name) else { throw .tooManyKeys }
        batch.send(payloads)
        write(.rememberKeys(name, added))
        return ids
    }

    /// Forgets a bounded number of keys whose time is over. That can't be undone, so it uses the trusted time.
    func forgetKeys() {
        checksKeys = false
        guard let trustedNow else { return }
        let window: Duration = ConsumerLimits.deduplicationWindow
        var budget: Int = Self.stepsPerTurn
        // Keys from a clock that was far ahead would otherwise drop new messages until that time.
        func isOver(_ sent: SentKey) -> Bool {
            sent.since.adding(window) <= trustedNow || sent.since > trustedNow.adding(window)
        }
        let ends: [(ExactText, UInt64)] = state.sentKeys.byConsumer.compactMap { name, keys in
            let over: [UInt64] = keys.byID.prefix(budget).prefix { isOver($0.value) }.map { $0.key }
            budget -= over.count
            return over.last.map { (name, $0) }
        }
        for (name, id) in ends { write(.forgetKeys(name, through: id)) }
        checksKeys = budget == 0
    }
}
