import HTTPTypes
import TandemHTTPServer
import TandemMessageQueries
import TandemSharedAPI

/// The primary's side of a `RelayedStream`.
struct ChunkSender: RouteHandler {
    /// How long the primary waits for a message before it sends an empty chunk.
    private static let pieceWait = Duration.seconds(3)

    let node: NodeContext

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
        let follower = SubscriptionCursor(for: read, in: messages, after: start.after.message) { follower, event in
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

extension StreamFormat {
    /// A chunk of a stream, for a witness. The next chunk starts after `id`.
    fileprivate func piece(_ text: [UInt8], through id: EventID) -> Response {
        Response(
            status: .ok,
            headers: [
                .contentType: mediaType, .cacheControl: "no-store", .consistency: "prefix", .lastEventID: "\(id)",
            ],
            body: text
        )
    }
}
