import HTTPTypes
public import Messaging

extension TandemClient {
    /// A delay (`.after`) or a point in time (`.at`).
    public typealias DeliveryTime = Expiry

    /// A message that is not due yet.
    public struct ScheduledMessage: Hashable, Codable, Identifiable, Sendable {
        /// The id for `cancelScheduled`. The delivered message gets a new id, and keeps this id in its `scheduled`
        /// field.
        public let id: UInt64
        /// When the message is delivered.
        public let due: Timestamp
        /// The message, only in the results of `scheduledMessages` and `scheduledMessage`.
        public let message: OutgoingMessage?

        private enum CodingKeys: String, CodingKey {
            case id = "scheduled"
            case due, message
        }
    }

    /// Stores messages atomically, and delivers them later. A relative `expires` counts from the delivery.
    ///
    /// ```swift
    /// let reminders = try await client.schedule([reminder], deliver: .after(.seconds(600)))
    /// ```
    ///
    /// `deliver` is at most 365 days ahead. The other parameters and the errors are those of `send`.
    @discardableResult
    public func schedule(
        _ messages: [OutgoingMessage],
        deliver: DeliveryTime,
        copies: Int? = nil,
        idempotencyKey: String? = nil
    ) async throws(TandemError) -> [ScheduledMessage] {
        try await post(messages.delivered(at: deliver), copies: copies, key: idempotencyKey)
    }

    /// Lists the messages that are not due yet, in id order.
    public func scheduledMessages() -> AsyncThrowingStream<ScheduledMessage, any Error> {
        scheduledMessages(recipient: nil, sender: nil)
    }

    /// Lists the messages for a recipient or from a sender that are not due yet, in id order.
    public func scheduledMessages(recipient: String? = nil, sender: String? = nil)
        -> AsyncThrowingStream<ScheduledMessage, any Error>
    {
        var call = Call(.get, "/scheduled", isWrite: false)
        call.query("recipient", recipient)
        call.query("sender", sender)
        return items(call)
    }

    /// Returns a message that is not due yet, or nil if it was delivered or cancelled.
    public func scheduledMessage(id: UInt64) async throws(TandemError) -> ScheduledMessage? {
        do throws(TandemError) {
            let call = Call(.get, "/scheduled/\(id)", isWrite: false)
            return try await resultWithMessages(of: call) as ScheduledMessage
        } catch  where error.problem?.name == "no-such-message" {
            return nil
        }
    }

    /// Cancels the scheduled messages for a recipient, from a sender, or both. It takes one request for each thousand
    /// messages, so an error may leave some of them cancelled. Calling it again is safe.
    ///
    /// - Returns: How many messages it cancelled. Those of a request whose response was lost are not counted.
    @discardableResult
    public func cancelScheduled(recipient: String? = nil, sender: String? = nil) async throws(TandemError) -> Int {
        struct Page: Decodable {
            let count: Int
            let next: String
            let more: Bool
        }
        var call = Call(.delete, "/scheduled", isWrite: true)
        call.query("recipient", recipient)
        call.query("sender", sender)
        var count = 0
        while true {
            call.isIdempotent = true
            let page: Page = try await result(of: call)
            count += page.count
            guard page.more else { return count }
            // Take only the query from the link, so that it can't redirect the deletion.
            call = Call(.delete, "/scheduled" + page.next.drop { $0 != "?" }, isWrite: true)
        }
    }

    /// Cancels a scheduled message.
    ///
    /// - Throws: `.rejected` with status 404 if it was already delivered or cancelled.
    public func cancelScheduled(id: UInt64) async throws(TandemError) {
        var call = Call(.delete, "/scheduled/\(id)", isWrite: true)
        call.isIdempotent = true
        _ = try await perform(call)
    }
}

extension [OutgoingMessage] {
    /// Sets the delivery time of the messages that have none.
    func delivered(at time: Expiry) -> Self {
        var messages: Self = self
        for index in messages.indices where messages[index].deliver == nil { messages[index].deliver = time }
        return messages
    }
}
