import TandemBroker
package import TandemConsumers
import TandemHTTPServer

extension Problem {
    package init(_ error: ConsumerError) {
        switch error {
        case .invalid(let field, let rule): self = .invalidField(field, rule)
        case .noSuchConsumer:
            self.init(.noSuchConsumer, "The consumer does not exist. Create it with PUT /consumers/NAME.")
        case .consumerDiffers(let settings):
            let recipient = settings.filter.recipientsText
            let sender = settings.sender.map { "the sender \($0.text)" } ?? "any sender"
            let filter = "\(recipient) and \(sender)" + (settings.filter.match.isEmpty ? "" : ", with match")
            self.init(
                .consumerDiffers,
                "The consumer exists for \(filter). Repeat that filter, or change it with PATCH /consumers/NAME."
            )
        case .positionDiffers(let after):
            self.init(.positionDiffers, "The consumer's position is \(after). Read again from there.")
        case .leaseLost(let leases):
            self.init(.leaseLost, "The listed leases are no longer valid. Repeat the request without them.")
            members.leases = leases.map(\.description)
        case .noSuchMessage:
            self.init(.noSuchMessage, "No such message is scheduled. It may already be delivered or cancelled.")
        case .outdatedRead: self.init(.overloaded, "The messages were compacted during the request. Retry it.")
        case .stillSearching:
            let cause = "The primary is still searching the stored messages for the consumer's next match."
            self.init(.overloaded, cause + " Retry the request to continue the search.")
        case .schedulesFull(let recipient):
            self.init(
                .stateFull,
                "The scheduled messages for \(recipient) have no space left. Cancel some, or wait until they are due."
            )
        case .noSuchRecurring:
            self.init(.noSuchRecurring, "The recurring message does not exist. GET /recurring lists the existing ones.")
        case .recurringFull(let share): self.init(.stateFull, share.explanation)
        case .tooManyKeys:
            self.init(.stateFull, "The queue has too many deduplication IDs from the last 5 minutes. Send more slowly.")
        case .tooManyDeletions:
            let cause = "Compaction has yet to remove the messages that were deleted earlier."
            self.init(.stateFull, cause + " Wait and retry. If this lasts, check tandem status.")
        case .updateRejected(let rejection):
            self = rejection.error as? Problem ?? .invalidField("settings", "are invalid: \(rejection.error)")
        case .stateFull:
            self.init(.stateFull, "The consumer state is full. Remove consumers, dead letters or scheduled messages.")
        }
    }
}

extension Problem {
    /// Adds the name from the request's path to `noSuchConsumer`, because one worker can use several queues.
    /// A caller with a token also gets the other cause, whether or not the consumer exists.
    func namingConsumer(of request: Request) -> Problem {
        guard type == .noSuchConsumer else { return self }
        var named = self
        let parts = request.encodedPath.utf8.split(separator: UInt8(ascii: "/"))
        if parts.count > 1, parts[0].elementsEqual("consumers".utf8),
            let name = PercentDecoding.decode(parts[1], plusIsSpace: false)
        {
            named.detail = "The consumer does not exist: \(name). Create it with PUT /consumers/NAME."
        }
        if (request.attachment as? AdmittedRequest)?.caller?.token != nil {
            named.detail += " If it exists, the token lacks a scope for it."
        }
        return named
    }
}

extension MessageFilter {
    fileprivate var recipientsText: String {
        if let recipient { return "the recipient \(recipient.text)" }
        if let recipientPrefix { return "the recipient prefix \(recipientPrefix.text)" }
        return recipients.isEmpty ? "any recipient" : "a list of \(recipients.count) recipients"
    }
}

extension RecurringLimits.Share {
    fileprivate var explanation: String {
        switch self {
        case .cluster:
            "The cluster is limited to \(RecurringLimits.countMax) recurring messages and "
                + "\(RecurringLimits.bytesMax >> 20) MiB. Remove some."
        case .issuer: "The application that issued the token has used its share of the recurring messages. Remove some."
        case .subject:
            "The token's subject is limited to \(RecurringLimits.subjectCountMax) recurring messages and "
                + "\(RecurringLimits.subjectBytesMax >> 10) KiB. Remove some."
        }
    }
}
