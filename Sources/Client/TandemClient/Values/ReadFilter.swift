/// Selects the messages of a page or a stream. A message must meet every condition that is set, except that
/// recipients add to the conversations of a participant.
///
/// ```swift
/// let filter = ReadFilter(recipientPrefix: "orders.", match: ["kind": ["paid", "lost"]])
/// for try await message in client.follow(matching: filter) { print(message.content) }
/// ```
public struct ReadFilter: Hashable, Sendable {
    /// Any of these recipients, of which about 100 fit into a read. Names are literal, not patterns.
    public var recipients: [String]?
    /// Every recipient that starts with these bytes. It can't be combined with `recipients`.
    public var recipientPrefix: String?
    /// The sender.
    public var sender: String?
    /// One name for the messages from or to it, or two for the messages between them. It can't be combined with
    /// `sender`. With one name, `recipients` or `recipientPrefix` adds the messages to those recipients.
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

    /// Creates a filter for the conversations of one name, together with the messages to some recipients, such as
    /// rooms.
    public init(participant: String, recipients: [String], match: [String: [String]] = [:]) {
        self.init(recipients: recipients.isEmpty ? nil : recipients, match: match)
        participants = [participant]
    }

    /// Like ``init(participant:recipients:match:)``, for every recipient that starts with a prefix.
    public init(participant: String, recipientPrefix: String, match: [String: [String]] = [:]) {
        self.init(recipientPrefix: recipientPrefix, match: match)
        participants = [participant]
    }

    init(recipient: String?, sender: String?) { self.init(recipients: recipient.map { [$0] }, sender: sender) }

    /// Rejects what a URL can't express. The server would read it as another filter.
    func validate() throws(TandemError) {
        // Beside a participant, recipients only add messages, so omitting an empty list selects the same ones.
        if recipients?.isEmpty == true, participants?.count != 1 {
            throw TandemError(.rejected, "the filter's list of recipients is empty")
        }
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
