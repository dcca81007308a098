import HTTPTypes
import TandemBroker
import TandemCoding
import TandemHTTPServer
package import TandemMessageQueries
import TandemThreads

/// A validated `GET /conversations`.
private struct ConversationRead: Sendable {
    var call: RoutedRequest
    let selection: MessageSelection
    let source: any ConversationSource
    let query: ConversationQuery

    private static let usualLimit = 30
    private static let limitMax = 100

    init(_ call: RoutedRequest, from source: any ConversationSource, now: Timestamp) throws(Problem) {
        guard try call.query.one("participant") != nil else {
            let detail = "Add participant=NAME, to say whose conversations to list."
            throw Problem(.invalidParameter, detail, .init(parameter: "participant"))
        }
        self.call = call
        self.source = source
        selection = try MessageSelection(call.query, limitMax: Self.limitMax, now: now)
        var query = ConversationQuery(selection.filter, limit: selection.limit ?? Self.usualLimit)
        query.partnerPrefix = ExactText(try MessageFilter.party("partnerPrefix", call.query) ?? "")
        query.markerPrefix = try MessageFilter.party("markerPrefix", call.query).map { ExactText($0) }
        query.before = selection.before ?? .max
        self.query = query
    }

    func response(with page: ConversationResult, in view: LogView) -> Response {
        var response = call.page(next: ("before", "\(page.nextBefore ?? 1)"), more: page.nextBefore != nil) { json in
            json.add("conversations", objects: page.conversations) { add($1, to: &$0) }
            json.add("position", page.position)
        }
        response.headers[.consistency] = view.consistency.fieldValue
        return response
    }

    private func add(_ conversation: ConversationResult.Conversation, to json: inout [UInt8]) {
        json.add("name", conversation.name.text)
        json.append(jsonKey: "latest")
        json.append(
            json: call.caller.view(of: conversation.latest),
            previewBytes: selection.previewBytes,
            embeddingJSON: selection.embedsJSON
        )
        json.add("seen", conversation.seen)
        json.add("unread", conversation.unread)
        json.add("unreadIsLowerBound", conversation.unreadIsLowerBound)
    }
}

/// `GET /conversations`.
extension MessageHandler {
    /// It needs the scopes of a list with the same filter, because it shows only what such a list has.
    package func listConversations(_ call: RoutedRequest, from conversations: any ConversationSource) throws(Problem) {
        var read = try ConversationRead(call, from: conversations, now: source.time)
        try call.caller.requireRead(read.selection.filter)
        let exchange = try authorizer?.guardRead(call, staysOpen: false) ?? call.exchange
        read.call.exchange = exchange
        park(exchange)
        let barrier = LogRead(target: .list(read.selection), exchange: exchange, begun: .now)
        log.beginRead(barrier, completion: unlessFailed(exchange) { [self, read] in list(read, in: $0, granted: nil) })
    }

    private func list(_ read: ConversationRead, in view: LogView, granted: MemoryReservation?) {
        let (exchange, caller) = (read.call.exchange, read.call.caller)
        withPermit(of: caller, for: exchange) { [self] permit in
            var query = read.query
            query.through = view.through
            query.showsLatestState = view.consistency == .linearizable
            read.source.conversations(query) { [self] result in
                defer { permit?.release() }
                switch result {
                case .success(let page?):
                    respond(to: exchange, of: caller, size: page.approximateBytes, granted: granted) {
                        read.response(with: page, in: view)
                    } readAgain: {
                        self.list(read, in: view, granted: $0)
                    }
                case .success(nil):
                    let detail = "The participant has too many partners or messages for this list. Use GET /messages."
                    exchange.refuse(Problem(.invalidFilter, detail, .init(parameter: "participant")))
                case .failure(let failure): refuse(exchange, failure)
                }
            }
        }
    }
}
