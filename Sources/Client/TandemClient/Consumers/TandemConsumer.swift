import HTTPTypes
import Logging
public import Messaging
import TandemCoding

extension TandemClient {
    /// Returns a handle for a consumer, without contacting the cluster. Call `create` or `set` to create it.
    public func consumer(_ name: String) -> TandemConsumer { TandemConsumer(name: name, client: self) }

    /// Creates a queue that keeps its unhandled jobs and frees the handled ones after a day. An existing consumer
    /// stays as it is, so a program can call this at every launch.
    ///
    /// ```swift
    /// let orders = try await client.createQueue("orders") { $0.attempts = 5 }
    /// ```
    ///
    /// - Parameters:
    ///   - name: The queue's name. It is also the recipient, unless `configure` selects recipients.
    ///   - configure: Changes the settings of a new queue. If it selects other recipients, it must also set
    ///     `removeHandled`: a day for jobs, and the age of their history, or nil, for events that others read.
    @discardableResult
    nonisolated(nonsending) public func createQueue(
        _ name: String,
        configure: (inout TandemConsumer.Settings) -> Void = { _ in }
    ) async throws(TandemError) -> TandemConsumer {
        var settings = TandemConsumer.Settings.queueDefaults
        configure(&settings)
        if settings.filter.recipients == nil, settings.recipientPrefix == nil { settings.recipient = name }
        let queue = consumer(name)
        try await queue.createQueue(settings, asking: .library)
        return queue
    }

    /// Lists consumers by name.
    public func consumers(prefix: String? = nil) -> AsyncThrowingStream<TandemConsumer.Status, any Error> {
        var call = Call(.get, "/consumers", isWrite: false)
        call.query("prefix", prefix)
        call.query("limit", 1000)
        return items(call)
    }
}

/// A named consumer: a mailbox or work queue whose progress the cluster stores.
///
/// ```swift
/// let orders = try await client.createQueue("orders")
/// try await orders.work { delivery in try await ship(delivery.message.decodeContent(as: Order.self)) }
/// ```
///
/// If the consumer does not exist, calls that don't create it throw `.rejected` with the problem `no-such-consumer`.
public struct TandemConsumer: Sendable {
    /// The consumer's name.
    public let name: String
    let client: TandemClient

    /// Creates the consumer, unless it exists. An existing one stays as it is, even if its settings differ.
    ///
    /// - Returns: The consumer, and whether this call is known to have created it.
    @discardableResult
    public func create(
        _ settings: Settings,
        start: Position = .after(0)
    ) async throws(TandemError) -> (status: Status, isNew: Bool) {
        // Read first, because that needs fewer scopes and works on full disks.
        var isDraining = false
        do throws(TandemError) {
            let existing = try await status()
            // The write resumes a draining queue that has no replacement.
            isDraining = existing.draining == true
            if !isDraining { return (existing, false) }
        } catch {
            guard error.problem?.name == "no-such-consumer" else { throw error }
        }
        var call = try write(.put, "", Placement(settings: settings, position: start))
        call.onlyCreates = true
        do throws(TandemError) {
            return (try await status(from: call), true)
        } catch {
            // The workers of a draining queue must start even if they can't create it.
            let isOptional = isDraining && [403, 507].contains(error.problem?.status)
            guard isOptional || error.problem?.name == "precondition-failed" else { throw error }
        }
        return (try await status(), false)
    }

    /// Creates the consumer, or replaces all its settings. `start` applies only on creation, so a worker can call this
    /// at every launch. Only `update` can change the filter, or turn off `paused` or `keep`.
    @discardableResult
    public func set(_ settings: Settings, start: Position = .after(0)) async throws(TandemError) -> Status {
        try await status(from: write(.put, "", Placement(settings: settings, position: start)))
    }

    /// Changes some settings of an existing consumer, and leaves the others as they are.
    ///
    /// ```swift
    /// try await orders.update { $0.paused = true }
    /// ```
    ///
    /// Only the differences are sent, so concurrent changes to other settings are kept.
    ///
    /// If the filter changes, open messages stay and nothing handled is repeated. Unread messages that only the old
    /// filter matches count as `skipped`. A queue with `removeHandled` refuses that, unless `skip` is true.
    @discardableResult
    nonisolated(nonsending) public func update(skip: Bool = false, _ change: (inout Settings) -> Void)
        async throws(TandemError) -> Status
    {
        let current = try await status().settings
        var settings = current
        change(&settings)
        var patch = try MergePatch.members(from: current, to: settings)
        // Send `maxLeased` explicitly, because adding or removing `push` changes its default.
        if patch["push"] != nil, let limit = settings.maxLeased { patch["maxLeased"] = .number(limit) }
        // Send all of `match`, because the cluster replaces it instead of merging it.
        if patch["match"] != nil, let match = settings.match {
            patch["match"] = .object(match.mapValues { .array($0.map(MergePatch.text)) })
        }
        var call = try write(.patch, "", patch)
        if skip { call.query("skip", true) } else { call.skipsIfConfirmed = true }
        return try await status(from: call)
    }

    /// Returns the settings, position and counts.
    public func status() async throws(TandemError) -> Status {
        try await status(from: Call(.get, path, isWrite: false))
    }

    /// Removes the consumer, but not its messages.
    public func remove() async throws(TandemError) {
        var call = Call(.delete, path, isWrite: true)
        call.isIdempotent = true
        _ = try await client.perform(call)
    }

    /// Moves the position, to skip or replay jobs.
    ///
    /// - Parameters:
    ///   - position: Where the consumer continues.
    ///   - skip: true drops the unhandled jobs up to the position, and false replays the jobs after it. If it is nil,
    ///     a seek forward skips, a seek back replays, and a seek to an unhandled job in between is refused.
    public func seek(to position: Position, skip: Bool? = nil) async throws(TandemError) {
        let body = Placement(position: position, skip: skip)
        _ = try await client.perform(write(.post, "/seek", body, isIdempotent: false))
    }

    // MARK: Mailboxes

    /// Returns the next messages without moving the position. If there are none, waits for up to `wait`.
    ///
    /// Logs a warning if retention may have removed unread messages. To handle that, use ``unread(limit:wait:onGap:)``.
    public func unread(limit: Int? = nil, wait: Duration = .zero) async throws(TandemError) -> [Message] {
        try await unread(limit: limit, wait: wait) { id in
            let metadata: Logger.Metadata = ["tandem.consumer": "\(name)", "tandem.gap.through": "\(id)"]
            Logger(label: "tandem.mailbox").warning("Retention may have removed unread messages", metadata: metadata)
        }
    }

    /// Like ``unread(limit:wait:)``, but calls `onGap` if retention may have removed unread messages up to an ID.
    ///
    /// Each call reports the gap until the position has reached that ID.
    public func unread(
        limit: Int? = nil,
        wait: Duration = .zero,
        onGap: (_ through: UInt64) -> Void
    ) async throws(TandemError) -> [Message] {
        var call = Call(.get, "/messages", isWrite: false)
        call.query("consumer", name)
        call.query("limit", limit)
        let page: Listing<Message> = try await client.firstPage(call, wait: wait)
        if let id = page.gap { onGap(id) }
        return page.items
    }

    /// Acknowledges every message up to an id.
    ///
    /// - Parameters:
    ///   - id: The new position. The position never moves back.
    ///   - expected: The position that the consumer must have now. Required with `results`.
    ///   - results: Messages to store atomically with the acknowledgement.
    /// - Returns: The stored results.
    /// - Throws: `.rejected` with the problem `position-differs` if the position is not the expected one.
    @discardableResult
    public func ack(
        through id: UInt64,
        from expected: UInt64? = nil,
        sending results: [OutgoingMessage] = []
    ) async throws(TandemError) -> [Message] {
        try await ack(Body(through: id, from: expected), sending: results)
    }

    // MARK: Work queues

    /// Leases up to `max` messages, by default for the `lease` setting. If there are none, waits for up to `wait`.
    public func lease(
        max: Int = 1,
        for duration: Duration? = nil,
        wait: Duration = .zero
    ) async throws(TandemError) -> [Delivery] {
        // Retry this like a read. If a response is lost, the leases that it granted simply expire.
        var call = Call(.post, path + "/lease", isWrite: false)
        call.namesWorker = true
        call.body = try TandemClient.encode(Body(max: max, for: duration?.shortForm))
        return try await client.firstItems(call, wait: wait)
    }

    /// Acknowledges deliveries and stores `results` in one atomic step. Returns the stored results.
    ///
    /// - Throws: `.rejected` with the problem `lease-lost` if a message was leased again. Nothing changes then.
    @discardableResult
    public func ack(
        _ deliveries: [Delivery],
        sending results: [OutgoingMessage] = []
    ) async throws(TandemError) -> [Message] {
        try await ack(deliveries, sending: results, key: nil)
    }

    /// Acknowledges deliveries and schedules `messages` in one atomic step, for example the next step of a workflow.
    ///
    /// - Throws: `.rejected` with the problem `lease-lost` if a message was leased again. Nothing changes then.
    @discardableResult
    public func ack(
        _ deliveries: [Delivery],
        scheduling messages: [OutgoingMessage],
        deliver: TandemClient.DeliveryTime
    ) async throws(TandemError) -> [TandemClient.ScheduledMessage] {
        if deliveries.isEmpty, messages.isEmpty { return [] }
        return try await ack(Body(leases: deliveries.map(\.lease)), sending: messages.delivered(at: deliver))
    }

    /// Like `ack`, but also leases up to `max` more messages in the same request. It does not wait for any.
    ///
    /// - Throws: The errors of `ack`.
    public func ackAndLease(
        _ deliveries: [Delivery],
        sending results: [OutgoingMessage] = [],
        max: Int = 1,
        for duration: Duration? = nil
    ) async throws(TandemError) -> [Delivery] {
        if deliveries.isEmpty, results.isEmpty { return try await lease(max: max, for: duration) }
        return try await ackAndLease(deliveries, sending: results, key: nil, max: max, for: duration)
    }

    /// Returns leases without counting an attempt. Their messages are available again at once, or after `delay`.
    ///
    /// - Throws: `.rejected` with the problem `lease-lost` if a message was leased again.
    public func release(_ deliveries: [Delivery], delay: Duration? = nil) async throws(TandemError) {
        guard !deliveries.isEmpty else { return }
        let body = Body(leases: deliveries.map(\.lease), delay: delay?.delayText)
        _ = try await client.perform(write(.post, "/release", body))
    }

    /// Reports failed attempts. `reason` is cut to 256 bytes, `delay` replaces the backoff, and `dead` ends retries.
    public func nack(
        _ deliveries: [Delivery],
        reason: String? = nil,
        delay: Duration? = nil,
        dead: Bool = false
    ) async throws(TandemError) {
        try await nack(deliveries, reason: reason, detail: nil, delay: delay, dead: dead)
    }

    /// Also stores up to 8 KiB of `detail`, such as a backtrace, unless a proxy refuses its size.
    public func nack(
        _ deliveries: [Delivery],
        reason: String? = nil,
        detail: String?,
        delay: Duration? = nil,
        dead: Bool = false
    ) async throws(TandemError) {
        guard !deliveries.isEmpty else { return }
        // Cut the reason as the cluster would, so that a long one can't make the request too large.
        let reason = reason?.truncatedInTheMiddle(toBytes: 256)
        var body = Body(leases: deliveries.map(\.lease), delay: delay?.delayText, reason: reason, dead: dead)
        body.detail = detail?.truncatedInTheMiddle(toBytes: Failure.detailBytesMax)
        do throws(TandemError) {
            _ = try await client.perform(write(.post, "/nack", body))
        } catch {
            guard detail != nil, error.isTooLarge else { throw error }
            try await nack(deliveries, reason: reason, delay: delay, dead: dead)
        }
    }

    /// Renews leases from now, by default for the `lease` setting. Returns their new end.
    @discardableResult
    public func extend(_ deliveries: [Delivery], for duration: Duration? = nil) async throws(TandemError) -> Timestamp {
        struct Response: Decodable { let until: Timestamp }
        let body = Body(leases: deliveries.map(\.lease), for: duration?.shortForm)
        return try await (client.result(of: write(.post, "/extend", body)) as Response).until
    }
}

extension TandemConsumer {
    /// The fields of all actions. Nil fields are omitted.
    private struct Body: Encodable {
        var leases: [String]?
        var through: UInt64?
        var from: UInt64?
        var send: [OutgoingMessage]?
        var max: Int?
        var `for`: String?
        var delay: String?
        var reason: String?
        var dead: Bool?
        var detail: String?
        var next: Next?
    }

    private struct Next: Encodable {
        var max: Int
        var `for`: String?
    }

    private struct Placement: Encodable {
        var settings: Settings?
        var position: Position
        var skip: Bool?

        private enum CodingKeys: CodingKey { case after, skip }

        func encode(to encoder: any Encoder) throws {
            // Omit each flag that is false, so that a worker's launch ends neither a pause nor `keep`.
            if let settings { try MergePatch.members(from: Settings(), to: settings).encode(to: encoder) }
            var values = encoder.container(keyedBy: CodingKeys.self)
            try values.encodeIfPresent(skip, forKey: .skip)
            switch position {
            case .after(let id): try values.encode(id, forKey: .after)
            case .latest: try values.encode("latest", forKey: .after)
            }
        }
    }

    var path: String { "/consumers/" + name.asPathSegment }

    func write(
        _ method: HTTPRequest.Method,
        _ action: String,
        _ body: some Encodable,
        isIdempotent: Bool = true
    ) throws(TandemError) -> Call {
        var call = Call(method, path + action, isWrite: true)
        call.body = try TandemClient.encode(body)
        call.isIdempotent = isIdempotent
        return call
    }

    /// - Parameter key: The idempotency key of the results, or nil for a random one.
    @discardableResult
    func ack(
        _ deliveries: [Delivery],
        sending results: [OutgoingMessage],
        key: String?
    ) async throws(TandemError) -> [Message] {
        if deliveries.isEmpty, results.isEmpty { return [] }
        return try await ack(Body(leases: deliveries.map(\.lease)), sending: results, key: key)
    }

    func ackAndLease(
        _ deliveries: [Delivery],
        sending results: [OutgoingMessage],
        key: String?,
        max: Int,
        for duration: Duration?
    ) async throws(TandemError) -> [Delivery] {
        let next = Next(max: max, for: duration?.shortForm)
        let body = Body(leases: deliveries.map(\.lease), send: results.isEmpty ? nil : results, next: next)
        var call = try write(.post, "/ack", body)
        call.namesWorker = true
        if !results.isEmpty { call.useKey(key) }
        return try await client.listing(call).items
    }

    private func ack<Receipt: Decodable>(
        _ body: Body,
        sending results: [OutgoingMessage],
        key: String? = nil
    ) async throws(TandemError) -> [Receipt] {
        guard !results.isEmpty else {
            _ = try await client.perform(write(.post, "/ack", body))
            return []
        }
        var body = body
        body.send = results
        var call = try write(.post, "/ack", body)
        call.useKey(key)
        return try await client.result(of: call)
    }
}

extension Duration {
    /// A computed delay may already be over, and the cluster rejects a negative one.
    fileprivate var delayText: String { max(self, .zero).shortForm }
}
