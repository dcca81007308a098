import Coding
import Consumers
import HTTPAPI
import HTTPServer
import HTTPTypes
import MessageQueries
import Messaging
import Security

/// Scheduled delivery, and the deletion of scheduled and stored messages.
extension ClientHandler: MessageScheduler {
    func schedule(_ write: MessageWrite, of call: RoutedRequest) throws(Problem) {
        let reply = write.reply
        let key = write.key
        let drafts = write.drafts
        try begin(call, isRepeatable: key != nil) { step in
            step.schedule(drafts, key: key) { step, scheduled, copies, isReplay in
                try step.respond(
                    with: scheduled,
                    for: drafts,
                    isBatch: reply.body.isBatch,
                    copies: copies,
                    isReplay: isReplay
                )
            }
        }
    }

    /// Performs an ack whose `send` has `deliver`.
    func acknowledge(
        _ call: RoutedRequest,
        _ ack: ConsumerOperation,
        scheduling drafts: [Draft],
        key: IdempotencyKey?,
        next: ConsumerOperation?
    ) throws(Problem) {
        let name: ExactText = try call.consumerName()
        try begin(call, isRepeatable: key != nil) { step in
            step.schedule(drafts, key: key, lease: next) {
                .consumer(name, .scheduling($0, with: ack), visible: call.caller.visibleFilters)
            } reply: { step, scheduled, copies, isReplay in
                try step.respond(with: scheduled, for: drafts, isBatch: true, copies: copies, isReplay: isReplay)
            }
        }
    }

    func listScheduled(_ call: RoutedRequest) throws(Problem) {
        let (filter, after, limit) = (try call.scheduleFilter(), try call.afterNumber(), try pageLimit(call))
        let previewBytes: Int? = try call.query.previewBytes
        guard call.caller.hasWithinPrefix(.receive(nil)) || filter.sender.map({ call.caller.has(.sent($0)) }) == true
        else {
            throw .scopeMissing(filter.sender.map { .sent($0) } ?? .receive(nil))
        }
        try readConsumers(call) { [self] step, snapshot in
            step.reserve(MessageQuery.usualBytesMax, in: configuration.server.memory, for: .responses) { reservation in
                step.readSchedules { record in
                    try snapshot.scheduled(
                        matching: filter,
                        after: after,
                        limit: limit,
                        readsMax: max(limit, ConsumerLimits.batchMax),
                        bytesMax: MessageQuery.usualBytesMax,
                        record: record
                    )
                } then: { page in
                    let response = call.page(after: "\(page.last)", more: page.more) { json in
                        json.add("scheduled", objects: page.drafts) {
                            $0.add(withMessage: $1, previewBytes: previewBytes)
                        }
                    }
                    step.respond { response.holding(reservation) }
                }
            }
        }
    }

    func showScheduled(_ call: RoutedRequest) throws(Problem) {
        let number: UInt64 = try call.messageID()
        let bytesMax: Int = configuration.contentBytesMax
        try readConsumers(call) { [self] step, snapshot in
            step.reserve(bytesMax, in: configuration.server.memory, for: .responses) { reservation in
                step.readSchedules { record in
                    try snapshot.scheduled(number: number, record: record)
                } then: { entry in
                    guard let entry, call.caller.mayReadPending(entry.draft) else {
                        throw Problem(ConsumerError.noSuchMessage)
                    }
                    step.respond { Response.json(text: .object { $0.add(withMessage: entry) }).holding(reservation) }
                }
            }
        }
    }

    /// Cancels one page of the matching schedules, and links to the next one.
    func cancelMatchingScheduled(_ call: RoutedRequest) throws(Problem) {
        let (filter, after) = (try call.scheduleFilter(), try call.afterNumber())
        guard filter.recipient != nil || filter.sender != nil else {
            throw Problem(
                .invalidParameter,
                "Choose the messages to cancel with recipient=NAME, sender=NAME or both.",
                .init(parameter: "recipient")
            )
        }
        if filter.sender != nil || !call.caller.hasWithinPrefix(.send(nil)) {
            try call.caller.require(.send(filter.sender))
        }
        try MediaType.requireAcceptsJSON(call.exchange.request)
        try begin(call, isRepeatable: true) { step in
            step.onPrimary { step.read { step.cancelSchedules(matching: filter, after: after, in: $0, for: call) } }
        }
    }

    func cancelScheduled(_ call: RoutedRequest) throws(Problem) {
        let number = try call.messageID()
        try readConsumers(call) { step, snapshot in
            step.readSchedules { record in
                try snapshot.scheduled(number: number, record: record)
            } then: { entry in
                guard let entry, call.caller.denial(of: entry.draft) == nil else {
                    throw Problem(ConsumerError.noSuchMessage)
                }
                step.perform(.cancelScheduled(number), then: step.respond(with:copies:))
            }
        }
    }

    func deleteMessage(_ call: RoutedRequest) throws(Problem) {
        let id = try call.messageID()
        let missing = Problem(.noSuchMessage, "Message \(id) does not exist.")
        try readConsumers(call) { step, snapshot in
            guard id <= snapshot.log.applied else { throw missing }
            step.replica.message(id: id) { result in
                step.run {
                    let names: (String, String)? =
                        switch result {
                        case .failure(.expired(let sender, let recipient)): (sender, recipient)
                        default: try result.get().map { ($0.sender, $0.recipient) }
                        }
                    guard let (sender, recipient) = names, call.caller.maySend(from: sender, to: ExactText(recipient))
                    else { throw missing }
                    step.charge(1, of: .deletions) {
                        step.perform(.deleteMessage(id), then: step.respond(with:copies:))
                    }
                }
            }
        }
    }
}

extension ConsumerAttempt {
    fileprivate func respond(
        with scheduled: [ScheduledDraft],
        for drafts: [Draft],
        isBatch: Bool,
        copies: Int,
        isReplay: Bool
    ) throws(Problem) {
        guard !isReplay || scheduled.elementsEqual(drafts, by: { $0.isStored(from: $1) }) else {
            throw Problem(.keyReused, "This Idempotency-Key was already used for other messages. Use a new key.")
        }
        respond {
            var json: [UInt8] = []
            json.appendArray(scheduled) { json, entry in json.appendObject { $0.add(entry) } }
            var response = Response.json(text: isBatch ? json : Array(json.dropFirst().dropLast()), status: .accepted)
            if isReplay { response.headers[.idempotencyReplayed] = "true" }
            return response.stored(copies: copies)
        }
    }

    fileprivate func cancelSchedules(
        matching filter: MessageFilter,
        after: UInt64,
        in snapshot: ConsumerSnapshot,
        for call: RoutedRequest
    ) {
        readSchedules { record in
            let page: SchedulePage = try snapshot.scheduled(
                matching: filter,
                after: after,
                limit: ConsumerLimits.batchMax,
                bytesMax: MessageQuery.usualBytesMax,
                record: record
            )
            let numbers: [UInt64] = page.drafts.filter { caller.denial(of: $0.draft) == nil }.map(\.number)
            return (numbers: numbers, last: page.last, more: page.more)
        } then: { page in
            perform(.cancelSchedules(page.numbers)) { result, copies in
                guard case .count(let count) = result else { preconditionFailure("a cancellation returns a count") }
                respond {
                    call.page(after: "\(page.last)", more: page.more) { $0.add("count", count) }.stored(copies: copies)
                }
            }
        }
    }
}

extension RoutedRequest {
    /// Matches only recipients inside the caller's prefix.
    fileprivate func scheduleFilter() throws(Problem) -> MessageFilter {
        var filter = MessageFilter(
            recipient: try MessageFilter.party("recipient", query),
            sender: try MessageFilter.party("sender", query)
        )
        if let recipient = filter.recipient {
            try caller.requireInsidePrefix(recipient)
        } else {
            filter.recipientPrefix = caller.prefix
        }
        return filter
    }
}

extension [UInt8] {
    fileprivate mutating func add(withMessage entry: ScheduledDraft, previewBytes: Int? = nil) {
        add(entry)
        append(jsonKey: "message")
        append(json: entry.submitted, previewBytes: previewBytes, embeddingJSON: true)
    }
}

extension ScheduledDraft {
    /// The draft without the fields that describe its schedule.
    fileprivate var submitted: Draft {
        var draft = draft
        (draft.scheduled, draft.deliver) = (nil, nil)
        return draft
    }

    fileprivate func isStored(from other: Draft) -> Bool {
        if case .at(let time) = other.deliver, time > due { return false }
        var draft = submitted
        draft.deliver = other.deliver
        return draft == other
    }
}
