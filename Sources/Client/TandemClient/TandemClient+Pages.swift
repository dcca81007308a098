import HTTPTypes
public import Messaging
import TandemHTTPTransport

extension TandemClient {
    /// Returns a page of messages, ordered by id.
    ///
    /// ```swift
    /// var after: UInt64 = 0
    /// var hasMore = true
    /// while hasMore {
    ///     let page = try await client.messages(recipient: "bob", after: after)
    ///     for message in page.messages { print(message.content) }
    ///     (after, hasMore) = (page.next, page.hasMore)
    /// }
    /// let newest = try await client.messages(recipient: "bob", limit: 10, order: .descending).messages
    /// ```
    ///
    /// If the node is rebuilding its index, the call waits for up to `Configuration.timeout`.
    ///
    /// - Parameters:
    ///   - recipient: Filters by recipient.
    ///   - sender: Filters by sender.
    ///   - after: The exclusive lower bound on ids, or 0 to start at the oldest message.
    ///   - limit: The maximum page size, or nil for the server's default.
    ///   - consistency: The consistency level of the read.
    ///   - order: `.descending` returns the newest messages first.
    ///   - before: The exclusive upper bound on ids.
    public func messages(
        recipient: String? = nil,
        sender: String? = nil,
        after: UInt64 = 0,
        limit: Int? = nil,
        consistency: ReadConsistency = .linearizable,
        order: MessageOrder = .ascending,
        before: UInt64? = nil
    ) async throws(TandemError) -> MessagePage {
        try await messages(
            matching: ReadFilter(recipient: recipient, sender: sender),
            after: after,
            limit: limit,
            consistency: consistency,
            order: order,
            before: before
        )
    }

    /// Like ``messages(recipient:sender:after:limit:consistency:order:before:)``, with any filter.
    public func messages(
        matching filter: ReadFilter,
        after: UInt64 = 0,
        limit: Int? = nil,
        consistency: ReadConsistency = .linearizable,
        order: MessageOrder = .ascending,
        before: UInt64? = nil
    ) async throws(TandemError) -> MessagePage {
        let list = ListCall(
            filter: filter,
            after: String(after),
            before: before,
            order: order,
            limit: limit,
            consistency: consistency
        )
        return try await firstNonemptyPage(list)
    }

    /// The first page of the messages from a point in time. Continue with `after: page.next`.
    ///
    /// ```swift
    /// let recent = try await client.messages(recipient: "bob", since: .ago(.seconds(600)))
    /// ```
    ///
    /// For a future time the page is empty, and `next` is the latest id. Use `follow` to wait for such a time.
    public func messages(
        recipient: String? = nil,
        sender: String? = nil,
        since: StartTime,
        limit: Int? = nil
    ) async throws(TandemError) -> MessagePage {
        try await messages(matching: ReadFilter(recipient: recipient, sender: sender), since: since, limit: limit)
    }

    /// Like ``messages(recipient:sender:since:limit:)``, with any filter.
    public func messages(
        matching filter: ReadFilter,
        since: StartTime,
        limit: Int? = nil
    ) async throws(TandemError) -> MessagePage {
        // For a future time, the node's link to the next page has no id, so fetch the latest id.
        let fallback = since.fixed == nil ? "latest" : String(try await latestID(matching: filter))
        return try await firstNonemptyPage(ListCall(filter: filter, after: fallback, since: since, limit: limit))
    }

    /// Returns a page of the messages whose content contains a text, ignoring case.
    ///
    /// ```swift
    /// let page = try await client.messages(contains: "invoice 17", order: .descending)
    /// ```
    ///
    /// The call searches until it has a match, or for about `Configuration.timeout`. A page can therefore be short or
    /// empty while `hasMore` is true: continue with `next`.
    ///
    /// A search covers the messages that are still stored, and throws no error for those that retention has removed.
    ///
    /// The text has 1 to 256 bytes, and is not a pattern. The other parameters are those of
    /// ``messages(matching:after:limit:consistency:order:before:)``.
    public func messages(
        matching filter: ReadFilter = ReadFilter(),
        contains text: String,
        after: UInt64 = 0,
        limit: Int? = nil,
        consistency: ReadConsistency = .linearizable,
        order: MessageOrder = .ascending,
        before: UInt64? = nil
    ) async throws(TandemError) -> MessagePage {
        let list = ListCall(
            filter: filter,
            contains: text,
            after: String(after),
            before: before,
            order: order,
            limit: limit,
            consistency: consistency
        )
        return try await firstNonemptyPage(list)
    }

    /// Returns a page of the messages whose timestamp is earlier than `until`.
    ///
    /// ```swift
    /// let page = try await client.messages(since: .ago(.seconds(7200)), until: .ago(.seconds(3600)))
    /// ```
    ///
    /// To continue, repeat the call with `after: page.next`, or in descending order with `before: page.next`. An
    /// `after` other than 0 replaces `since`.
    ///
    /// The other parameters are those of ``messages(matching:contains:after:limit:consistency:order:before:)``.
    public func messages(
        matching filter: ReadFilter = ReadFilter(),
        contains text: String? = nil,
        since: StartTime? = nil,
        until: StartTime,
        after: UInt64 = 0,
        limit: Int? = nil,
        consistency: ReadConsistency = .linearizable,
        order: MessageOrder = .ascending,
        before: UInt64? = nil
    ) async throws(TandemError) -> MessagePage {
        let list = ListCall(
            filter: filter,
            contains: text,
            after: String(after),
            since: after == 0 ? since : nil,
            until: until,
            before: before,
            order: order,
            limit: limit,
            consistency: consistency
        )
        return try await firstNonemptyPage(list)
    }

    /// Like `messages`, but a search also returns an empty page whose cursor has moved, so that it can show progress.
    package func nextPage(
        matching filter: ReadFilter,
        contains text: String?,
        until: StartTime?,
        after: UInt64,
        limit: Int,
        order: MessageOrder = .ascending,
        before: UInt64? = nil
    ) async throws(TandemError) -> MessagePage {
        let list = ListCall(
            filter: filter,
            contains: text,
            after: String(after),
            until: until,
            before: before,
            order: order,
            limit: limit
        )
        guard text != nil else { return try await firstNonemptyPage(list) }
        return try await firstPage(list) { !$0.messages.isEmpty || $0.next != list.place }
    }

    private func firstNonemptyPage(_ list: ListCall) async throws(TandemError) -> MessagePage {
        try await firstPage(list) { !$0.messages.isEmpty }
    }

    /// Skips unwanted pages that are not the last, until the timeout.
    private func firstPage(
        _ list: ListCall,
        where isWanted: (MessagePage) -> Bool
    ) async throws(TandemError) -> MessagePage {
        let deadline = ContinuousClock.now + configuration.timeout
        var list = list
        var pause = CallPlan.firstPause
        while true {
            let page = try await page(list)
            guard !isWanted(page), page.hasMore, ContinuousClock.now + pause < deadline else { return page }
            if !list.proceed(from: page.next) {
                try await sleep(pause, because: "the node is rebuilding its index")
                pause = min(pause * 2, CallPlan.lastPause)
            }
        }
    }

    /// Returns a cursor for the end of the log: only future messages have greater ids.
    ///
    /// ```swift
    /// let latest = try await client.latestID()
    /// // Some time later:
    /// let newer = try await client.messages(recipient: "bob", after: latest)
    /// ```
    public func latestID() async throws(TandemError) -> UInt64 {
        try await latestID(recipient: nil, sender: nil)
    }

    /// Returns the same cursor as `latestID()`, for a token that may read only one recipient's or sender's messages.
    public func latestID(recipient: String? = nil, sender: String? = nil) async throws(TandemError) -> UInt64 {
        try await latestID(matching: ReadFilter(recipient: recipient, sender: sender))
    }

    /// Returns the same cursor as `latestID()`, for a token that covers only this filter.
    public func latestID(matching filter: ReadFilter) async throws(TandemError) -> UInt64 {
        try await page(ListCall(filter: filter, after: "latest", limit: 1)).next
    }

    /// The id after which a subscription starts.
    func id(before start: SubscriptionStart, matching filter: ReadFilter) async throws(TandemError) -> UInt64 {
        switch start {
        case .after(let id): id
        case .latest: try await page(ListCall(filter: filter, after: "latest", limit: 1, isOfSubscription: true)).next
        case .since(let time): try await messages(matching: filter, since: time, limit: 1).start
        }
    }

    /// Requests the messages after an id: as a stream, or as a page if the server does not support streams.
    ///
    /// - Parameter lastEvent: the last event id of the previous stream. It takes precedence over `after`.
    func openFeed(_ filter: ReadFilter, after: UInt64, lastEvent: String?) async throws(TandemError) -> PollResult {
        try filter.validate()
        let list = ListCall(filter: filter, after: String(after), isOfSubscription: true)
        var call = list.call
        call.keepAlive = KeepAlive(configuration.keepAlive)
        call.lastEvent = lastEvent
        let (response, node) = try await performAtAnyNode(call)
        if let stream = response.stream { return .stream(stream, node: node) }
        return .page(try Self.page(from: response, of: list))
    }

    private func page(_ list: ListCall) async throws(TandemError) -> MessagePage {
        try list.filter.validate()
        return try Self.page(from: try await perform(list.call), of: list)
    }

    private static func page(
        from response: HTTPClientResponse,
        of list: ListCall
    ) throws(TandemError) -> MessagePage {
        let answer = try decode(MessageList.self, from: response, of: list.call)
        guard let next = list.place(in: answer.next) ?? answer.messages.last?.id ?? list.place else {
            let message = "GET \(list.call.target): the response has no link to the next page"
            throw TandemError(.invalidResponse, list.call.redacting(message))
        }
        return MessagePage(
            messages: answer.messages,
            next: next,
            hasMore: answer.more,
            consistency: HTTPField.Name("Consistency").flatMap { response.headers[$0] }
        )
    }
}

/// The result of a subscriber's request for new messages.
enum PollResult {
    case stream(HTTPClientStream, node: String)
    case page(MessagePage)
}

/// The parameters of `GET /messages`.
private struct ListCall {
    var filter: ReadFilter
    var contains: String?
    /// An id, or `latest`.
    var after: String
    /// Sent instead of `after`.
    var since: StartTime?
    var until: StartTime?
    var before: UInt64?
    var order = MessageOrder.ascending
    var limit: Int?
    var consistency = ReadConsistency.linearizable
    var isOfSubscription = false

    var call: Call {
        var call = Call(.get, "/messages", isWrite: false)
        call.isOfSubscription = isOfSubscription
        call.query(filter)
        if let contains {
            call.search(for: contains)
            // A numeric cursor can't say that the search began at the oldest message, and so has missed nothing.
            if order == .ascending { call.query("skip_gaps", "true") }
        }
        call.query("since", since)
        call.query("until", until)
        if since == nil, order == .ascending || after != "0" { call.query("after", after) }
        call.query("before", before)
        if order != .ascending { call.query("order", order.rawValue) }
        call.query("limit", limit)
        call.query(consistency)
        return call
    }

    /// The name of the parameter that changes from page to page.
    private var moving: String { order == .ascending ? "after" : "before" }

    /// The cursor at which this page begins.
    var place: UInt64? { order == .ascending ? UInt64(after) : before }

    /// Extracts the cursor from a link to the next page.
    func place(in link: String?) -> UInt64? { link.flatMap { cursor(named: moving, in: $0) } }

    /// Moves the cursor to `next`. Returns false if it is unchanged.
    mutating func proceed(from next: UInt64) -> Bool {
        guard next != place else { return false }
        switch order {
        case .ascending: (since, after) = (nil, String(next))
        case .descending: before = next
        }
        return true
    }
}

/// The value of a numeric parameter in a link to another page.
func cursor(named name: String, in link: String) -> UInt64? {
    guard let query = link.split(separator: "?", maxSplits: 1).last else { return nil }
    let values = query.split(separator: "&").filter { $0.hasPrefix(name + "=") }
    return values.first.flatMap { UInt64($0.dropFirst(name.count + 1)) }
}

/// The response to `GET /messages`.
private struct MessageList: Decodable {
    var messages: [Message]
    var next: String?
    var more: Bool
}
