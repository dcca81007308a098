import HTTPTypes
import TandemBroker
import TandemCoding
import TandemConsumers
import TandemHTTPServer
import TandemMessageQueries
import TandemSecurity
import TandemSharedAPI

/// Schedules messages, and inspects and cancels them.
struct ScheduleHandler: QueueRouteHandler, MessageScheduler {
    let queues: QueueContext

    func schedule(_ write: MessageWrite, of call: RoutedRequest) throws(Problem) {
        try schedule(write.drafts, key: write.key, isBatch: write.reply.body.isBatch, for: call)
    }

    func schedule(
        _ drafts: [Draft],
        key: IdempotencyKey?,
        isBatch: Bool,
        with ack: SchedulingAck? = nil,
        for call: RoutedRequest
    ) throws(Problem) {
        let headers: ExtraHeaders? = if ack == nil { nil } else { LeaseReturn.askForLeases }
        try queues.begin(call, isRepeatable: key != nil, extraHeaders: headers) { step in
            step.writer.schedule(drafts, key: key, with: ack) { step, scheduled, copies, isReplay in
                guard !isReplay || scheduled.elementsEqual(drafts, by: { $0.isStored(from: $1) }) else {
                    let originals: [KeyReuseAdvice.Names] = scheduled.map { ($0.draft.sender, $0.draft.recipient) }
                    let advice = KeyReuseAdvice(originals: originals, drafts: drafts).text
                    throw Problem(.keyReused, "This Idempotency-Key was already used for other messages. \(advice)")
                }
                step.respond { Self.accepted(scheduled, isBatch: isBatch, isReplay: isReplay).stored(copies: copies) }
            }
        }
    }

    private static func accepted(_ scheduled: [ScheduledDraft], isBatch: Bool, isReplay: Bool) -> Response {
        var json: [UInt8] = []
        json.appendArray(scheduled) { json, entry in json.appendObject { $0.add(entry) } }
        var response = Response.json(text: isBatch ? json : Array(json.dropFirst().dropLast()), status: .accepted)
        if isReplay { response.headers[.idempotencyReplayed] = "true" }
        return response
    }

    func list(_ call: RoutedRequest) throws(Problem) {
        let (filter, after, limit) = (try call.scheduleFilter(), try call.afterNumber(), try messages.pageLimit(call))
        let previewBytes = try call.query.previewBytes
        guard call.caller.hasWithinPrefix(.read(nil)) || filter.sender.map({ call.caller.has(.sent($0)) }) == true
        else {
            let scope: Scope = filter.sender.map { .sent($0) } ?? .receive(nil)
            throw call.caller.lack(of: scope, least: scope.readOnly)
        }
        try queues.serve(call) { step in
            let snapshot = try await step.snapshot()
            let reservation = try await step.reserve()
            let page = try await step.reader.readSchedules { record in
                // One match beyond the limit tells whether there are more.
                var page = try snapshot.scheduled(
                    matching: filter,
                    after: after,
                    limit: limit + 1,
                    readsMax: max(limit + 1, ConsumerLimits.batchMax),
                    bytesMax: MessageQuery.usualBytesMax,
                    record: record
                )
                page.endAtLastMatch(after: after, limit: limit)
                return page
            }
            let response = call.page(after: "\(page.last)", more: page.more) { json in
                json.add("scheduled", objects: page.drafts) { $0.add(withMessage: $1, previewBytes: previewBytes) }
            }
            return response.holding(reservation)
        }
    }

    func show(_ call: RoutedRequest) throws(Problem) {
        let number = try call.messageID()
        try queues.serve(call) { step in
            let snapshot = try await step.snapshot()
            let reservation = try await step.reserve(responseBytes: configuration.contentBytesMax)
            let entry = try await step.reader.readSchedules { try snapshot.scheduled(number: number, record: $0) }
            guard let entry, call.caller.mayReadPending(entry.draft) else { throw Problem(ConsumerError.noSuchMessage) }
            return .object { $0.add(withMessage: entry) }.holding(reservation)
        }
    }

    /// Cancels one page of the matching schedules, and links to the next one.
    func cancelMatching(_ call: RoutedRequest) throws(Problem) {
        try call.exchange.request.requireNoBody()
        let (filter, after) = (try call.scheduleFilter(), try call.afterNumber())
        guard filter.recipient != nil || filter.sender != nil else {
            throw Problem(
                .invalidParameter,
                "Choose the messages to cancel with recipient=NAME, sender=NAME or both.",
                .init(parameter: "recipient")
            )
        }
        let mayCancel = filter.sender.map { call.caller.has(.post($0)) } ?? call.caller.hasWithinPrefix(.send(nil))
        guard mayCancel else { throw call.caller.lack(of: .send(filter.sender), least: filter.sender.map(Scope.post)) }
        try queues.serve(call, isRepeatable: true) { step in
            let snapshot = try await step.snapshotOnPrimary()
            // Keep only the envelopes, because no memory is reserved for the drafts.
            let (envelopes, last, more) = try await step.reader.readSchedules { record in
                var page = try snapshot.scheduled(
                    matching: filter,
                    after: after,
                    limit: ConsumerLimits.batchMax,
                    bytesMax: MessageQuery.usualBytesMax,
                    record: record
                )
                page.drafts.removeAll { !call.caller.mayCancel($0.draft) }
                page.endAtLastMatch(after: after, limit: ConsumerLimits.batchMax)
                let envelopes = Dictionary(uniqueKeysWithValues: page.drafts.map { ($0.number, $0.draft.envelope) })
                return (envelopes, page.last, page.more)
            }
            let (count, copies) = try await step.commit(TypedRequest.cancelSchedules(envelopes))
            return call.page(after: "\(last)", more: more) { $0.add("count", count) }.stored(copies: copies)
        }
    }

    func cancel(_ call: RoutedRequest) throws(Problem) {
        let number = try call.messageID()
        try queues.serve(call) { step in
            let snapshot = try await step.snapshot()
            let entry = try await step.reader.readSchedules { try snapshot.scheduled(number: number, record: $0) }
            guard let entry, call.caller.mayCancel(entry.draft) else { throw Problem(ConsumerError.noSuchMessage) }
            let request = ConsumerRequest.cancelScheduled(number, entry.draft.envelope)
            return .noContent.stored(copies: try await step.commit(request).copies)
        }
    }
}

extension SchedulePage {
    /// Keeps other users' schedules out of the link. Only a page that has spent its budget ends beyond its last match,
    /// because it must advance.
    fileprivate mutating func endAtLastMatch(after: UInt64, limit: Int) {
        let hasFurtherMatch = drafts.count > limit
        guard hasFurtherMatch || !more else { return }
        drafts = Array(drafts.prefix(limit))
        last = drafts.last?.number ?? after
        more = hasFurtherMatch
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
