import HTTPTypes
import TandemBroker
import TandemHTTPServer
import TandemMessageQueries
import TandemThreads

/// `GET /messages/{id}`.
extension MessageHandler {
    private struct Lookup {
        let id: UInt64
        let consistency: Consistency
        let caller: Caller
        let exchange: any Responder
        let begun = MonotonicInstant.now
    }

    package func receiveOne(_ call: RoutedRequest) throws(Problem) {
        let exchange = try authorizer?.guardRead(call, staysOpen: false) ?? call.exchange
        let consistency: Consistency = try call.query.word("consistency") ?? .linearizable
        _ = try call.query.embedsJSON
        let lookup = Lookup(id: try call.messageID(), consistency: consistency, caller: call.caller, exchange: exchange)
        park(exchange)
        find(lookup, acceptsStale: true)
    }

    private func find(_ lookup: Lookup, acceptsStale: Bool) {
        let id = lookup.id
        let exchange = lookup.exchange
        let target = LogRead.Target.message(id, lookup.consistency, acceptsStale: acceptsStale)
        log.beginRead(LogRead(target: target, exchange: exchange, begun: lookup.begun)) { [self] result in
            switch result {
            case .failure(let failure): refuse(exchange, failure)
            case .success(let view) where id > 0 && id <= view.forgottenThrough:
                exchange.refuse(Self.compacted(lookup, in: view))
            case .success(let view) where id > view.through: exchange.refuse(Self.noSuchMessage(id, view.consistency))
            case .success(let view):
                read(id, in: view, as: lookup.caller, for: exchange) { [self] in
                    // The message is missing. A gateway's view may be old, so check again with a current one.
                    if acceptsStale, view.consistency == .prefix { return find(lookup, acceptsStale: false) }
                    let isRemoved = id > 0 && id <= view.compactedThrough
                    exchange.refuse(
                        isRemoved ? Self.compacted(lookup, in: view) : Self.noSuchMessage(id, view.consistency)
                    )
                }
            }
        }
    }

    private func read(
        _ id: UInt64,
        in view: LogView,
        as caller: Caller,
        for exchange: any Responder,
        granted: MemoryReservation? = nil,
        otherwise absent: @escaping @Sendable () -> Void
    ) {
        withPermit(of: caller, for: exchange) { [self] permit in
            source.message(id: id) { [self] result in
                // Release the permit first, because `absent` may read again.
                permit?.release()
                switch result {
                case .success(let message?)
                where caller.mayRead(to: ExactText(message.recipient), from: ExactText(message.sender)):
                    respond(to: exchange, of: caller, size: message.approximateBytes, granted: granted) {
                        response(caller.view(of: message), view.consistency, to: exchange.request)
                    } readAgain: {
                        self.read(id, in: view, as: caller, for: exchange, granted: $0, otherwise: absent)
                    }
                // Another user's message is reported exactly like a missing one.
                case .success: absent()
                case .failure(.expired(let sender, let recipient))
                where !caller.mayRead(to: ExactText(recipient), from: ExactText(sender)): absent()
                case .failure(.beyondLimit(let message))
                where !caller.mayRead(to: ExactText(message.recipient), from: ExactText(message.sender)): absent()
                case .failure(let failure): refuse(exchange, failure, firstID: view.firstID)
                }
            }
        }
    }

    private func response(_ message: Message, _ consistency: ConsistencyReport, to request: Request) -> Response {
        // Use the clock reading as the ETag, because a forced promotion can reuse an id.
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
                // The id may be reused for another message, so caches must revalidate the ETag.
                .cacheControl: "private, no-cache",
                .consistency: consistency.fieldValue,
            ],
            body: body
        )
    }

    /// A caller that may not read every message can't be told which ones are removed, because it would learn which
    /// of the others are stored.
    private static func compacted(_ lookup: Lookup, in view: LogView) -> Problem {
        guard lookup.caller.mayRead(to: nil, from: nil) else { return noSuchMessage(lookup.id, view.consistency) }
        return .noLongerKept("Message \(lookup.id) is no longer kept.", firstID: view.firstID)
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
    package func messageID() throws(Problem) -> UInt64 {
        let text = pathValues["id"] ?? ""
        guard let id = UInt64(decimalDigits: text) else { throw Query.invalid("id", text, "a numeric message id") }
        return id
    }
}
