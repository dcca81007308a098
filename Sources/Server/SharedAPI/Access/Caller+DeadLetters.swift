package import TandemBroker
package import TandemConsumers
import TandemMessageQueries
import TandemSecurity

/// A worker's error can contain the worker's secrets. Senders and the readers of a shared topic must not learn it.
extension Caller {
    /// Whether a caller that may see this consumer also gets its errors and tracebacks.
    package func mayReadErrors(of consumer: Consumer) -> Bool {
        let settings = consumer.settings
        if isWorker(of: consumer.name, with: settings.filter) { return true }
        if hasWithinPrefix(.read(nil)) || mayConsume(settings.filter) { return true }
        return settings.deadTo.map { has(.receive($0)) } ?? false
    }

    /// The message as the caller may see it.
    package func view(of message: Message) -> Message {
        guard let origin = message.dead, !mayReadReason(of: origin, movedTo: message.recipient) else { return message }
        var draft = Draft(copying: message)
        draft.scheduled = message.scheduled
        draft.dead = origin.withoutReason
        return Message(draft, id: message.id, hlc: message.hlc)
    }

    func view(of page: QueryResult) -> QueryResult {
        guard page.mayHaveDeadLetters, !has(.read(nil)) else { return page }
        var visible = page
        for index in page.messages.indices where page.messages[index].hasReason {
            visible.messages[index] = view(of: page.messages[index])
        }
        for index in page.encoded.indices where page.encoded[index].mayBeDeadLetter {
            visible.encoded[index] = view(of: page.encoded[index])
        }
        return visible
    }

    /// Callers from whom the same reasons are withheld get the same batch, so they still share its encodings.
    func view(of batch: NewMessages) -> NewMessages {
        let withheld: [UInt64] = batch.withReasons.compactMap { message in
            guard let origin = message.dead else { return nil }
            return mayReadReason(of: origin, movedTo: message.recipient) ? nil : message.id
        }
        guard !withheld.isEmpty else { return batch }
        return batch.variant(for: "without the reasons of \(withheld)") { view(of: $0) }
    }

    func view(of encoded: EncodedMessage) -> EncodedMessage {
        guard encoded.mayBeDeadLetter else { return encoded }
        var draft = Command.draft(ofOwn: encoded.payload)
        guard let origin = draft.dead, !mayReadReason(of: origin, movedTo: draft.recipient) else { return encoded }
        draft.dead = origin.withoutReason
        var payload = Command.unstampedPayload(of: draft)
        Command.stamp(&payload, with: Command.stamp(of: encoded.payload) ?? .zero)
        return EncodedMessage(id: encoded.id, payload: payload)
    }

    private func mayReadReason(of origin: DeadLetter, movedTo recipient: String) -> Bool {
        [ExactText(recipient), ExactText(origin.recipient)].contains { name in
            has(.receive(name)) || (has(.read(name)) && hasWithinPrefix(.read(nil)))
        }
    }
}

extension EncodedMessage {
    fileprivate var mayBeDeadLetter: Bool { (try? Command.has(.dead, in: payload)) != false }
}

extension DeadLetter {
    package var withoutReason: DeadLetter {
        var origin = DeadLetter(consumer: consumer, id: id, recipient: recipient, attempts: attempts, reason: nil)
        origin.scheduled = scheduled
        return origin
    }
}
