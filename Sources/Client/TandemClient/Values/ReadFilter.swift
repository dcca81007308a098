/// Selects the messages of a page or a stream. A message must meet every condition that is set.
///
/// ```swift
/// let filter = ReadFilter(recipientPrefix: "orders.", match: ["kind": ["paid", "lost"]])
/// for try await message in client.follow(matching: filter) { print(message.content) }
/// ```
public struct ReadFilter: Hashable, Sendable {
    /// Any of these 1 to 100 recipients. Names are literal, not patterns.
    public var recipients: [String]?
    /// Every recipient that starts with these bytes. It can't be combined with `recipients`.
    public var recipientPrefix: String?
    /// The sender.
    public var sender: String?
    /// One name for the messages from or to it, or two for the messages between them. It can't be combined with
    /// `recipients`, `recipientPrefix` or `sender`.
    public var participants: [String]?
    /// Each of these attributes must have one of its values. A name can't contain `=`.
    public var match: [String: [String]]

    /// Creates a filter. Without arguments, it matches every message.
    public init(
        recipients: [String]? = nil,
        recipientPrefix: String? = nil,
        sender: String? = nil,
        match: [String: [String]] = [:]
    ) {
        self.recipients = recipients
        self.recipientPrefix = recipientPrefix
        self.sender = sender
        self.match = match
    }

    /// Creates a filter for the conversations of one name, or for the conversation between two.
    public init(participants: [String], match: [String: [String]] = [:]) {
        self.init(match: match)
        self.participants = participants
    }

    init(recipient: String?, sender: String?) { self.init(recipients: recipient.map { [$0] }, sender: sender) }

    /// Rejects what a URL can't express. The server would read it as another filter.
    func validate() throws(TandemError) {
        if recipients?.isEmpty == true { throw TandemError(.rejected, "the filter's list of recipients is empty") }
        if participants?.isEmpty == true { throw TandemError(.rejected, "the filter's list of participants is empty") }
        for (name, values) in match {
            if values.isEmpty { throw TandemError(.rejected, "the filter has no value for the attribute \(name)") }
            if name.utf8.contains(UInt8(ascii: "=")) {
                throw TandemError(.rejected, "a read can't filter by the attribute \(name), which contains =")
            }
        }
    }
}

extension Call {
    mutating func query(_ filter: ReadFilter) {
        for name in filter.recipients ?? [] { query("recipient", name) }
        query("recipientPrefix", filter.recipientPrefix)
        query("sender", filter.sender)
        for name in filter.participants ?? [] { query("participant", name) }
        for (name, values) in filter.match.sorted(by: { $0.key < $1.key }) {
            for value in values { query("attribute", "\(name)=\(value)") }
        }
    }
}
