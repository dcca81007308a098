import TandemBroker
import TandemHTTPServer
import TandemMessageQueries
import TandemThreads

/// Long polls: `GET /messages?wait=20s` returns an empty page on timeout, or when the node can no longer learn of new
/// messages.
extension MessageHandler {
    func wait(_ read: MessageRead, after page: QueryResult, _ consistency: ConsistencyReport) {
        let (selection, exchange) = (read.selection, read.exchange)
        let request = exchange.request
        let deadline = read.begun + read.wait
        let limit = selection.limit ?? configuration.listLimit
        let emptyPage: @Sendable (UInt64) -> Response = { position in
            let list = MessageList(QueryResult(messages: [], more: false, scannedThrough: position), of: selection)
            return list.response(to: request, consistency)
        }
        let follower = SubscriptionCursor(for: read, in: self, after: page.scannedThrough, pageLimit: limit) {
            (follower, event) in
            switch event {
            case .messages(let batch, _):
                let list = MessageList(QueryResult(batch, limit: limit), of: selection)
                let key = "\(selection.comesAsLines)\(list.gap ?? 0)\(list.next)"
                let body = follower.encode(batch, count: limit, key: key) { list.body }
                guard let body else { return .pause }
                exchange.respond(list.response(to: request, consistency, body: body.bytes, holding: body.reservation))
                return .stop
            case .passed: return .proceed
            // End the poll with an empty page. The next request reports removed messages, or goes to another node.
            case .forgotten, .ended:
                exchange.respond(emptyPage(follower.stop()))
                return .stop
            }
        }
        exchange.onHangUp { follower.stop() }
        exchange.park(until: max(.zero, deadline - .now)) { emptyPage(follower.stop()) }
        follower.start()
    }
}

extension QueryResult {
    /// A page of new messages, as many as fit.
    fileprivate init(_ batch: NewMessages, limit: Int) {
        let isIntact = batch.messages.count <= limit
        let messages = isIntact ? batch.messages : Array(batch.messages.prefix(limit))
        self.init(
            messages: messages,
            more: !isIntact,
            scannedThrough: isIntact ? batch.through : messages.last?.id ?? batch.through
        )
    }
}
