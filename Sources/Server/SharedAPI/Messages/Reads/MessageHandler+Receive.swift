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

    package var wait: Duration { selection.effectiveWait ?? .zero }
    package var staysOpen: Bool { format != nil || selection.wait != nil }
}

/// `GET /messages`.
extension MessageHandler {
    private static let streamTypes = [MediaType.lines, MediaType.events]
    private static let allTypes = [MediaType.json, MediaType.lines, MediaType.events]

    package func parse(_ call: RoutedRequest) throws(Problem) -> MessageRead {
        try call.exchange.request.requireNoBody(
            advice: "To send a message, use POST. To filter the list, use parameters in the URL."
        )
        try call.query.refuseTimesAsIDs()
        var selection = try MessageSelection(call.query, limitMax: configuration.listLimitMax, now: source.time)
        let types = selection.isFollowed ? Self.streamTypes : Self.allTypes
        let type = MediaType.choose(among: types, for: call.exchange.request)
        let lines: StreamFormat = selection.reportsPositions ? .linesWithPositions : .lines
        let format = type == MediaType.events ? .events : selection.isFollowed ? lines : nil
        if format != nil { try MessageSelection.requireEndless(call.query) }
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
        guard let format = read.format else { return Listing.serve(read, with: self) }
        findStart(of: read, as: format) { [self] in stream(read, as: format, from: $0) }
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
    static func unassigned(_ id: UInt64, in view: LogView) -> Problem {
        let detail =
            "Id \(id) is beyond the end of the log: the message was lost, or belongs to another cluster. Resume with "
            + "after=\(view.lastCertain). To start at a time, use since instead of after."
        return .noLongerKept(detail, firstID: view.lastCertain + 1)
    }

    static func noLongerKept(_ detail: String, firstID: UInt64?) -> Problem {
        Problem(.noLongerKept, detail, .init(firstId: firstID))
    }
}
