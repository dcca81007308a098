package import TandemMessageQueries

@testable import TandemBroker

extension FakeReplica {
    /// Ignores deletions and retention rules.
    package func recipients(
        _ query: RecipientQuery,
        completion: @escaping @Sendable (Result<RecipientResult?, ReadFailure>) -> Void
    ) {
        if let failure = read({ $0.readFailure }) { return completion(.failure(failure)) }
        let now = time
        let visible = read { $0.messages }.filter { $0.id <= query.through && !$0.hasExpired(at: now) }
        var latest: [ExactText: Message] = [:]
        for message in visible { latest[ExactText(message.recipient)] = message }
        let wanted = latest.filter { $0.key.hasPrefix(query.prefix) && $0.key > query.after }
        let sorted = wanted.sorted { $0.key < $1.key }
        let listed: [RecipientResult.Recipient] = sorted.prefix(query.limit).map { name, message in
            var draft = Draft(copying: message)
            draft.extras = message.extras
            let payload = Command.message(draft, hlc: message.hlc).payload
            return RecipientResult.Recipient(name: name, latest: EncodedMessage(id: message.id, payload: payload))
        }
        let last = wanted.count > listed.count ? listed.last?.name : nil
        completion(.success(RecipientResult(listed, of: query, endingAt: last)))
    }
}
