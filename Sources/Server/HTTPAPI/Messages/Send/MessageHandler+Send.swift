import TandemBroker
package import TandemHTTPServer
import TandemMessageQueries
import TandemSecurity

/// Stores messages that have `deliver`.
package protocol MessageScheduler: Sendable {
    func schedule(_ write: MessageWrite, of call: RoutedRequest) throws(Problem)
}

/// `POST /messages`.
extension MessageHandler {
    /// - Parameter granted: the memory that an earlier attempt waited for and reserved.
    package func send(_ call: RoutedRequest, scheduler: (any MessageScheduler)?, granted: MemoryReservation? = nil)
        throws(Problem)
    {
        let exchange = call.exchange
        let request = exchange.request
        let format = try BodyFormat(request, call.query)
        // The JSON types need no check. Browsers preflight such requests, which a foreign origin fails.
        if !format.isDeclaredJSON { try origins.requireOwnPage(request) }
        let inflated = try inflate(call, chargingTo: granted == nil ? authorizer : nil)
        let body = try MessageBody(inflated ?? request.body, format: format, limits)
        try call.caller.requireSend(body)
        if let authorizer, granted == nil {
            try authorizer.charge(call, messages: body.payloads.count, bodyBytes: (inflated ?? request.body).count)
            try authorizer.charge(call, storedBytes: body.payloadBytes, messages: body.payloads.count)
        }
        let key = try IdempotencyKey.read(from: request, scope: call.caller.token?.owner ?? "")
        let isExpired = body.hasTimes && body.overdue(at: source.time) != nil
        if isExpired, key == nil { throw body.expiryProblem(at: source.time) }
        var reservation = granted
        if granted == nil, body.isBatch || inflated != nil, let cost = expansionCost(of: request, to: body) {
            reservation =
                request.reservation
                ?? configuration.server.memory.reserve(cost, for: .requests, share: call.caller.memoryShare)
            guard reservation?.grow(to: cost) == true else { return send(call, scheduler, afterReserving: cost) }
        }
        let reply = SendResponse(
            body: body,
            preference: Preferences(request.header(.prefer)).return,
            reservation: reservation
        )
        let isPlainJSON = format.isDeclaredJSON && inflated == nil
        let write = MessageWrite(call, reply: reply, key: key, isExpired: isExpired, isPlainJSON: isPlainJSON)
        guard !write.reply.body.isScheduled else {
            guard let scheduler else { throw .notOnThisEngine("The field deliver", .init(field: "deliver")) }
            return try scheduler.schedule(write, of: call)
        }
        park(exchange)
        try log.append(write)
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

    /// The extra memory for a compressed body or many short messages, beyond the reservation for the request's size.
    private func expansionCost(of request: Request, to body: MessageBody) -> Int? {
        let size = body.payloadBytes + 48 * body.payloads.count
        guard size > max(2 * request.body.count, MemoryBudget.exemptBytesMax) else { return nil }
        return size * APIConfiguration.bodyCopies
    }

    /// Waits for memory while holding only the raw request, and then parses it again.
    private func send(_ call: RoutedRequest, _ scheduler: (any MessageScheduler)?, afterReserving bytes: Int) {
        let (request, server) = (call.exchange.request, configuration.server)
        request.reservation?.correct(to: request.body.count)
        server.memory.reserve(bytes, for: .requests, share: call.caller.memoryShare, within: server.memoryWait) {
            [self] reservation in
            do throws(Problem) {
                guard let reservation else { throw Problem(Refusal.overloaded) }
                try send(call, scheduler: scheduler, granted: reservation)
            } catch {
                call.exchange.refuse(error)
            }
        }
    }
}
