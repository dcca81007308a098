import Coding
package import Consumers
import HTTPAPI
import HTTPServer
import HTTPTypes
import Messaging
import Security

extension ConsumerAttempt {
    /// Responds with the result of a change that involves no messages.
    func respond(with result: ConsumerResult, copies: Int) {
        respond {
            let response: Response =
                switch result {
                case .consumer(let consumer, let isNew):
                    .json(text: .object { $0.add(consumer, for: caller) }, status: isNew ? .created : .ok)
                case .extended(let until): .json(text: .object { $0.add("until", until.description) })
                case .count(let count): .json(text: .object { $0.add("count", count) })
                case .done: Response(status: .noContent)
                case .leased, .sent, .stored, .scheduled, .recurring, .hook, .repeated, .moveTask:
                    preconditionFailure("the result has its own response")
                }
            return response.stored(copies: copies)
        }
    }
}

extension [UInt8] {
    mutating func add(_ consumer: Consumer, pushes: PushHistory.Latest? = nil, for caller: Caller) {
        add("name", consumer.name.text)
        for setting in ConsumerSettings.table { add(setting, of: consumer.settings) }
        if let push = consumer.settings.push { add(push, pushes, isAdmin: caller.has(.admin)) }
        add("after", consumer.after)
        add("gap", consumer.gap)
        for (state, count) in consumer.counts.byState { add(state.name, count) }
    }

    private mutating func add(_ setting: ConsumerSetting, of settings: ConsumerSettings) {
        let name = setting.name
        switch setting.kind {
        case .name(let property): add(name, settings[keyPath: property]?.text)
        case .names(let property):
            if !settings[keyPath: property].isEmpty { add(name, settings[keyPath: property].map(\.text)) }
        case .match:
            guard !settings.filter.match.isEmpty else { return }
            append(jsonKey: name)
            self += Self.object { json in
                for (attribute, values) in settings.filter.sortedMatch {
                    json.add(attribute.text, values.map(\.text))
                }
            }
        case .optionalNumber(let property, _): if let number = settings[keyPath: property] { add(name, number) }
        case .flag(let property): add(name, settings[keyPath: property])
        case .number(let property, _): add(name, settings[keyPath: property])
        case .duration(let property, _): add(name, settings[keyPath: property].shortForm)
        case .optionalDuration(let property, _): add(name, settings[keyPath: property]?.shortForm)
        case .durations(let property, _, _): add(name, settings[keyPath: property].map(\.shortForm))
        case .labels: add(name, settings.labels)
        // It depends on the caller, and comes last.
        case .push: break
        }
    }

    private mutating func add(_ push: ConsumerSettings.Push, _ latest: PushHistory.Latest?, isAdmin: Bool) {
        append(jsonKey: "push")
        appendObject { json in
            // Show only the origin to non-admins, because the path of a webhook URL often contains a credential.
            json.add("url", isAdmin ? push.url : PushOrigin(ofURL: push.url)?.description ?? "")
            if push.sendsContent { json.add("body", "content") }
            if let rate = push.rate { json.add("rate", rate) }
            for case (let name, let attempt?) in [("lastSuccess", latest?.success), ("lastFailure", latest?.failure)] {
                json.append(jsonKey: name)
                json.appendObject { attempt.describe(to: &$0, withResponse: isAdmin) }
            }
        }
    }

    mutating func add(_ backlog: Backlog, pushes: PushHistory.Latest? = nil, for caller: Caller) {
        add(backlog.consumer, pushes: pushes, for: caller)
        add("unread", backlog.unread)
        add("backlog", backlog.count)
        add("backlogAgeSeconds", backlog.ageSeconds)
    }

    mutating func add(_ delivery: LeasedMessage) {
        add("lease", delivery.lease.description)
        add("attempt", delivery.attempt)
        add("until", delivery.until.description)
        append(jsonKey: "message")
        append(json: delivery.message, embeddingJSON: true)
    }

    mutating func add(_ open: OpenMessage, message: Message, previewBytes: Int?) {
        add("state", open.state.name)
        add("attempt", open.attempt)
        add("until", orNull: open.state == .dead ? nil : open.until.description)
        add("reason", orNull: open.visibleReason)
        // Older dead letters are stored without their time.
        let hasTimeOfDeath = open.state == .dead && open.until >= message.timestamp
        add("deadSince", hasTimeOfDeath ? open.until.description : nil)
        append(jsonKey: "message")
        append(json: message, previewBytes: previewBytes, embeddingJSON: true)
    }

    mutating func add(_ scheduled: ScheduledDraft) {
        add("scheduled", scheduled.number)
        add("due", scheduled.due.description)
    }
}

extension OpenMessage.State {
    var name: String {
        switch self {
        case .leased: "leased"
        case .waiting: "waiting"
        case .dead: "dead"
        }
    }
}

extension OpenCounts {
    var byState: [(OpenMessage.State, Int)] { [(.leased, leased), (.waiting, waiting), (.dead, dead)] }
}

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
                "The consumer exists for \(filter). Repeat the filter from GET /consumers/NAME, or remove it first."
            )
        case .positionDiffers(let after):
            self.init(.positionDiffers, "The consumer's position is \(after). Read again from there.")
        case .leaseLost(let leases):
            self.init(.leaseLost, "The listed leases are no longer valid. Repeat the request without them.")
            members.leases = leases.map(\.description)
        case .noSuchMessage:
            self.init(.noSuchMessage, "No such message is scheduled. It may already be delivered or cancelled.")
        case .outdatedRead: self.init(.overloaded, "The messages were compacted during the request. Retry it.")
        case .schedulesFull(let recipient):
            self.init(
                .stateFull,
                "The scheduled messages for \(recipient) have no space left. Cancel some, or wait until they are due."
            )
        case .tooManyKeys:
            self.init(.stateFull, "The queue has too many deduplication IDs from the last 5 minutes. Send more slowly.")
        case .noSuchRecurring:
            self.init(.noSuchRecurring, "The recurring message does not exist. GET /recurring lists the existing ones.")
        case .recurringFull(let share): self.init(.stateFull, share.explanation)
        case .updateRejected(let rejection):
            self = rejection.error as? Problem ?? .invalidField("settings", "are invalid: \(rejection.error)")
        case .stateFull:
            self.init(.stateFull, "The consumer state is full. Remove consumers, dead letters or scheduled messages.")
        }
    }
}

extension MessageFilter {
    fileprivate var recipientsText: String {
        if let recipient { return "the recipient \(recipient.text)" }
        if let recipientPrefix { return "the recipient prefix \(recipientPrefix.text)" }
        return recipients.isEmpty ? "any recipient" : "a list of \(recipients.count) recipients"
    }
}
