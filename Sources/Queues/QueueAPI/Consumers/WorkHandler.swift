import HTTPTypes
import TandemBroker
import TandemConsumers
import TandemHTTPServer
import TandemNodeRuntime
import TandemSecurity
import TandemSharedAPI

/// The actions on a consumer: lease, ack, nack, release, extend and seek.
struct WorkHandler: QueueRouteHandler {
    let queues: QueueContext

    func lease(_ call: RoutedRequest) throws(Problem) {
        let name = try call.consumerName()
        let (count, duration) = try messages.leaseRequest(in: call)
        let worker = try call.workerName()
        // Safe to repeat: the leases of a lost response are released or expire, and the messages are delivered again.
        try queues.begin(call, isRepeatable: true, extraHeaders: LeaseReturn.askForLeases) { step in
            step.leases.lease(from: name, max: count, for: duration, wait: step.wait, worker: worker) { deliveries in
                let isHeldBack = deliveries.isEmpty && step.replica.recentConsumers.isHeldBack(name)
                return .object { json in
                    json.add("deliveries", objects: deliveries) { $0.add($1) }
                    json.add("heldBack", isHeldBack ? NodeQueues.explanation(ofHeldBack: name) : nil)
                }
            }
        }
    }

    func acknowledge(_ call: RoutedRequest) throws(Problem) {
        let ack = try messages.ackRequest(in: call)
        var limited = call
        if ack.next != nil, authorizer?.isInDebt(call.caller) == true {
            limited.exchange = ack.withholdingNext(from: call.exchange)
            return try acknowledge(limited)
        }
        if ack.through != nil, ack.send != nil {
            // It needs no lease, so delaying leases would not limit what it sends.
            limited.settlesLease = false
            try authorizer?.requireNoDebt(call.caller)
        }
        try acknowledge(ack, in: limited)
    }

    private func acknowledge(_ ack: AckRequest, in call: RoutedRequest) throws(Problem) {
        let handled: HandledMessages =
            if let through = ack.through { .through(through, from: ack.from) } else { .leases(ack.leases) }
        let worker = ack.next == nil ? nil : try call.workerName()
        let next: ConsumerOperation? = ack.next.map { .lease(max: $0.count, duration: $0.duration, worker: worker) }
        let key = try IdempotencyKey.read(from: call.exchange.request, scope: call.caller.token?.owner ?? "")
        guard let source = ack.send else {
            let name = try call.consumerName()
            let visible = call.caller.usableConsumers
            return try queues.begin(call, isRepeatable: ack.from == nil, extraHeaders: LeaseReturn.askForLeases) {
                step in
                step.skipped.countLost(of: name, through: handled.lastID) { lost in
                    let ack = ConsumerRequest.consumer(name, handled.ack(lost: lost), visible: visible)
                    step.acks.acknowledge(.ignoringResult(of: ack), next: next) { step, _, copies in
                        step.respond { .noContent.stored(copies: copies) }
                    }
                }
            }
        }
        let body = try MessageBody(nested: source, messages.limits)
        try acknowledge(handled, in: call, sending: body, key: key, next: next)
    }

    private func acknowledge(
        _ handled: HandledMessages,
        in call: RoutedRequest,
        sending body: MessageBody,
        key: IdempotencyKey?,
        next: ConsumerOperation?
    ) throws(Problem) {
        let request = call.exchange.request
        try call.caller.requireSend(body)
        try authorizer?.charge(call, messages: body.payloads.count, bodyBytes: request.body.count)
        try authorizer?.charge(call, storedBytes: body.payloadBytes, messages: body.payloads.count)
        if key == nil, let overdue = body.overdue(at: replica.time) { throw overdue }
        let name = try call.consumerName()
        guard !body.isScheduled else {
            let ack = (consumer: name, handled: handled, next: next)
            return try ScheduleHandler(queues: queues).schedule(
                body.drafts(),
                key: key,
                isBatch: true,
                with: ack,
                for: call
            )
        }
        let payloads = Command.adding(key, to: body.payloads)
        let visible = call.caller.usableConsumers
        let reply = SendResponse(body: body, preference: Preferences(request.header(.prefer)).return, reservation: nil)
        try queues.begin(call, isRepeatable: key != nil, extraHeaders: LeaseReturn.askForLeases) { step in
            step.skipped.countLost(of: name, through: handled.lastID) { lost in
                let change = TypedOperation.ack(handled, sending: payloads, lost: lost).on(name, visible: visible)
                step.acks.acknowledge(change, key: key, next: next) { step, result, copies in
                    switch result {
                    case .new(let sent):
                        step.respond { reply.response(ids: sent.ids, .synced(copies: copies)) { sent.stamps[$0] } }
                    case .repeated(let ids): node.log.replay(reply, ids: ids, copies: copies, to: step.pending.exchange)
                    }
                }
            }
        }
    }

    /// Handles a nack, a release or an extension.
    func change(_ change: LeaseChange) -> Route.Handler {
        { call throws(Problem) in
            let operation = try messages.operation(change, in: call)
            guard case .extend(let leases, let duration) = operation else {
                return try queues.perform(.ignoringResult(of: operation), for: call, isRepeatable: true) { .noContent }
            }
            try queues.perform(.extend(leases, duration: duration), for: call, isRepeatable: true) { until in
                .object { $0.add("until", until.description) }
            }
        }
    }

    func seek(_ call: RoutedRequest) throws(Problem) {
        let fields = try messages.fields(of: call, JSONFields.seekNames, example: #"{"after":0}"#)
        let (position, skip) = try fields.seek()
        let name = try call.consumerName()
        let last = position.lastID
        try queues.serve(call) { step in
            let snapshot = try await step.snapshotOnPrimary()
            try call.caller.requireSeek(of: name, to: position, in: snapshot)
            let unread =
                skip == false ? Departures() : await step.skipped.countSkipped(of: name, in: snapshot, through: last)
            var listed = UnreadJobs()
            var hidden: (UInt64, [UInt64]) = (0, [])
            if let consumer = try? call.caller.consumer(name, in: snapshot) {
                if skip == true {
                    listed = await step.skipped.listUnread(of: consumer, in: snapshot, through: last)
                } else if position != .latest {
                    let replay = ReplayGuard(queue: consumer, snapshot: snapshot, step: step)
                    try await replay.requireNoDroppedJob(after: last)
                    hidden = await HiddenJobs(of: consumer, in: snapshot, step).seek(to: last)
                }
            }
            let seek = ConsumerOperation.seek(
                position,
                skip: skip,
                unread: unread,
                listed: listed,
                hidden: hidden,
                countedIn: snapshot
            )
            let request = ConsumerRequest.consumer(name, seek, visible: call.caller.usableConsumers)
            let copies = try await step.commit(request) { try step.retry(ifOutdated: $0) }.copies
            return .noContent.stored(copies: copies)
        }
    }
}

extension ConsumerOperation.Position {
    fileprivate var lastID: UInt64 { if case .after(let id) = self { id } else { .max } }
}

extension Caller {
    /// A consumer replays its unfinished periods with their own filters, so a seek needs the scopes for those too.
    func requireSeek(of name: ExactText, to position: ConsumerOperation.Position, in snapshot: ConsumerSnapshot) throws
    {
        guard let consumer = try? viewedConsumer(name, in: snapshot) else { return }
        try requireEarlierFilters(of: consumer, after: max(position.lastID, snapshot.state.retentionHold(of: name)))
    }
}

extension RoutedRequest {
    /// The name that a worker gives itself in a header.
    fileprivate func workerName() throws(Problem) -> String? {
        guard let name = exchange.request.header(.worker), !name.isEmpty else { return nil }
        let limit = ConsumerLimits.workerBytesMax
        guard name.utf8.count <= limit, name.utf8.allSatisfy({ (0x20...0x7E).contains($0) }) else {
            throw .invalidField("Tandem-Worker", "must have at most \(limit) printable ASCII characters")
        }
        return name
    }
}
