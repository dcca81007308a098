import TandemBroker
import TandemHTTPServer
import TandemMessageQueries
package import TandemThreads

/// A validated `GET /messages`.
package struct MessageRead: Sendable {
    package var selection: MessageSelection
    /// Nil for a single page.
    package let format: StreamFormat?
    /// The last event that the client got.
    package let resumed: EventID?
    package var exchange: any Responder
    package let caller: Caller
    package let begun = MonotonicInstant.now
    /// Set if the filter is a consumer's.
    package var filterWatch: FilterWatch?
    /// Set for the steps of a search. `selection` is then that of one step.
    var search: SearchProgress?

    package var wait: Duration { selection.effectiveWait ?? .zero }
    package var staysOpen: Bool { format != nil || selection.wait != nil }
}

/// `GET /messages`.
extension MessageHandler {
    /// How much of a page is read for a subject whose earlier response still waits for memory. A larger page would be
    /// dropped anyway, so a client that never reads its responses can't keep the disk threads busy.
    private static let probeBytes = 256 << 10
    private static let pageTypes = [MediaType.json, MediaType.lines]
    private static let streamTypes = [MediaType.lines, MediaType.events]
    private static let allTypes = pageTypes + [MediaType.events]

    /// - Parameter mayStream: whether `Accept` alone may select a stream.
    package func parse(_ call: RoutedRequest, mayStream: Bool = true) throws(Problem) -> MessageRead {
        ignoredBodyWarning.check(call.exchange.request)
        var selection = try MessageSelection(call.query, limitMax: configuration.listLimitMax, now: source.time)
        let types = selection.isFollowed ? Self.streamTypes : mayStream ? Self.allTypes : Self.pageTypes
        let type = MediaType.choose(among: types, for: call.exchange.request)
        let lines: StreamFormat = selection.reportsPositions ? .linesWithPositions : .lines
        let format = type == MediaType.events ? .events : selection.isFollowed ? lines : nil
        if format != nil { try selection.requireEndless() }
        selection.comesAsLines = type == MediaType.lines
        if selection.linkedWait != nil, let original = call.exchange.request.header(.clientWait) {
            selection.linkedWait = Duration(original).map { min($0, MessageSelection.waitMax) }
        }
        return MessageRead(
            selection: selection,
            format: format,
            resumed: try call.lastEventID(),
            exchange: call.exchange,
            caller: call.caller
        )
    }

    /// Checks the caller's scopes, and ends the read when its token becomes invalid.
    package func authorize(_ read: inout MessageRead, of call: RoutedRequest) throws(Problem) {
        try call.caller.requireRead(read.selection.filter)
        read.exchange = try authorizer?.guardRead(call, staysOpen: read.staysOpen) ?? call.exchange
        park(read.exchange, longer: read.wait)
    }

    /// Responds to an authorized read.
    package func serve(_ read: MessageRead) {
        if let format = read.format {
            return findStart(of: read, as: format) { [self] in stream(read, as: format, from: $0) }
        }
        log.beginRead(LogRead(target: .list(read.selection), exchange: read.exchange, begun: read.begun)) { [self] in
            switch $0 {
            case .failure(let failure): refuse(read.exchange, failure)
            case .success(let view):
                var read = read
                if let id = view.latestAtArrival { read.selection.start = .after(id) }
                if case .after(let id) = read.selection.start, view.isUnassigned(id) {
                    return read.exchange.refuse(.unassigned(id, in: view))
                }
                guard case .since(let moment) = read.selection.start else { return list(read, in: view) }
                page(read, since: moment, in: view)
            }
        }
    }

    private func page(_ read: MessageRead, since moment: Timestamp, in view: LogView) {
        source.place(before: moment, through: view.through) { [self] result in
            switch result {
            case .success(let place):
                var read = read
                // Keep `after` below `before`, or the links to other pages would be invalid.
                read.selection.start = .after(min(place, (read.selection.before ?? .max) - 1))
                read.selection.skipsGaps = true
                list(read, in: view)
            case .failure(let failure): refuse(read.exchange, failure)
            }
        }
    }

    private func list(_ read: MessageRead, in view: LogView) {
        guard read.selection.contains != nil else { return page(read, in: view) }
        page(beginSearch(read, in: view), in: view)
    }

    private func page(
        _ read: MessageRead,
        in view: LogView,
        granted: MemoryReservation? = nil
    ) {
        guard authorizer != nil else { return page(read, in: view, granted: granted, turn: nil) }
        inTurn(of: read.caller, for: read.exchange) { [self] in page(read, in: view, granted: granted, turn: $0) }
    }

    private func page(_ read: MessageRead, in view: LogView, granted: MemoryReservation?, turn: ReadTurns?) {
        let (selection, exchange) = (read.selection, read.exchange)
        // A read with a reservation repeats a step that has already passed this check.
        if read.search != nil, granted == nil, let refusal = authorizer?.refusalOfScan(by: read.caller) {
            turn?.end()
            return exchange.refuse(refusal)
        }
        var query = selection.query(through: view.through, listLimit: configuration.listLimit)
        let showsLatestState = view.consistency == .linearizable && selection.start != .latest
        if showsLatestState { query.latestThrough = selection.before.map { $0 - 1 } ?? .max }
        query.allowsEncoded = !selection.embedsJSON && selection.previewBytes == nil
        query.readerPrefix = read.caller.prefix
        let bytesMax = query.bytesMax
        let isProbe = granted == nil && isAwaitingMemory(read.caller)
        if isProbe { query.bytesMax = Self.probeBytes }
        source.page(query) { [self] result in
            defer { turn?.end() }
            if let watch = read.filterWatch, watch.hasChanged() { return watch.restart(read) }
            if read.search != nil, case .success(let step) = result {
                authorizer?.charge(scannedBytes: step.scannedBytes, to: read.caller)
            }
            switch result.map({ read.caller.view(of: $0) }) {
            case .success(let page) where isProbe && page.more && page.approximateBytes >= Self.probeBytes:
                awaitMemory(bytesMax, afterDropping: page.approximateBytes, for: exchange, of: read.caller) {
                    self.page(read, in: view, granted: $0)
                }
            case .success(let page):
                // Only a client that resumes from an id can miss removed messages.
                if let last = page.forgottenThrough, selection.missesMessages {
                    let detail = "Messages up to \(last) are no longer kept. Resume with after=\(last)."
                    return exchange.refuse(.noLongerKept(detail, firstID: max(view.firstID ?? 0, last + 1)))
                }
                if selection.wait != nil, page.firstID == nil, !page.more {
                    return wait(read, after: page, view.consistency)
                }
                let found = read.search?.page(endingWith: page) ?? page
                if let next = nextStep(of: read, after: page, in: found) { return self.page(next, in: view) }
                respond(to: exchange, of: read.caller, size: found.approximateBytes, granted: granted) {
                    MessageList(found, of: read.search?.selection ?? selection).response(
                        to: exchange.request,
                        view.consistency
                    )
                } readAgain: {
                    self.page(read, in: view, granted: $0)
                }
            case .failure(let failure): refuse(exchange, failure)
            }
        }
    }
}

extension RoutedRequest {
    /// `EventSource` polyfills resume with a parameter instead of the header.
    fileprivate func lastEventID() throws(Problem) -> EventID? {
        func parse(_ name: String, _ text: String?) throws(Problem) -> EventID? {
            guard let text, !text.isEmpty else { return nil }
            guard let id = EventID(text) else { throw Query.invalid(name, text, "an event id such as 1042") }
            return id
        }
        let parameter = try parse("lastEventId", query.one("lastEventId"))
        return try parse("Last-Event-ID", exchange.request.header(.lastEventID)) ?? parameter
    }
}

extension Problem {
    /// The error for an id beyond the end of the log. That id will be reused, so a client that waited for later ids
    /// would miss messages.
    fileprivate static func unassigned(_ id: UInt64, in view: LogView) -> Problem {
        let detail =
            "Id \(id) is beyond the end of the log: the message was lost, or belongs to another cluster. Resume with "
            + "after=\(view.lastCertain)."
        return .noLongerKept(detail, firstID: view.lastCertain + 1)
    }

    static func noLongerKept(_ detail: String, firstID: UInt64?) -> Problem {
        Problem(.noLongerKept, detail, .init(firstId: firstID))
    }
}
