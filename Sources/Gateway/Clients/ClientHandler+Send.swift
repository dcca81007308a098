import HTTPServer
import HTTPTypes
import Messaging
import Node
import Raft
import Replica
import Security

/// Takes messages: `POST /messages`.
extension ClientHandler {
    func send(_ call: RoutedRequest) throws(Problem) { try send(call, granted: nil) }

    /// - Parameter granted: the memory that an earlier attempt has waited for.
    private func send(_ call: RoutedRequest, granted: MemoryReservation?) throws(Problem) {
        let exchange = call.exchange
        let request = exchange.request
        let format = try BodyFormat(request, call.query)
        // Browsers send JSON only after a preflight request, which a foreign origin fails.
        if !format.isJSON { try origins.requireOwnPage(request) }
        let inflated = try inflate(call, chargingTo: granted == nil ? authorizer : nil)
        let body = try MessageBody(inflated ?? request.body, format: format, bodyLimits)
        try MediaType.requireAcceptsJSON(request)
        try call.caller.requireSend(body)
        if let authorizer, granted == nil {
            try authorizer.charge(call, messages: body.payloads.count, bodyBytes: (inflated ?? request.body).count)
        }
        let key = try IdempotencyKey.read(from: request, scope: call.caller.token?.owner ?? "")
        var isRepetition = false
        if let overdue = body.overdue(at: replica.time) {
            guard key != nil else { throw overdue }
            isRepetition = true
        }
        let copies = try copies(call.query)
        var reservation = granted
        if granted == nil, body.isBatch || inflated != nil, let cost = expansionCost(of: request, to: body) {
            reservation = request.reservation ?? configuration.server.memory.reserve(cost, for: .requests)
            guard reservation?.grow(to: cost) == true else { return send(call, afterReserving: cost) }
        }
        let reply = SendResponse(
            body: body,
            preference: Preferences(request.header(.prefer)).return,
            reservation: reservation
        )
        if body.isScheduled { return try schedule(reply, key: key, for: call) }
        let write = PendingWrite(self, reply: reply, key: key, isRepetition: isRepetition, copies: copies)
        var pending = PendingRequest(exchange, hold: configuration.hold, timeout: configuration.requestTimeout) {
            write.propose(for: $0)
        }
        if !format.isJSON || inflated != nil { pending.rewritten = rewrite(request, as: body) }
        guard !lifecycle.isStopping else { return relay.settle(pending, after: .stopping) }
        park(exchange)
        pending.attempt(pending)
    }

    private func inflate(_ call: RoutedRequest, chargingTo authorizer: Authorizer?) throws(Problem) -> [UInt8]? {
        guard call.exchange.request.contentCoding != nil else { return nil }
        var size = 0
        let result = Result { () throws(Problem) in
            try call.exchange.request.inflatedBody(limit: configuration.bodyBytesMax, size: &size)
        }
        if size > 0 { try authorizer?.charge(call, inflatedBytes: size) }
        return try result.get()
    }

    /// The server reserved memory by the size of the request. Compressed or many short messages need more.
    private func expansionCost(of request: Request, to body: MessageBody) -> Int? {
        let size = body.payloadBytes + 48 * body.payloads.count
        guard size > max(2 * request.body.count, MemoryBudget.exemptBytesMax) else { return nil }
        return size * GatewayConfiguration.bodyCopies
    }

    /// Holds only the request while it waits, and then parses it again.
    private func send(_ call: RoutedRequest, afterReserving bytes: Int) {
        let (request, server) = (call.exchange.request, configuration.server)
        request.reservation?.correct(to: request.body.count)
        server.memory.reserve(bytes, for: .requests, within: server.memoryWait) { [self] reservation in
            do throws(Problem) {
                guard let reservation else { throw Problem(Refusal.overloaded) }
                try send(call, granted: reservation)
            } catch {
                call.exchange.refuse(error)
            }
        }
    }

    /// A backup encodes the request now, to keep that work off the replica's thread. The primary rarely needs it.
    private func rewrite(_ request: Request, as body: MessageBody) -> @Sendable () -> Request {
        let limit = configuration.bodyBytesMax
        let prepared = replica.status.role == .leader ? nil : body.jsonRequest(replacing: request, limit: limit)
        return { prepared ?? body.jsonRequest(replacing: request, limit: limit) }
    }

    /// Repeats the answer to a write with the same key, if its messages were the same.
    func repeatReply(
        _ reply: SendResponse,
        ids: ClosedRange<UInt64>,
        copies: Int,
        to exchange: any Responder,
        after found: [Message] = []
    ) {
        var query = MessageQuery(
            after: ids.lowerBound - 1 + UInt64(found.count),
            through: ids.upperBound,
            limit: ids.count
        )
        query.withExpired = true
        replica.page(query) { [self] result in
            // The messages are stored, so no error here may say that they are not.
            guard case .success(let page) = result, !page.messages.isEmpty else {
                return replica.schedules(ids) { result in
                    guard case .success(let scheduled) = result, !scheduled.isEmpty else {
                        return exchange.refuse(.timedOut)
                    }
                    exchange.refuse(
                        Problem(.keyReused, "This Idempotency-Key was already used with deliver. Use a new key.")
                    )
                }
            }
            let messages = found + page.messages
            guard messages.count >= ids.count else {
                return repeatReply(reply, ids: ids, copies: copies, to: exchange, after: messages)
            }
            exchange.respond {
                if let difference = Self.difference(between: messages, and: reply.body.drafts()) {
                    return Problem(
                        .keyReused,
                        "This Idempotency-Key was already used for \(difference). All senders share one set of keys, "
                            + "unless their tokens have different subjects: use a UUID, or "
                            + "prefix the key with the sender's name."
                    ).response(to: exchange.request)
                }
                var response = reply.response(messages, copies: copies)
                response.headers[.idempotencyReplayed] = "true"
                return response
            }
        }
    }

    /// Describes how the stored messages differ from those of a retry; nil if they are the same.
    private static func difference(between messages: [Message], and drafts: [Draft]) -> String? {
        guard messages.count == drafts.count else {
            return "a different number of messages (\(messages.count), starting with message \(messages[0].id))"
        }
        guard let (message, draft) = zip(messages, drafts).first(where: { !$0.isStored(from: $1) }) else { return nil }
        let fields = [
            ("another sender", message.sender, draft.sender), ("another recipient", message.recipient, draft.recipient),
            ("different content", message.content, draft.content),
            ("another content type", "\(message.isJSON)", "\(draft.isJSON)"),
        ]
        let other = message.attributes == draft.attributes ? "another expiry" : "other attributes"
        let difference = fields.first { ExactText($0.1) != ExactText($0.2) }?.0 ?? other
        return "message \(message.id), which has \(difference)"
    }

    /// How many copies this write needs: what the client asks for, but not fewer than the operator wants.
    func copies(_ query: Query) throws(Problem) -> Int {
        let least = configuration.copiesMin
        let asked = try query.number("copies", in: 1...UInt64(UInt16.max)).map(Int.init)
        // Most requests ask for nothing special, and cost no look at the members.
        guard asked != nil || least > 1 else { return least }
        let holders = replica.status.members.count { $0.kind == .voter }
        if let asked, holders > 0, asked > holders {
            let most = holders == 1 ? "1 voter holds" : "\(holders) voters hold"
            throw Problem(
                .tooManyCopies,
                "\(asked) copies were requested, but only \(most) messages.",
                .init(parameter: "copies", limit: holders)
            )
        }
        if holders > 0, least > holders {
            throw Problem(
                .tooFewCopies,
                "This node requires \(least) copies of each message (--min-copies), but the cluster has too few "
                    + "voters: \(holders). Add a node, or restart the nodes with a smaller --min-copies."
            )
        }
        return max(asked ?? 1, least)
    }
}

extension Message {
    /// Whether this message was made of a draft.
    fileprivate func isStored(from draft: Draft) -> Bool { self == Message(draft, id: id, hlc: hlc) }
}
