import TandemBroker
import TandemHTTPServer
import TandemMessageQueries

/// A `GET /messages` in progress whose response is one page: a plain list, a long poll or a search.
///
/// Each stage continues with the next in a callback:
/// 1. `serve` waits for the read barrier, which fixes `view`.
/// 2. `findRange` turns the selection's times into IDs.
/// 3. `awaitPermit` waits until the subject may read the disk. A `Search` repeats the stages 3 and 4 for each step.
/// 4. `readPage` reads a page, and chooses a `PageAction`.
/// 5. `perform` reports a gap, hands an empty long poll to `MessageHandler.wait`, or passes the page on.
/// 6. `MessageHandler.respond` reserves memory, and renders the page.
///
/// If a consumer's filter has changed during stage 4, the request restarts before stage 1 with the new filter. If no
/// memory is free in stage 5 or 6, the page is dropped, and the request restarts at stage 3 once it has a reservation.
struct Listing: Sendable {
    let handler: MessageHandler
    var read: MessageRead
    let view: LogView
    /// The memory for a page that is read a second time, because none was free at first.
    var reservation: MemoryReservation?
    /// The subject's permit to read the disk. `readPage` releases it.
    var permit: ReadPermits?

    /// Responds to an authorized read.
    static func serve(_ read: MessageRead, with handler: MessageHandler) {
        let barrier = LogRead(target: .list(read.selection), exchange: read.exchange, begun: read.begun)
        let begin = handler.unlessFailed(read.exchange) { (view: LogView) in
            Listing(handler: handler, read: read, view: view).findRange { listing in
                let isSearch = listing.read.selection.contains != nil
                if isSearch { Search(for: listing).begin(listing) } else { listing.list() }
            }
        }
        handler.log.beginRead(barrier, completion: begin)
    }

    private func list() {
        awaitPermit { listing in
            listing.readPage(listing.query(for: listing.read.selection)) { page, action in
                listing.perform(action, with: page, readAgain: { $0.list() })
            }
        }
    }

    /// - Parameter readAgain: repeats the read once memory is reserved for it.
    func perform(_ action: PageAction, with page: QueryResult, readAgain: @escaping @Sendable (Listing) -> Void) {
        let (exchange, caller) = (read.exchange, read.caller)
        let retry: @Sendable (MemoryReservation) -> Void = {
            readAgain(Listing(handler: handler, read: read, view: view, reservation: $0))
        }
        switch action {
        // The client reads on by following `next`.
        case .respond, .readOn:
            let render = { MessageList(page, of: read.selection).response(to: exchange.request, view.consistency) }
            let size = page.approximateBytes
            handler.respond(
                to: exchange,
                of: caller,
                size: size,
                granted: reservation,
                render: render,
                readAgain: retry
            )
        case .reportGap(let last): exchange.refuse(read.selection.problem(ofGapThrough: last, firstID: view.firstID))
        case .awaitMessages:
            var read = read
            read.selection.earlierGap = read.selection.gap(in: page)
            handler.wait(read, after: page, view.consistency)
        case .awaitMemory(let droppedBytes):
            let size = MessageQuery.usualBytesMax
            handler.awaitMemory(size, afterDropping: droppedBytes, for: exchange, of: caller, readAgain: retry)
        }
    }

    /// Turns the times of the selection into IDs.
    private func findRange(_ proceed: @escaping @Sendable (Listing) -> Void) {
        if let id = read.selection.before,
            let problem = Problem.unixTime(asBefore: id, in: view, now: handler.source.time)
        {
            return read.exchange.refuse(problem)
        }
        findStart { listing in
            guard let until = listing.read.selection.until else { return proceed(listing) }
            listing.find(until, proceed) { [view = listing.view] in $0.end(at: $1, in: view) }
        }
    }

    /// Refuses an ID beyond the end of the log.
    private func findStart(_ proceed: @escaping @Sendable (Listing) -> Void) {
        var listing = self
        if let id = view.latestAtArrival { listing.read.selection.start = .after(id) }
        switch listing.read.selection.start {
        case .after(let id) where view.isUnassigned(id): read.exchange.refuse(.unassigned(id, in: view))
        case .after, .latest: proceed(listing)
        case .since(let moment): find(moment, proceed) { $0.start(after: $1) }
        }
    }

    /// Looks up the last ID before a time, and lets `apply` put it into the selection.
    private func find(
        _ moment: Timestamp,
        _ proceed: @escaping @Sendable (Listing) -> Void,
        apply: @escaping @Sendable (inout MessageSelection, UInt64) -> Void
    ) {
        let found = handler.unlessFailed(read.exchange) { (place: UInt64) in
            var listing = self
            apply(&listing.read.selection, place)
            proceed(listing)
        }
        handler.source.place(before: moment, through: view.through, completion: found)
    }

    /// Limits the subject's concurrent reads.
    func awaitPermit(_ proceed: @escaping @Sendable (Listing) -> Void) {
        handler.withPermit(of: read.caller, for: read.exchange) {
            proceed(Listing(handler: handler, read: read, view: view, reservation: reservation, permit: $0))
        }
    }

    func query(for selection: MessageSelection) -> MessageQuery {
        var query = selection.query(in: view, listLimit: handler.configuration.listLimit)
        query.readerPrefix = read.caller.prefix
        query.readsEverything = read.caller.mayRead(to: nil, from: nil)
        if reservation == nil, handler.isAwaitingMemory(read.caller) { query.bytesMax = PageAction.probeBytes }
        return query
    }

    /// Reads from the disk. If a consumer's filter has changed meanwhile, the request starts again instead.
    func readPage(_ query: MessageQuery, _ proceed: @escaping @Sendable (QueryResult, PageAction) -> Void) {
        handler.source.page(query) { result in
            defer { permit?.release() }
            if let watch = read.filterWatch, watch.hasChanged() { return watch.restart(read) }
            switch result.map({ read.caller.view(of: $0) }) {
            case .success(let page): proceed(page, PageAction(for: page, of: query, waits: read.selection.wait != nil))
            case .failure(let failure): handler.refuse(read.exchange, failure)
            }
        }
    }
}

/// What a list does with a page that it has read.
enum PageAction: Equatable {
    case respond
    /// The page has space for more messages, and its range has not been scanned to the end.
    case readOn
    /// Retention has removed messages after the client's position.
    case reportGap(through: UInt64)
    /// A long poll has found no message.
    case awaitMessages
    /// A probe has shown that the page is large.
    case awaitMemory(droppedBytes: Int)

    /// How much of a page is read for a subject whose earlier response still waits for memory. A larger page would be
    /// dropped anyway, so a client that never reads its responses can't keep the disk threads busy.
    static let probeBytes = 256 << 10

    init(for page: QueryResult, of query: MessageQuery, waits: Bool) {
        let isProbe = query.bytesMax == Self.probeBytes
        if isProbe, page.more, page.approximateBytes >= Self.probeBytes {
            self = .awaitMemory(droppedBytes: page.approximateBytes)
        } else if let last = page.forgottenThrough, query.endsBeforeGap {
            self = .reportGap(through: last)
        } else if page.more {
            self = page.count < query.limit ? .readOn : .respond
        } else {
            self = waits && page.count == 0 ? .awaitMessages : .respond
        }
    }
}
