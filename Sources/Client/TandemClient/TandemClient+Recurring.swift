import HTTPTypes
public import Messaging

/// A message that the cluster stores again and again, exactly once for each planned time.
public struct RecurringMessage: Hashable, Sendable {
    /// When a recurring message is due.
    public enum Timetable: Hashable, Sendable {
        /// A cron expression with five fields, such as `30 2 * * MON-FRI`, in an IANA time zone.
        case cron(String, timeZone: String = "UTC")
        /// An interval from one second to 365 days.
        case every(Duration)
    }

    /// 1 to 256 bytes, no control characters.
    public var name: String
    /// When the message is due.
    public var timetable: Timetable
    /// The message, with at most 64 KiB of content. Its `expires` must be a duration.
    public var message: OutgoingMessage
    /// Whether it is stopped. The times that pass meanwhile are skipped.
    public var paused: Bool

    /// `active`, `paused`, `revoked`, or what blocks it: `recipient-full`, `disk-full` or `zone-missing`. Nil unless
    /// the value comes from the cluster.
    public private(set) var state: String?
    /// The next three planned times; empty if it has stopped.
    public private(set) var next: [Timestamp] = []
    /// The planned time of the latest stored occurrence.
    public private(set) var last: Timestamp?

    /// Describes a recurring message for `setRecurring`.
    public init(name: String, _ timetable: Timetable, message: OutgoingMessage, paused: Bool = false) {
        self.name = name
        self.timetable = timetable
        self.message = message
        self.paused = paused
    }
}

extension RecurringMessage: Codable {
    private enum CodingKeys: CodingKey { case name, cron, timeZone, every, paused, message, state, next, last }

    /// Decodes the format of the HTTP API.
    public init(from decoder: any Decoder) throws {
        let values = try decoder.container(keyedBy: CodingKeys.self)
        name = try values.decode(String.self, forKey: .name)
        if let cron = try values.decodeIfPresent(String.self, forKey: .cron) {
            timetable = .cron(cron, timeZone: try values.decodeIfPresent(String.self, forKey: .timeZone) ?? "UTC")
        } else if let interval = Duration(shortForm: try values.decode(String.self, forKey: .every)) {
            timetable = .every(interval)
        } else {
            throw DecodingError.dataCorruptedError(forKey: .every, in: values, debugDescription: "expected a duration")
        }
        message = try values.decode(OutgoingMessage.self, forKey: .message)
        paused = try values.decodeIfPresent(Bool.self, forKey: .paused) ?? false
        state = try values.decodeIfPresent(String.self, forKey: .state)
        next = try values.decodeIfPresent([Timestamp].self, forKey: .next) ?? []
        last = try values.decodeIfPresent(Timestamp.self, forKey: .last)
    }

    /// Encodes the format of the HTTP API.
    public func encode(to encoder: any Encoder) throws {
        try encodeWithoutPause(to: encoder)
        var values = encoder.container(keyedBy: CodingKeys.self)
        try values.encode(paused, forKey: .paused)
    }

    func encodeWithoutPause(to encoder: any Encoder) throws {
        var values = encoder.container(keyedBy: CodingKeys.self)
        try values.encode(name, forKey: .name)
        switch timetable {
        case .cron(let expression, let timeZone):
            try values.encode(expression, forKey: .cron)
            try values.encode(timeZone, forKey: .timeZone)
        case .every(let interval): try values.encode(interval.shortForm, forKey: .every)
        }
        try values.encode(message, forKey: .message)
        try values.encodeIfPresent(state, forKey: .state)
        try values.encode(next, forKey: .next)
        try values.encodeIfPresent(last, forKey: .last)
    }
}

extension RecurringMessage: Pausable {
    static let collection: String = "/recurring/"
}

extension TandemClient {
    /// Creates or replaces a recurring message. Repeating the call keeps its planned times and a pause, so a program
    /// can set it at every launch. To resume it, use `setRecurring(_:paused:)`.
    ///
    /// ```swift
    /// let job = OutgoingMessage(sender: "cron", recipient: "reports", content: "daily")
    /// let nightly = RecurringMessage.Timetable.cron("30 2 * * *", timeZone: "Europe/Berlin")
    /// try await client.setRecurring(.init(name: "report", nightly, message: job))
    /// ```
    @discardableResult
    public func setRecurring(_ recurring: RecurringMessage) async throws(TandemError) -> RecurringMessage {
        try await replace(recurring)
    }

    /// The same as `setRecurring(_:)`.
    @discardableResult
    public func setRecurring(keepingPause recurring: RecurringMessage) async throws(TandemError) -> RecurringMessage {
        try await replace(recurring)
    }

    /// Creates a recurring message, or returns nil if it exists.
    package func createRecurring(_ recurring: RecurringMessage) async throws(TandemError) -> RecurringMessage? {
        try await create(recurring)
    }

    /// Pauses or resumes a recurring message, and changes nothing else. One that is revoked stays revoked.
    ///
    /// - Throws: `.rejected` with the problem `no-such-recurring-message` if it does not exist.
    @discardableResult
    public func setRecurring(_ name: String, paused: Bool) async throws(TandemError) -> RecurringMessage {
        try await setPaused(paused, of: name)
    }

    /// Stores one occurrence now, even if the recurring message is paused. Its planned times stay as they are.
    ///
    /// - Parameters:
    ///   - name: The name of the recurring message.
    ///   - idempotencyKey: Deduplicates retries. If it is nil, the client generates a key.
    /// - Returns: The id of the stored message.
    /// - Throws: `.rejected` with the problem `no-such-recurring-message` if it does not exist.
    @discardableResult
    public func runRecurring(_ name: String, idempotencyKey: String? = nil) async throws(TandemError) -> UInt64 {
        struct Receipt: Decodable { let id: UInt64 }
        var call = Call(.post, RecurringMessage.collection + name.asPathSegment + "/run", isWrite: true)
        call.body = Array("{}".utf8)
        call.useKey(idempotencyKey)
        return try await result(of: call, as: Receipt.self).id
    }

    /// Returns a recurring message with its state and next times.
    ///
    /// - Throws: `.rejected` with the problem `no-such-recurring-message` if it does not exist.
    public func recurring(_ name: String) async throws(TandemError) -> RecurringMessage {
        try await resultWithMessages(of: RecurringMessage.call(.get, name))
    }

    /// Lists the recurring messages by name.
    public func recurringMessages(prefix: String? = nil) -> AsyncThrowingStream<RecurringMessage, any Error> {
        var call = Call(.get, "/recurring", isWrite: false)
        call.query("prefix", prefix)
        return items(call)
    }

    /// Removes a recurring message, but not the messages that it has stored.
    ///
    /// - Throws: `.rejected` with the problem `no-such-recurring-message` if it does not exist.
    public func removeRecurring(_ name: String) async throws(TandemError) {
        _ = try await perform(RecurringMessage.call(.delete, name))
    }
}
