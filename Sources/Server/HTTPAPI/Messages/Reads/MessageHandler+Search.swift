import HTTPTypes
import TandemHTTPServer
import TandemMessageQueries
import TandemThreads

// `GET /messages?contains=TEXT` reads short pages ("steps") as if it followed `next`, and responds with their matches.
// Each step queues for the subject's turn and for a reader thread again, so that other reads can pass.
extension MessageHandler {
    private static let searchTime = Duration.seconds(1)

    /// Returns the read for the first step. Once a step has completed, any error becomes the page so far, and the
    /// client meets the error when it follows `next`.
    func beginSearch(_ read: MessageRead, in view: LogView) -> MessageRead {
        // A node that has forwarded the request must get the page before its own timeout.
        let time = min(Self.searchTime, configuration.requestTimeout / 2)
        let search = SearchProgress(read.selection, until: read.begun + time)
        let request = read.exchange.request
        var read = read
        read.search = search
        read.exchange = TransformingResponder(exchange: read.exchange) { response in
            search.end()
            guard response.status != .ok, let page = search.found else { return }
            response = MessageList(page, of: search.selection).response(to: request, view.consistency)
        }
        read.exchange.onHangUp { search.end() }
        // Park again with the same deadline, so that the timeout passes through the new responder.
        park(read.exchange, longer: read.begun - .now)
        return read
    }

    /// The read for the next step; nil if the search responds with `page`, which ends with `step`.
    func nextStep(of read: MessageRead, after step: QueryResult, in page: QueryResult) -> MessageRead? {
        guard let search = read.search else { return nil }
        let limit = (read.selection.limit ?? configuration.listLimit) - step.messages.count - step.encoded.count
        let isWithinRate = authorizer?.mayScan(read.caller) ?? true
        guard limit > 0, isWithinRate, search.continues(after: page) else { return nil }
        var next = read
        next.selection = read.selection.continuing(after: step)
        next.selection.limit = limit
        return next
    }
}
