import HTTPTypes
public import Messaging

#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// A recipient with its latest message.
public struct RecipientSummary: Hashable, Sendable, Codable {
    /// The recipient.
    public let name: String
    /// The latest message that can be read. Its id is what a conditional send compares.
    public let latest: Message

    /// Creates a recipient, for tests and previews.
    public init(name: String, latest: Message) {
        self.name = name
        self.latest = latest
    }
}

/// A page of recipients with the cursor for the next page.
public struct RecipientPage: Hashable, Sendable {
    /// In the byte order of their names. It can be short or empty although another page follows.
    public let recipients: [RecipientSummary]
    /// The page reflects exactly the messages up to this id. Subscribe after it to get all later ones.
    public let position: UInt64
    /// The cursor to pass as `after` for the next page, or nil if this is the last one.
    public let next: String?

    /// Creates a page, for tests and previews.
    public init(recipients: [RecipientSummary], position: UInt64, next: String? = nil) {
        self.recipients = recipients
        self.position = position
        self.next = next
    }
}

extension TandemClient {
    /// Returns a page of recipients, each with its latest message. A recipient without a message is not listed.
    ///
    /// ```swift
    /// let page = try await client.recipients(prefix: "status.")
    /// for recipient in page.recipients { print(recipient.name, recipient.latest.content) }
    /// ```
    ///
    /// - Parameters:
    ///   - prefix: Only the names that start with it.
    ///   - after: The `next` of the previous page.
    ///   - limit: The maximum page size, up to 1,000. The default is 100.
    ///   - consistency: Whether the page must reflect every acknowledged write.
    public func recipients(
        prefix: String? = nil,
        after: String? = nil,
        limit: Int? = nil,
        consistency: ReadConsistency = .linearizable
    ) async throws(TandemError) -> RecipientPage {
        var call = Call(.get, "/recipients", isWrite: false)
        call.query("prefix", prefix)
        call.query("after", after)
        call.query("limit", limit)
        call.query(consistency)
        let list: RecipientList = try await result(of: call)
        guard list.more else { return RecipientPage(recipients: list.recipients, position: list.position) }
        let parameters = URLComponents(string: list.next)?.queryItems
        guard let next = parameters?.first(where: { $0.name == "after" })?.value else {
            throw TandemError(unexpectedResponseTo: call)
        }
        return RecipientPage(recipients: list.recipients, position: list.position, next: next)
    }
}

/// The response to `GET /recipients`.
private struct RecipientList: Decodable {
    var recipients: [RecipientSummary]
    var position: UInt64
    var next: String
    var more: Bool
}
