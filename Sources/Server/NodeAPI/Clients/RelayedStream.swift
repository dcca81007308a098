import Dispatch
import HTTPTypes
package import TandemHTTPServer
import TandemHTTPTransport
import TandemNodeRuntime
package import TandemReplica
package import TandemSharedAPI

/// A stream on a witness or a stalled node, which lacks the messages. It relays chunks from the primary in sequence,
/// which `ChunkSender` produces there.
package struct RelayedStream: RouteHandler {
    private static let pieceTimeout = Duration.seconds(6)

    let node: NodeContext
    private let request: Request
    private let format: StreamFormat

    package init(node: NodeContext, request: Request, format: StreamFormat) {
        self.node = node
        self.request = request
        self.format = format
    }

    func start(_ read: MessageRead) {
        guard !replica.status.historyDiffers else { return read.exchange.refuse(.historyDiffers) }
        guard read.selection.via != nil else { return forwardChunks(after: read.resumed, to: read.exchange) }
        replica.awaitPrimary(otherThan: nil, within: configuration.hold) { primary in
            guard let primary else { return format.respond(to: read.exchange, at: read.resumed).finish() }
            startLink(read, from: primary)
        }
    }

    /// Relays the stream of a link with `via`, unless the primary finds that its consumer has outgrown the token.
    package func startLink(_ read: MessageRead, from primary: Primary) {
        // The token must cover only the filters that the consumer has had since the stream's position.
        var position = read.resumed
        if position == nil, case .after(let id) = read.selection.start { position = EventID(id) }
        probe(read.selection.emptyPageTarget, after: position, on: primary) { response in
            if let response, response.status == .forbidden { return read.exchange.respond(response) }
            forwardChunks(after: read.resumed, to: read.exchange)
        }
    }

    /// Requests a page with the client's token. The response is nil if the primary did not send one.
    package func probe(
        _ target: String,
        after position: EventID?,
        on primary: Primary,
        completion: @escaping @Sendable (Response?) -> Void
    ) {
        var headers = HTTPFields()
        headers[.authorization] = request.authorization
        let pageRequest = Request(
            method: .get,
            target: target,
            path: "/messages",
            headers: headers,
            transport: request.transport
        )
        let timeout = configuration.requestTimeout / 2
        _ = node.relay.forwarder.send(pageRequest, after: position, to: primary, within: timeout) { result, _ in
            completion(try? result.get())
        }
    }

    /// - Parameter resumed: the last event that the client got.
    package func forwardChunks(after resumed: EventID?, to exchange: any Responder) {
        guard let resumed else { return forwardFirstChunk(to: exchange) }
        let stream = format.respond(to: exchange, at: resumed)
        replica.awaitPrimary(otherThan: nil, within: configuration.hold) { primary in
            guard let primary else { return stream.finish() }
            forwardChunk(after: resumed, from: primary, to: stream)
        }
    }

    /// Responds only once the stream has a position, so that it gets every message that is sent after its 200.
    ///
    /// A stream that fails starts too: browsers reconnect after a stream ends, but never after a 503 or a 504.
    private func forwardFirstChunk(to exchange: any Responder) {
        exchange.park(until: configuration.requestTimeout) { format.emptyStream }
        let hangUp = CancellationToken()
        exchange.onHangUp { hangUp.cancel() }
        replica.awaitPrimary(otherThan: nil, within: configuration.hold) { primary in
            guard let primary else { return format.respond(to: exchange, at: nil).finish() }
            let forwarder = node.relay.forwarder
            let cancel = forwarder.send(request, isPiece: true, to: primary, within: Self.pieceTimeout) { result, _ in
                guard case .success(let response) = result, let start = response.endOfChunk else {
                    return format.end(format.respond(to: exchange, at: nil), after: result)
                }
                let stream = format.respond(to: exchange, at: start)
                guard stream.write(response.body, holding: response.reservation) else { return }
                forwardChunk(after: start, from: primary, to: stream)
            }
            hangUp.onCancel(cancel)
        }
    }

    private func forwardChunk(after place: EventID, from primary: Primary, to stream: any StreamWriting) {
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
                    forwardChunk(after: place, from: primary, to: stream)
                }
            }
            guard case .success(let response) = result, let next = response.endOfChunk else {
                return format.end(stream, after: result)
            }
            if response.body.isEmpty, next != place { stream.write(format.place(next), holding: nil) }
            guard stream.write(response.body, holding: response.reservation) else { return }
            stream.whenDrained {
                forwardChunk(after: next, from: primary, to: stream)
            }
        }
        streamEnd.onCancel(cancel)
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
}
