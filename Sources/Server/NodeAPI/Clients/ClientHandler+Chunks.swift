import Dispatch
import HTTPTypes
import TandemHTTPServer
import TandemHTTPTransport
import TandemMessageQueries
import TandemReplica
import TandemSharedAPI

/// Streams on a witness or a stalled node, which lacks the messages: it relays chunks from the primary in sequence.
extension ClientHandler {
    /// How long the primary waits for a message before it sends an empty chunk.
    private static let pieceWait = Duration.seconds(3)
    private static let pieceTimeout = Duration.seconds(6)

    // MARK: The witness

    /// - Parameter resumed: the last event that the client got.
    func forwardChunks(after resumed: EventID?, as form: StreamFormat, to exchange: any Responder) {
        guard let resumed else { return forwardFirstChunk(as: form, to: exchange) }
        let stream = form.respond(to: exchange, at: resumed)
        replica.awaitPrimary(otherThan: nil, within: configuration.hold) { primary in
            guard let primary else { return stream.finish() }
            forwardChunk(of: exchange.request, after: resumed, as: form, from: primary, to: stream)
        }
    }

    /// Responds only once the stream has a position, so that it gets every message that is sent after its 200.
    ///
    /// A stream that fails starts too: browsers reconnect after a stream ends, but never after a 503 or a 504.
    private func forwardFirstChunk(as form: StreamFormat, to exchange: any Responder) {
        let request = exchange.request
        exchange.park(until: configuration.requestTimeout) { form.emptyStream }
        let hangUp = CancellationToken()
        exchange.onHangUp { hangUp.cancel() }
        replica.awaitPrimary(otherThan: nil, within: configuration.hold) { primary in
            guard let primary else { return form.respond(to: exchange, at: nil).finish() }
            let forwarder = node.relay.forwarder
            let cancel = forwarder.send(request, isPiece: true, to: primary, within: Self.pieceTimeout) { result, _ in
                guard case .success(let response) = result, let start = response.endOfChunk else {
                    return form.end(form.respond(to: exchange, at: nil), after: result)
                }
                let stream = form.respond(to: exchange, at: start)
                guard stream.write(response.body, holding: response.reservation) else { return }
                forwardChunk(of: request, after: start, as: form, from: primary, to: stream)
            }
            hangUp.onCancel(cancel)
        }
    }

    private func forwardChunk(
        of request: Request,
        after place: EventID,
        as form: StreamFormat,
        from primary: Primary,
        to stream: any StreamWriting
    ) {
        // Register before sending, because the next chunk may be requested before `send` returns.
        let streamEnd = CancellationToken()
        stream.onEnd { streamEnd.cancel() }
        let forwarder = node.relay.forwarder
        let cancel = forwarder.send(request, after: place, isPiece: true, to: primary, within: Self.pieceTimeout) {
            (result, _) in
            // This node had no memory for the chunk, so retry after a pause and keep the stream open.
            if case .success(let response) = result, response.headers[.primary] == nil {
                return DispatchQueue.global().asyncAfter(deadline: .now() + .seconds(1)) {
                    guard stream.write([], holding: nil) else { return }
                    forwardChunk(of: request, after: place, as: form, from: primary, to: stream)
                }
            }
            guard case .success(let response) = result, let next = response.endOfChunk else {
                return form.end(stream, after: result)
            }
            if response.body.isEmpty, next != place { stream.write(form.place(next), holding: nil) }
            guard stream.write(response.body, holding: response.reservation) else { return }
            stream.whenDrained {
                forwardChunk(of: request, after: next, as: form, from: primary, to: stream)
            }
        }
        streamEnd.onCancel(cancel)
    }

    // MARK: The primary

    /// Responds with the next messages of a stream, as soon as there are any.
    func sendChunk(of read: MessageRead, as form: StreamFormat, from start: StreamStart) {
        let exchange = read.exchange
        let epoch = start.after.epoch
        let embedsJSON = read.selection.embedsJSON
        // The first chunk carries only the stream's start position.
        guard read.resumed != nil, !start.isAfterLoss else {
            let gap = start.isAfterLoss ? form.gap(through: start.after) : []
            return exchange.respond(form.piece(gap, through: start.after))
        }
        let follower = SubscriptionCursor(
            source: replica,
            memory: configuration.server.memory,
            filter: read.selection.filter,
            caller: read.caller,
            watch: read.filterWatch,
            after: start.after.message,
            pageLimit: configuration.listLimitMax
        ) { follower, event in
            switch event {
            case .messages(let batch, _):
                let text = follower.encode(batch, key: "\(form.rawValue)\(epoch)\(embedsJSON)") {
                    form.text(of: batch.messages, epoch: epoch, embeddingJSON: embedsJSON)
                }
                guard let text else { return .pause }
                var response = form.piece(text.bytes, through: EventID(batch.through, epoch: epoch))
                response.reservation = text.reservation
                exchange.respond(response)
            case .forgotten(let index):
                let id = EventID(index, epoch: epoch)
                exchange.respond(form.piece(form.gap(through: id), through: id))
            case .passed: return .proceed
            case .ended: exchange.respond(form.piece([], through: EventID(follower.stop(), epoch: epoch)))
            }
            return .stop
        }
        exchange.onHangUp { follower.stop() }
        exchange.park(until: Self.pieceWait) {
            form.piece([], through: EventID(follower.stop(), epoch: epoch))
        }
        follower.start()
    }
}

extension Response {
    /// The id after which the next chunk starts; nil if this is no chunk.
    fileprivate var endOfChunk: EventID? { status == .ok ? headers[.lastEventID].flatMap { EventID($0) } : nil }
}

extension StreamFormat {
    /// Ends a stream whose chunk has failed.
    fileprivate func end(_ stream: any StreamWriting, after result: Result<Response, HTTPClientError>) {
        guard case .success(let response) = result, response.status == .unauthorized else { return stream.finish() }
        stream.finish(with: unauthorized(response))
    }

    /// A chunk of a stream, for a witness. The next chunk starts after `id`.
    func piece(_ text: [UInt8], through id: EventID) -> Response {
        Response(
            status: .ok,
            headers: [
                .contentType: mediaType, .cacheControl: "no-store", .consistency: "prefix", .lastEventID: "\(id)",
            ],
            body: text
        )
    }
}
