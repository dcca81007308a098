package import Messaging

/// A permission that a token grants. Names are compared byte by byte; nil stands for every name.
package enum Scope: Hashable, Sendable, LosslessStringConvertible {
    /// Send messages as this sender.
    case send(ExactText?)
    /// Read the messages to this recipient.
    case receive(ExactText?)
    /// Read the messages from this sender.
    case sent(ExactText)
    /// The same three for every name that starts with these bytes.
    case sendPrefix(ExactText), receivePrefix(ExactText), sentPrefix(ExactText)
    /// Revoke the subjects of the token's own issuer.
    case revoke
    case status
    /// Includes every other scope.
    case admin

    package static let forms: String =
        "send, send:NAME, send-prefix:TEXT, receive, receive:NAME, receive-prefix:TEXT, sent:NAME, sent-prefix:TEXT, "
        + "revoke, status or admin"
    /// The sender of every SQS message.
    package static let sqsSender: String = "sqs"

    package init?(_ text: String) {
        let parts = text.utf8.split(separator: UInt8(ascii: ":"), maxSplits: 1, omittingEmptySubsequences: false)
            .map { String(decoding: $0, as: UTF8.self) }
        let name = parts.count == 2 ? ExactText(parts[1]) : nil
        if let name, Draft.partyViolation(name.text) != nil { return nil }
        switch (parts[0], name) {
        case ("send", _): self = .send(name)
        case ("receive", _): self = .receive(name)
        case ("sent", let name?): self = .sent(name)
        case ("send-prefix", let prefix?): self = .sendPrefix(prefix)
        case ("receive-prefix", let prefix?): self = .receivePrefix(prefix)
        case ("sent-prefix", let prefix?): self = .sentPrefix(prefix)
        case ("revoke", nil): self = .revoke
        case ("status", nil): self = .status
        case ("admin", nil): self = .admin
        default: return nil
        }
    }

    package var description: String {
        switch self {
        case .send(let name): name.map { "send:\($0.text)" } ?? "send"
        case .receive(let name): name.map { "receive:\($0.text)" } ?? "receive"
        case .sent(let name): "sent:\(name.text)"
        case .sendPrefix(let prefix): "send-prefix:\(prefix.text)"
        case .receivePrefix(let prefix): "receive-prefix:\(prefix.text)"
        case .sentPrefix(let prefix): "sent-prefix:\(prefix.text)"
        case .revoke: "revoke"
        case .status: "status"
        case .admin: "admin"
        }
    }

    package func includes(_ other: Scope) -> Bool {
        switch (self, other) {
        case (.admin, _), (.send(nil), .send), (.receive(nil), .receive), (.receive(nil), .sent): true
        case (.send(nil), .sendPrefix), (.receive(nil), .receivePrefix), (.receive(nil), .sentPrefix): true
        case (.sendPrefix(let prefix), .send(let name?)), (.sendPrefix(let prefix), .sendPrefix(let name)),
            (.receivePrefix(let prefix), .receive(let name?)), (.receivePrefix(let prefix), .receivePrefix(let name)),
            (.sentPrefix(let prefix), .sent(let name)), (.sentPrefix(let prefix), .sentPrefix(let name)):
            name.hasPrefix(prefix)
        default: self == other
        }
    }

    /// Whether a token that is confined to the prefix can have this scope in full.
    package func isInside(_ prefix: ExactText) -> Bool {
        switch self {
        // All queues share this sender. The recipients of a confined token are checked separately.
        case .send(let name?): name.hasPrefix(prefix) || name == ExactText(Self.sqsSender)
        case .receive(let name?), .sent(let name), .sendPrefix(let name), .receivePrefix(let name),
            .sentPrefix(let name):
            name.hasPrefix(prefix)
        case .revoke: true
        case .send(nil), .receive(nil), .status, .admin: false
        }
    }

    var isForPrefix: Bool {
        switch self {
        case .sendPrefix, .receivePrefix, .sentPrefix: true
        default: false
        }
    }
}
