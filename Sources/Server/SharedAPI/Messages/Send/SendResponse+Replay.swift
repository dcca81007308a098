import HTTPTypes
package import TandemBroker
package import TandemHTTPServer
package import TandemMessageQueries

/// Retries of writes that are already stored under their idempotency key.
extension SendResponse {
    /// Reads the stored messages, and responds with `replay(of:)`.
    ///
    /// - Parameter unreadable: responds if the read fails or lacks messages. It must not claim that they were not
    ///   stored. Its argument says whether the read found the first message and reached the end, but lacks others.
    package func replay(
        _ ids: ClosedRange<UInt64>,
        from source: any MessageSource,
        _ durability: Durability,
        to exchange: any Responder,
        after found: [Message] = [],
        unreadable: @escaping @Sendable (_ isPartial: Bool) -> Void
    ) {
        let after = found.last?.id ?? ids.lowerBound - 1
        var query = MessageQuery(after: after, through: ids.upperBound, limit: ids.count)
        query.withExpired = true
        source.page(query) { result in
            guard case .success(let page) = result else { return unreadable(false) }
            guard !page.messages.isEmpty else {
                // Retention removes the first message first, and the key with it. A later retry is then stored.
                let hasFirst = found.first?.id == ids.lowerBound
                let hasEnded = !page.more && page.forgottenThrough == nil
                return unreadable(hasFirst && hasEnded)
            }
            let messages = found + page.messages
            guard messages.count >= ids.count else {
                return replay(ids, from: source, durability, to: exchange, after: messages, unreadable: unreadable)
            }
            exchange.respond { replay(of: messages, durability, to: exchange.request) }
        }
    }

    /// The original response if the retry has the same messages, and a problem otherwise.
    func replay(of messages: [Message], _ durability: Durability, to request: Request) -> Response {
        let drafts = body.drafts()
        guard let difference = Self.difference(between: messages, and: drafts) else {
            return Self.replayed(response(messages, durability))
        }
        let advice = KeyReuseAdvice(originals: messages.map { ($0.sender, $0.recipient) }, drafts: drafts)
        return keyReused(for: difference, advice).response(to: request)
    }

    /// Like `replay(of:)`, for a write whose messages were removed. The response takes their content from the retry.
    package func replay(from stub: KeyStub, _ durability: Durability, to request: Request) -> Response {
        guard stub.matches(body.payloads) else {
            // A stub has no names.
            return keyReused(for: "other messages, from id \(stub.ids.lowerBound)", .sharedKeys).response(to: request)
        }
        return Self.replayed(
            response(ids: stub.ids, durability) { HybridTimestamp(rawValue: stub.stamp.rawValue + UInt64($0)) }
        )
    }

    private static func replayed(_ original: Response) -> Response {
        var response = original
        response.headers[.idempotencyReplayed] = "true"
        return response
    }

    /// The problem for the message at an index of the batch, whose own key was used for something else.
    package func keyReused(for original: String, message: Message?, at index: Int) -> Problem {
        let advice = KeyReuseAdvice(
            originals: message.map { [($0.sender, $0.recipient)] } ?? [],
            drafts: [Command.draft(ofOwn: body.payloads[index])],
            isPartOfBatch: true
        )
        return body.locate(keyReused(for: original, advice), at: index)
    }

    private func keyReused(for original: String, _ advice: KeyReuseAdvice) -> Problem {
        let name = body.keys.isEmpty ? "Idempotency-Key" : "key"
        return Problem(.keyReused, "This \(name) was already used for \(original). \(advice.text)")
    }

    /// Describes how the stored messages differ from those of a retry; nil if they are the same.
    private static func difference(between messages: [Message], and drafts: [Draft]) -> String? {
        guard messages.count == drafts.count else {
            return "a different number of messages (\(messages.count), starting with message \(messages[0].id))"
        }
        for (message, draft) in zip(messages, drafts) {
            if let difference = message.difference(from: draft) {
                return "message \(message.id), which has \(difference)"
            }
        }
        return nil
    }
}
