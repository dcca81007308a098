import HTTPTypes
import TandemThreads

extension ConnectionLoop {
    /// The number of URL parameters that count only with their own length.
    static let parametersMax = 100
    /// What each further parameter adds to the URL's length.
    private static let parameterBytes: Int = 64

    func requestBegan(_ connection: Connection, target: some Collection<UInt8>) {
        environment.counters.requests.add(1)
        connection.phase = .awaitingHead
        do throws(Refusal) {
            connection.target = try validTarget(target)
        } catch {
            connection.targetRefusal = error
        }
        receive(on: connection, until: now + receiveTimeout)
    }

    private func validTarget(_ target: some Collection<UInt8>) throws(Refusal) -> RequestTarget {
        let bytesMax: Int = environment.configuration.urlBytesMax
        guard target.count <= bytesMax else { throw .urlTooLong }
        let separators: Int = target.reduce(0) { $0 + ($1 == UInt8(ascii: "&") ? 1 : 0) }
        let extra: Int = separators + 1 - Self.parametersMax
        guard target.count + extra * Self.parameterBytes <= bytesMax else {
            let rule = "Each after the first \(Self.parametersMax) counts as \(Self.parameterBytes) more bytes"
            throw .badRequest("The URL has too many parameters for its length. \(rule).")
        }
        do { return try RequestTarget(target) } catch { throw .badRequest(error.reason) }
    }

    /// How long a client has to send a whole request.
    var receiveTimeout: Duration {
        isDraining ? environment.configuration.drainReceiveTimeout : environment.configuration.receiveTimeout
    }

    /// Sets the receive deadline, and checks once a second for a stuck upload or a disconnect. The library misses a
    /// disconnect that arrives together with part of the body.
    func receive(on connection: Connection, until end: MonotonicInstant) {
        connection.receiveUntil = end
        setDeadline(connection, min(end, now + .seconds(1)))
    }

    /// Writes a refusal directly to the socket, unless one was sent already, and closes the connection.
    func turnAway(_ connection: Connection, _ refusal: Refusal) {
        if !connection.hasSentRefusal { sendFinalResponse(refusal, to: connection) }
        // Discard unread bytes, or closing would send a reset, which can overtake the refusal.
        _ = connection.socket.discardReceived()
        close(connection)
    }

    /// Called when all headers have arrived. The library closes the connection after a response that is queued at this
    /// stage, which suits refusals.
    func headArrived(_ connection: Connection, _ line: MHDRequestLine) -> Bool {
        guard !connection.hasSentRefusal else { return false }
        let inspected = connection.library.inspectHead(
            of: line,
            headersMax: environment.configuration.headersMax,
            headerBytesMax: environment.configuration.headerBytesMax,
            scratch: &headerScratch,
            buffer: &connection.headerBuffer
        )
        connection.phase = .receiving
        do throws(Refusal) {
            let head = try validHead(connection, method: line.parsedMethod, inspected)
            connection.head = head
            connection.hasChunkedBody = inspected.isChunked
            guard ensureSpaceForResponse(on: connection) else { return false }
            if inspected.announcedBytes == nil, !inspected.isChunked, needsLength(head) { throw .lengthRequired }
            // Reject a health check with a body, which could hold a slot reserved for peers by sending slowly.
            if connection.isServedOnce, inspected.isChunked || (inspected.announcedBytes ?? 0) > 0 {
                throw .tooManyConnections
            }
            guard admitsBody(of: head, inspected, on: connection) else { return true }
            var intake = RequestIntake(
                announcedBytes: inspected.announcedBytes,
                bodyBytesMax: environment.bodyBytesMax,
                buffer: connection.bodyBuffer.take()
            )
            // A chunked body waits for a first reservation, which grows as the body arrives.
            let expected =
                inspected.isChunked
                ? min(RequestIntake.reservedBytesMax, environment.bodyBytesMax) : inspected.announcedBytes
            if let announced = expected, let refusal = reason(toRefuse: announced, on: connection) {
                if refusal == .overloaded, !connection.hasAwaitedMemory, !isDraining, !isStopping {
                    awaitMemory(forBody: announced, on: connection)
                    return true
                }
                // A client that sent `Expect` reads the refusal now. Other clients read the refusal only after sending
                // the body, so discard the body first, unless it is too large.
                let most = environment.bodyBytesMax + RequestIntake.discardedBytesMax
                guard head.headers.value(.expect) == nil, announced <= most else { throw refusal }
                intake.discard(because: refusal)
            }
            connection.intake = intake
            return true
        } catch {
            return refuse(connection, error)
        }
    }

    private func validHead(
        _ connection: Connection,
        method: HTTPRequest.Method?,
        _ inspected: InspectedHead
    ) throws(Refusal) -> RequestHead {
        if let refusal = connection.targetRefusal { throw refusal }
        guard let target = connection.target else { preconditionFailure("headers without a request line") }
        if let refusal = inspected.refusal { throw refusal }
        guard let method else { throw .badRequest("The method is not a valid HTTP token.") }
        return RequestHead(method: method, target: target, headers: HeaderBlock(packed: inspected.packed))
    }

    /// Refuses a request that would take effect without getting a response, and then returns false. Cookies, trailers
    /// and padding can make a request that large within the limits.
    private func ensureSpaceForResponse(on connection: Connection) -> Bool {
        if connection.library.hasSpaceForResponse { return true }
        turnAway(connection, .headersTooLarge)
        return false
    }

    /// A request without a length has no body (RFC 9112 §6.3). If it has a media type, its client probably sends one
    /// anyway, which the handler would not see.
    private func needsLength(_ head: RequestHead) -> Bool {
        [.post, .put, .patch].contains(head.method) && head.headers.value(.contentType) != nil
            && !environment.configuration.mayIgnoreBody(Request(head: head, body: []))
    }

    /// Reserves memory for a body of this length. Returns the reason to refuse it, or nil on success.
    private func reason(toRefuse bytes: Int, on connection: Connection) -> Refusal? {
        guard bytes <= environment.bodyBytesMax else { return .bodyTooLarge(limit: environment.bodyBytesMax) }
        return reserveBody(bytes, for: connection) ? nil : .overloaded
    }

    /// Handles a chunk of the body. Returns false to close the connection.
    func bodyArrived(_ connection: Connection, _ piece: some Collection<UInt8>) -> Bool {
        environment.counters.bodyBytesIn.add(piece.count)
        connection.progress.add(piece.count)
        switch connection.intake?.received(piece) {
        case .proceed:
            // A peer's upload may take any time on a slow link, as long as data keeps arriving.
            if environment.kind == .peers, !isDraining, !connection.hasSentRefusal {
                connection.receiveUntil = now + environment.configuration.receiveTimeout
            }
            // Postpone the check for a stuck upload, which uses up memory.
            if connection.hasChunkedBody { receive(on: connection, until: connection.receiveUntil) }
        case .refuseNow(let refusal):
            sendFinalResponse(refusal, to: connection)
            // Keep reading for another second. Otherwise, a reset could discard the response.
            receive(on: connection, until: now + .seconds(1))
        case .close, nil: return false
        }
        if let received = connection.intake?.body.count, !reserveBody(received, for: connection) {
            connection.intake?.discard(because: .overloaded)
        }
        if connection.reservation != nil, connection.intake?.refusal != nil { connection.reservation = nil }
        return true
    }

    /// The final callback for a request: its body is complete, or its connection was resumed.
    func bodyEndedOrResumed(_ connection: Connection) -> Bool {
        switch connection.phase {
        case .receiving:
            guard !connection.hasSentRefusal else { return false }
            guard let intake = connection.intake, let head = connection.head else { return false }
            connection.intake = nil
            if connection.hasChunkedBody, !ensureSpaceForResponse(on: connection) { return false }
            if case .refuse(let response) = connection.admission { return send(response, on: connection) }
            switch intake.ended() {
            case .handle(let body): return handle(connection, head, body)
            case .refuse(let refusal): return refuse(connection, refusal)
            }
        case .resuming:
            // No response means that the client disconnected. Returning false closes the connection.
            guard let answer = connection.exchange?.takeResponse() else { return false }
            return reply(connection, answer)
        case .idle, .awaitingHead, .awaitingMemory, .handling, .parked, .replying, .streaming, .streamWaiting:
            preconditionFailure("the library called back while \(connection.phase)")
        }
    }

    private func handle(_ connection: Connection, _ head: RequestHead, _ body: [UInt8]) -> Bool {
        // A handler may grow the request's reservation, so the connection keeps that of a small body until the reply.
        let reservation = connection.reservation?.use == .smallBodies ? nil : connection.reservation.take()
        reservation?.correct(to: body.count * environment.configuration.bodyCopies)
        // Drop the body of a GET or HEAD. It has no meaning, and a stream would hold its memory indefinitely.
        let dropsBody = reservation != nil && [.get, .head].contains(head.method)
        let request = Request(
            head: head,
            body: dropsBody ? Array(body.prefix(Request.discardedBodyStartBytes)) : body,
            reservation: dropsBody ? nil : reservation,
            transport: connection.transport,
            attachment: connection.admission?.attachment,
            address: connection.address
        )
        let exchange = Exchange(
            request: request,
            connectionID: connection.id,
            tag: connection.tag,
            deadline: now + environment.configuration.answerTimeout,
            inbox: environment.inbox,
            connectionClosed: environment.connectionClosed
        )
        connection.phase = .handling
        connection.handledAt = now
        connection.bodyBuffer.keep(body)
        connection.exchange = exchange
        environment.handler(exchange)
        if isStopping { _ = exchange.conclude { [refusal = environment.refusal] in refusal(.answerTimeout, nil) } }
        switch exchange.handlerReturned() {
        case .reply(let answer):
            return reply(connection, answer)
        case .suspend:
            park(connection, exchange)
            return true
        }
    }

    private func park(_ connection: Connection, _ exchange: Exchange) {
        connection.phase = .parked
        // Reset the disconnect watch, because the one from an earlier request may already have fired.
        connection.isWatched = false
        // The loop can't handle a response before this suspension, because it does both on this thread.
        suspend(connection)
        setParkedDeadline(connection, exchange)
    }

    private func refuse(_ connection: Connection, _ refusal: Refusal) -> Bool {
        reply(connection, .response(response(to: refusal, on: connection)))
    }

    /// Renders a refusal. A refusal says that the request had no effect, so call this only before the handler runs.
    func response(to refusal: Refusal, on connection: Connection) -> Response {
        precondition(connection.awaitsHead || connection.isReceiving, "a request was refused after its handler ran")
        environment.serverCounters.refused(refusal)
        return environment.refusal(refusal, connection.head?.summary)
    }

    /// Sends the handler's response unchanged, even if memory is short, because it may acknowledge a write.
    func reply(_ connection: Connection, _ answer: Exchange.Reply) -> Bool {
        connection.reservation = nil
        return switch answer {
        case .response(let response): send(response, on: connection)
        case .rendered(let render): send(render(), on: connection)
        case .streamed(let head, let stream): begin(stream, with: head, on: connection)
        }
    }

    func send(_ response: Response, on connection: Connection, isLengthKnown: Bool = true) -> Bool {
        let length = response.body.count
        let serverName = environment.configuration.serverName
        // RFC 9110 §8.6: in a response without a body, Content-Length must match that of the 200 response to GET. The
        // library omits the header only if it closes the connection.
        let omitsLength = !isLengthKnown || (length == 0 && response.status == .notModified)
        let closes = omitsLength || response.closesConnection || isDraining || connection.isServedOnce
        connection.endExchange(status: response.status.code)
        connection.phase = .replying
        connection.endsAfterReply = closes
        if let receipt = response.receipt {
            // Check now whether the client has closed the connection, because the first write would succeed anyway.
            // If so, the write must fail: after a half-close, the client could read what the handler takes back.
            if connection.socket.hasEnded { connection.socket.shutdown() } else { connection.receipt = receipt }
        }
        environment.counters.bodyBytesOut.add(length)
        setDeadline(connection, now + replyTimeout(length))
        if omitsLength { return connection.library.queueHead(response, serverName: serverName) }
        guard length > MemoryBudget.exemptBytesMax, response.mayHaveBody else {
            return connection.library.queue(response, serverName: serverName, closes: closes)
        }
        connection.reservation =
            response.reservation ?? environment.memory.charge(length, to: .responses, share: connection.memoryShare)
        connection.unsent = response.body[...]
        connection.progress = TransferProgress(at: .now)
        return connection.library.queueStream(
            response,
            length: length,
            serverName: serverName,
            closes: closes,
            of: connection
        )
    }

    private func replyTimeout(_ bytes: Int) -> Duration {
        let milliseconds = 1000 * bytes / environment.configuration.replyBytesPerSecondMin
        return isDraining ? sendingTimeout : sendingTimeout + .milliseconds(milliseconds)
    }

    /// How long a client may go without reading. During a drain, how long it has to read the entire response.
    var sendingTimeout: Duration {
        guard isDraining else { return environment.configuration.receiveTimeout }
        // A response that starts late in the drain still gets a short time.
        return max(repliesEnd - now, environment.configuration.drainReplyTimeout / 4)
    }
}
