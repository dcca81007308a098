package import TandemBroker
import TandemCoding
import TandemConsumers
import TandemHTTPTransport
import TandemMessageQueries

/// The parsed query of `GET /messages`.
package struct MessageSelection: Hashable, Sendable {
    package enum Start: Hashable, Sendable {
        /// Only messages with greater ids.
        case after(UInt64)
        /// Only messages that are stored from now on.
        case latest
        /// Only messages with this timestamp or a later one.
        case since(Timestamp)
    }

    package var filter: MessageFilter
    /// Only messages whose content has this text.
    var contains: ExactText?
    package var start: Start
    /// Only messages with smaller ids.
    package var before: UInt64?
    /// Only messages with an earlier timestamp.
    private(set) var until: Timestamp?
    /// Nil selects the server's default.
    var order: MessageQuery.Order?
    /// Nil selects the server's default.
    var limit: Int?
    package var consistency: Consistency?
    /// The node responds only after it has applied this id.
    package var minimumID: UInt64?
    /// How long the node waits for a message if there is none.
    var wait: Duration?
    /// The `wait` of the next page. It differs if a forwarding node has shortened this one.
    var linkedWait: Duration?
    /// Whether the response is an open-ended stream.
    var isFollowed: Bool
    /// Whether a stream of lines also reports its position.
    var reportsPositions: Bool
    /// Whether the page has one message on each line.
    var comesAsLines = false
    /// Whether the read starts at a consumer's position. It can't resume after a 410, so its page reports any gap.
    package var startsAtConsumer = false
    /// The end of a gap between the consumer's position and the start of this page.
    package var earlierGap: UInt64?
    /// The consumer whose filter this is. Links name it, so that they follow changes of its filter.
    package var via: String?
    /// Whether gaps go unreported, because the client began at the oldest message or at a time.
    var skipsGaps: Bool
    package var embedsJSON: Bool
    var previewBytes: Int?
    /// `since`, if it is in the future: no id corresponds to it yet.
    private var futureStart: Timestamp?
    /// The last ID before `until` that the log had when this read began.
    private var lastBeforeUntil: UInt64?

    /// The greatest `wait` that is accepted.
    package static let waitMax = Duration.seconds(60)

    /// The actual limit on a wait. Proxies commonly treat a node as failed after 50 s (HAProxy) or 60 s (nginx).
    package static let effectiveWaitMax = Duration.seconds(45)

    private static let containsBytesMax = 256
    /// A range of up to this many ids is scanned in about a millisecond. A long poll usually has a shorter one.
    private static let briefScanMax: UInt64 = 4000

    package var effectiveWait: Duration? { wait.map { min($0, Self.effectiveWaitMax) } }

    init(_ query: Query, limitMax: Int, now: Timestamp) throws(Problem) {
        filter = try MessageFilter(query)
        contains = try Self.searchText(query)
        let since = try query.startTime("since")
        start = try Self.start(query, since: since?.resolved(at: now))
        // Filter only by an absolute time. A relative time moves with each request, so a resumed stream would skip
        // messages.
        filter.since = since?.fixed
        if let time = since?.fixed, time > now { futureStart = time }
        before = try query.number("before", in: 1...UInt64(Int64.max))
        until = try query.startTime("until")?.resolved(at: now)
        order = try query.word("order")
        limit = try query.number("limit", in: 1...UInt64(limitMax)).map { Int($0) }
        consistency = try query.word("consistency")
        minimumID = try query.number("min_id", in: 0...UInt64(Int64.max))
        linkedWait = try query.duration("wait", atMost: Self.waitMax)
        wait = linkedWait.flatMap { $0 > .zero ? $0 : nil }
        isFollowed = try query.word("follow") == Flag.true
        reportsPositions = try query.word("positions") == Flag.true
        skipsGaps = try query.word("skip_gaps") == Flag.true
        embedsJSON = try query.embedsJSON
        previewBytes = try query.previewBytes
        try requireCompatibleParameters()
    }

    private enum Flag: String, CaseIterable { case `true`, `false` }

    private static func searchText(_ query: Query) throws(Problem) -> ExactText? {
        guard let text = try query.one("contains") else { return nil }
        guard (1...containsBytesMax).contains(text.utf8.count) else {
            let detail = "The parameter contains has \(text.utf8.count) bytes; use 1 to \(containsBytesMax)."
            throw Problem(.invalidParameter, detail, .init(parameter: "contains"))
        }
        if let other = ["consumer", "via"].first(where: { !query.all($0).isEmpty }) { throw searchConflict(other) }
        return ExactText(text)
    }

    private static func searchConflict(_ other: String) -> Problem {
        let detail =
            "contains searches stored messages, so it can't be combined with \(other). To select messages as they "
            + "arrive, send them with an attribute, and filter by attribute=NAME=VALUE."
        return conflict("contains", detail)
    }

    private static func start(_ query: Query, since: Timestamp?) throws(Problem) -> Start {
        if let moment = since {
            guard try query.one("after") == nil else {
                throw conflict("since", "since and after both set the starting point. Use only one of them.")
            }
            return .since(moment)
        }
        guard let text = try query.one("after") else { return .after(0) }
        if text == "latest" { return .latest }
        guard let id = UInt64(decimalDigits: text), id <= UInt64(Int64.max) else {
            throw Query.invalid("after", text, "latest, or a number from 0 to \(Int64.max)")
        }
        return .after(id)
    }

    private func requireCompatibleParameters() throws(Problem) {
        if contains != nil, wait != nil { throw Self.searchConflict("wait") }
        switch start {
        case .latest where order == .descending:
            let detail = "after=latest selects future messages, so it can't be combined with order=desc."
            throw Self.conflict("order", detail)
        case .latest where before != nil || until != nil:
            let end = before != nil ? "before" : "until"
            throw Self.conflict(end, "after=latest selects future messages, so it can't be combined with \(end).")
        case .after(let after):
            guard let before, before <= after else { break }
            throw Self.conflict("before", "No id is greater than \(after) (after) and less than \(before) (before).")
        case .latest, .since: break
        }
        if wait != nil, order == .descending || before != nil {
            let detail = "New messages have greater ids, so wait can't be combined with before or order=desc."
            throw Self.conflict("wait", detail)
        }
        if wait != nil, until != nil {
            throw Self.conflict("wait", "wait is for new messages, so it can't be combined with until.")
        }
    }

    /// - Throws: a problem if a parameter can't be used with a stream.
    static func requireEndless(_ query: Query) throws(Problem) {
        guard query.all("contains").isEmpty else { throw searchConflict("a stream") }
        let refused = ListParameter.all.first { query.all($0.name).contains(where: $0.stream.refuses) }
        guard let name = refused?.name else { return }
        throw conflict(name, "\(name) can't be used with a stream. Remove the parameter.")
    }

    /// Whether this client misses deleted messages. False if it reads from the beginning or in descending order.
    ///
    /// A search reports no gaps either, because a gap would reveal that a hidden message has the text.
    var missesMessages: Bool {
        guard contains == nil else { return false }
        guard !startsAtConsumer, !skipsGaps, order != .descending, case .after(let id) = start else { return false }
        return id > 0 && id < lastID
    }

    /// The ID up to which the consumer may have lost unread messages. An ack up to it skips none beyond the page.
    func gap(in page: QueryResult) -> UInt64? {
        guard startsAtConsumer, order != .descending else { return nil }
        return page.lastLost.map { min($0, page.scannedThrough) } ?? earlierGap
    }

    /// The error for a gap. Its advice stays within `before`, which `after` must be below.
    func problem(ofGapThrough last: UInt64, firstID: UInt64?) -> Problem {
        let resume = min(last, lastID)
        let detail = "Messages up to \(resume) are no longer kept. Resume with after=\(resume)."
        return .noLongerKept(detail, firstID: min(max(firstID ?? 0, last + 1) - 1, lastID) + 1)
    }

    private static func conflict(_ parameter: String, _ detail: String) -> Problem {
        Problem(.conflictingParameters, detail, .init(parameter: parameter))
    }

    /// Replaces `since` with the last ID before that time.
    mutating func start(after place: UInt64) {
        // Keep `after` below `before`, or the links to other pages would be invalid.
        start = .after(min(place, lastID))
        skipsGaps = true
    }

    /// Ends the read at the last ID before `until`.
    ///
    /// Links use `before` instead once the log has a later entry. Until then, an earlier message can still arrive: the
    /// time may be in the future, or this node may lag.
    mutating func end(at place: UInt64, in view: LogView) {
        lastBeforeUntil = place
        // A link is invalid unless `after` is below `before`.
        guard place < view.through, place >= startID else { return }
        before = lastID + 1
        until = nil
    }

    private var startID: UInt64 { if case .after(let id) = start { id } else { 0 } }

    private var lastID: UInt64 { min(before.map { $0 - 1 } ?? .max, lastBeforeUntil ?? .max) }

    func query(in view: LogView, listLimit: Int) -> MessageQuery {
        let after =
            switch start {
            case .after(let id): id
            case .latest: view.through
            case .since: preconditionFailure("the id was not looked up")
            }
        var query = MessageQuery(
            filter,
            after: after,
            through: min(view.through, lastID),
            order: order ?? .ascending,
            limit: limit ?? listLimit
        )
        if view.consistency == .linearizable, start != .latest { query.latestThrough = lastID }
        query.allowsEncoded = !embedsJSON && previewBytes == nil
        query.contains = contains
        query.isForFollower = contains != nil
        let isLong = query.through > after + Self.briefScanMax
        query.isScan = isLong && contains == nil && !filter.match.isEmpty && !query.usesIndex
        query.endsBeforeGap = missesMessages
        query.endsEarly = lastID < view.through
        query.excess = missesMessages || startsAtConsumer ? .reportedAsGap : .hidden
        return query
    }

    /// The target of the request that continues after `page`, with all other parameters unchanged.
    func next(after page: QueryResult) -> String { continuing(after: page).target }

    func continuing(after page: QueryResult) -> MessageSelection {
        var next = self
        next.skipsGaps = page.precedesGap && !missesMessages
        if order == .descending {
            if page.scannedThrough <= Int64.max { next.before = page.scannedThrough }
        } else if let futureStart, page.firstID == nil, !page.more {
            next.start = .since(futureStart)
        } else {
            next.start = .after(max(startID, page.scannedThrough))
        }
        return next
    }

    /// The request target for the page before `page`, in the opposite order; nil if there can't be one.
    func previous(before page: QueryResult) -> String? {
        if let lastBeforeUntil, lastBeforeUntil <= startID { return nil }
        var previous = self
        previous.skipsGaps = false
        (previous.linkedWait, previous.start) = (nil, .after(0))
        if order == .descending {
            guard let first = page.firstID else { return nil }
            previous.order = .ascending
            (previous.before, previous.until) = (nil, nil)
            previous.start = .after(first)
        } else {
            guard case .after(let id) = start, id > 0, id < Int64.max else { return nil }
            (previous.order, previous.before) = (.descending, id + 1)
        }
        return previous.target
    }

    /// The request target for an empty page that needs the same scopes as this stream.
    package var emptyPageTarget: String {
        var page = self
        page.start = .after(0)
        page.before = 1
        return page.target
    }

    private var target: String {
        // Appending to a `String` costs several times as much.
        var target: [UInt8] = []
        target.reserveCapacity(128)
        target.append("/messages?")
        // Once a draining consumer is removed, its filter would select the messages of its replacement.
        if let consumer = via, Periods(stored: filter.periods).isDraining {
            target.append(contentsOf: "consumer=\(consumer.percentEncoded())&".utf8)
        } else {
            filter.appendQuery(to: &target)
            if let via { target.append(contentsOf: "via=\(via.percentEncoded())&".utf8) }
        }
        if let contains { target.appendParameter("contains=", contains.text) }
        switch start {
        case .after(0) where order == .descending: break
        case .after(let id): target.appendParameter("after=", id)
        case .latest: target.appendParameter("after=", "latest")
        case .since(let time): target.appendParameter("since=", time.description)
        }
        if let until { target.appendParameter("until=", until.description) }
        if let before { target.appendParameter("before=", before) }
        if let order { target.appendParameter("order=", order.rawValue) }
        if let limit { target.appendParameter("limit=", UInt64(limit)) }
        if let consistency { target.appendParameter("consistency=", consistency.rawValue) }
        if let minimumID { target.appendParameter("min_id=", minimumID) }
        if let linkedWait, linkedWait > .zero {
            target.appendParameter("wait=", "\(Int((linkedWait / .seconds(1)).rounded(.up)))s")
        }
        if skipsGaps { target.appendParameter("skip_gaps=", "true") }
        if embedsJSON { target.appendParameter("content=", "json") }
        if let previewBytes { target.appendParameter("preview=", UInt64(previewBytes)) }
        // There is always a parameter, `after` or `order`, so the last byte is an ampersand.
        target.removeLast()
        return String(decoding: target, as: UTF8.self)
    }
}
