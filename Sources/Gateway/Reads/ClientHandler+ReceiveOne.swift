import HTTPServer
import HTTPTypes
import Messaging
import Node
import Raft
import Replica

/// Gives one message: `GET /messages/{id}`.
extension ClientHandler {
    func receiveOne(_ call: RoutedRequest) throws(Problem) {
        let caller = call.caller
        let exchange = try authorizer?.guardRead(call, staysOpen: false) ?? call.exchange
        try MediaType.requireAcceptsJSON(exchange.request)
        let consistency: Consistency = try call.query.word("consistency") ?? .linearizable
        _ = try call.query.embedsJSON
        let id = try call.messageID()
        try requireSameHistory()
        let status = replica.status
        // Any node that knows about the removal can say so for good.
        if id > 0, id <= status.forgottenThrough {
            throw .noLongerKept("Message \(id) is no longer kept.", status)
        }
        park(exchange)
        let isStaleAllowed = consistency == .stale && status.kind != .witness
        let pending = PendingRequest(exchange, configuration: configuration) { [self] pending in
            readLinearizable(id, as: caller, for: pending)
        }
        let absent: @Sendable () -> Void = { [self] in
            guard status.isRestored || !isStaleAllowed else { return refuse(exchange, .repairing) }
            if isStaleAllowed { return exchange.refuse(Self.noSuchMessage(id, .stale(status))) }
            pending.attempt(pending)
        }
        // Above the applied index, the log may have entries that will never be committed.
        guard id <= status.appliedIndex, status.kind != .witness else { return absent() }
        if isStaleAllowed { return read(id, .stale(status), as: caller, for: exchange, otherwise: absent) }
        // The message may be deleted in entries that this node lacks. Without a primary, it is served as stale.
        replica.read(hold: .zero) { [self] outcome in
            switch outcome {
            case .readable: read(id, .linearizable, as: caller, for: exchange, otherwise: absent)
            case .notAccepted(.notPrimary(let primary)): relay.settle(pending, after: .notPrimary(primary))
            case .notAccepted: read(id, .stale(replica.status), as: caller, for: exchange, otherwise: absent)
            }
        }
    }

    /// Finds out whether a message that this node lacks exists at all.
    private func readLinearizable(_ id: UInt64, as caller: Caller, for pending: PendingRequest) {
        replica.read(hold: pending.hold) { [self] outcome in
            switch outcome {
            case .notAccepted(let reason): relay.settle(pending, after: reason)
            case .readable(let index):
                let absent: @Sendable () -> Void = {
                    pending.exchange.refuse(Self.noSuchMessage(id, .linearizable))
                }
                guard id <= index else { return absent() }
                read(id, .linearizable, as: caller, for: pending.exchange) { [self] in
                    let status = replica.status
                    guard id <= status.forgottenThrough, id > 0 else { return absent() }
                    pending.exchange.refuse(.noLongerKept("Message \(id) is no longer kept.", status))
                }
            }
        }
    }

    private func read(
        _ id: UInt64,
        _ consistency: ConsistencyReport,
        as caller: Caller,
        for exchange: any Responder,
        granted: MemoryReservation? = nil,
        otherwise absent: @escaping @Sendable () -> Void
    ) {
        replica.message(id: id) { [self] result in
            switch result {
            case .success(let message?)
            where caller.mayRead(to: ExactText(message.recipient), from: ExactText(message.sender)):
                respond(to: exchange, with: [message], granted: granted) {
                    response(message, consistency, to: exchange.request)
                } readAgain: {
                    self.read(id, consistency, as: caller, for: exchange, granted: $0, otherwise: absent)
                }
            // Another user's message is reported exactly like a missing one.
            case .success: absent()
            case .failure(.expired(let sender, let recipient))
            where !caller.mayRead(to: ExactText(recipient), from: ExactText(sender)): absent()
            case .failure(let failure): refuse(exchange, failure)
            }
        }
    }

    private func response(_ message: Message, _ consistency: ConsistencyReport, to request: Request) -> Response {
        // The clock reading distinguishes the message from one that had this id before an operator let a node go on
        // alone.
        let tag = "\"\(message.hlc)\""
        let known = request.header(.ifNoneMatch)?.split(separator: ",").map(\.trimmed) ?? []
        let isKnown = known.contains { $0 == "*" || $0 == tag || $0 == "W/\(tag)" }
        var body: [UInt8] = []
        body.append(json: message, embeddingJSON: request.embedsJSON)
        return Response(
            status: isKnown ? .notModified : .ok,
            headers: [
                .contentType: MediaType.json,
                .eTag: tag,
                // The id may be another message's one day. The tag tells them apart.
                .cacheControl: "private, no-cache",
                .consistency: consistency.fieldValue,
            ],
            body: body
        )
    }

    private static func noSuchMessage(_ id: UInt64, _ consistency: ConsistencyReport) -> Problem {
        Problem(
            .noSuchMessage,
            "Message \(id) does not exist.",
            headers: [.consistency: consistency.fieldValue]
        )
    }
}

extension RoutedRequest {
    func messageID() throws(Problem) -> UInt64 {
        let text = pathValues["id"] ?? ""
        guard let id = UInt64(decimalDigits: text) else { throw Query.invalid("id", text, "a numeric message id") }
        return id
    }
}
