import HTTPTypes
import Synchronization
import TandemHTTPServer
import TandemMessageQueries
import TandemThreads

/// `GET /messages?contains=TEXT`. It reads short pages ("steps") as if it followed `next`, and responds with their
/// matches. Each step queues for a read permit and for a reader thread again, so that other reads can pass.
final class Search: Sendable {
    private static let timeMax = Duration.seconds(1)

    private let deadline: MonotonicInstant
    /// The page that the steps so far make together; nil until one has completed.
    private let found = Mutex<QueryResult?>(nil)
    /// Whether the client has left, or has its response.
    private let isOver = Atomic(false)

    init(for listing: Listing) {
        // A node that has forwarded the request must get the page before its own timeout.
        deadline = listing.read.begun + min(Self.timeMax, listing.handler.configuration.requestTimeout / 2)
    }

    /// Once a step has completed, any error becomes the page so far. The client meets the error at `next`.
    func begin(_ listing: Listing) {
        let (read, consistency) = (listing.read, listing.view.consistency)
        let (selection, request) = (read.selection, read.exchange.request)
        var listing = listing
        listing.read.exchange = TransformingResponder(exchange: read.exchange) { [self] response in
            isOver.store(true, ordering: .relaxed)
            guard response.status != .ok, let page = found.withLock({ $0 }) else { return }
            response = MessageList(page, of: selection).response(to: request, consistency)
        }
        read.exchange.onHangUp { [self] in isOver.store(true, ordering: .relaxed) }
        // Park again with the same deadline, so that the timeout passes through the new responder.
        listing.handler.park(listing.read.exchange, longer: read.begun - .now)
        step(listing, over: selection)
    }

    /// - Parameter rest: what remains to be searched, with the number of messages that the page still needs.
    private func step(_ listing: Listing, over rest: MessageSelection) {
        let (authorizer, caller) = (listing.handler.authorizer, listing.read.caller)
        listing.awaitPermit { [self] listing in
            // A read with a reservation repeats a step that has already passed this check.
            if listing.reservation == nil, let refusal = authorizer?.refusalOfScan(by: caller) {
                listing.permit?.release()
                return listing.read.exchange.refuse(refusal)
            }
            var query = listing.query(for: rest)
            query.scanBytesMax = authorizer?.scanStepBytes(of: caller)
            let limit = query.limit
            listing.readPage(query) { [self] matches, action in
                let pause = authorizer?.charge(scannedBytes: matches.scannedBytes, to: caller) ?? .zero
                let page = adding(matches)
                guard action == .readOn, pause == .zero, mayContinue(after: page) else {
                    return listing.perform(action, with: page) { self.step($0, over: rest) }
                }
                found.withLock { $0 = page }
                var next = rest.continuing(after: matches)
                next.limit = limit - matches.count
                step(Listing(handler: listing.handler, read: listing.read, view: listing.view), over: next)
            }
        }
    }

    private func adding(_ matches: QueryResult) -> QueryResult {
        guard let earlier = found.withLock({ $0 }) else { return matches }
        var page = matches
        page.messages = earlier.messages + matches.messages
        page.encoded = earlier.encoded + matches.encoded
        return page
    }

    private func mayContinue(after page: QueryResult) -> Bool {
        // The matches stay in memory between steps, without a reservation.
        page.approximateBytes <= MemoryBudget.exemptBytesMax && .now < deadline && !isOver.load(ordering: .relaxed)
    }
}
