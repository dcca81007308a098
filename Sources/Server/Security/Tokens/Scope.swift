package import TandemBroker

/// A permission that a token grants. Names are compared byte by byte; nil stands for every name.
package enum Scope: Hashable, Sendable, LosslessStringConvertible {
    /// Send messages as this sender.
    case send(ExactText?)
    /// Like `send`, but without recurring messages, whose names all senders share. It is meant for web pages.
    case post(ExactText)
    /// Like `post`, but without deleting or cancelling messages.
    case append(ExactText)
    /// Read the messages to this recipient, and view its consumers.
    case read(ExactText?)
    /// Like `read`, and also use and change those consumers.
    case receive(ExactText?)
    /// Lease and settle the jobs of the consumer with this name, whatever its recipients are, send their results, and
    /// view it.
    case work(ExactText)
    /// Read the messages from this sender.
    case sent(ExactText)
    /// `send`, `read`, `receive` and `sent` for every name that starts with these bytes.
    case sendPrefix(ExactText), readPrefix(ExactText), receivePrefix(ExactText), sentPrefix(ExactText)
    /// Revoke the subjects of the token's own issuer.
    case revoke
    case status
    /// Includes every other scope.
    case admin

    package static let forms: String =
        "send, send:NAME, send-prefix:TEXT, post:NAME, append:NAME, read, read:NAME, read-prefix:TEXT, receive, "
        + "receive:NAME, receive-prefix:TEXT, work:QUEUE, sent:NAME, sent-prefix:TEXT, revoke, status or admin"
    /// The sender of every SQS message.
    package static let sqsSender: String = "sqs"

    package init?(_ text: String) {
        let parts = text.utf8.split(separator: UInt8(ascii: ":"), maxSplits: 1, omittingEmptySubsequences: false)
            .map { String(decoding: $0, as: UTF8.self) }
        let name = parts.count == 2 ? ExactText(parts[1]) : nil
        if let name, Draft.partyViolation(name.text) != nil { return nil }
        switch (parts[0], name) {
        case ("send", _): self = .send(name)
        case ("post", let name?): self = .post(name)
        case ("append", let name?): self = .append(name)
        case ("read", _): self = .read(name)
        case ("receive", _): self = .receive(name)
        case ("work", let queue?): self = .work(queue)
        case ("sent", let name?): self = .sent(name)
        case ("send-prefix", let prefix?): self = .sendPrefix(prefix)
        case ("read-prefix", let prefix?): self = .readPrefix(prefix)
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
        case .post(let name): "post:\(name.text)"
        case .append(let name): "append:\(name.text)"
        case .read(let name): name.map { "read:\($0.text)" } ?? "read"
        case .receive(let name): name.map { "receive:\($0.text)" } ?? "receive"
        case .work(let queue): "work:\(queue.text)"
        case .sent(let name): "sent:\(name.text)"
        case .sendPrefix(let prefix): "send-prefix:\(prefix.text)"
        case .readPrefix(let prefix): "read-prefix:\(prefix.text)"
        case .receivePrefix(let prefix): "receive-prefix:\(prefix.text)"
        case .sentPrefix(let prefix): "sent-prefix:\(prefix.text)"
        case .revoke: "revoke"
        case .status: "status"
        case .admin: "admin"
        }
    }

    /// The `read` scope for the names of a `receive` scope. Any other scope stays as it is.
    package var readOnly: Scope {
        switch self {
        case .receive(let name): .read(name)
        case .receivePrefix(let prefix): .readPrefix(prefix)
        default: self
        }
    }

    package func includes(_ other: Scope) -> Bool { covers(other) || readOnly.covers(other) }

    private func covers(_ other: Scope) -> Bool {
        switch (self, other) {
        case (.admin, _), (.send(nil), .send), (.send(nil), .sendPrefix): true
        case (.send, .post(let name)), (.sendPrefix, .post(let name)): covers(.send(name))
        case (.send, .append(let name)), (.sendPrefix, .append(let name)), (.post, .append(let name)):
            covers(.post(name))
        case (.read(nil), .read), (.read(nil), .readPrefix), (.read(nil), .sent), (.read(nil), .sentPrefix): true
        case (.receive(nil), .receive), (.receive(nil), .receivePrefix): true
        case (.sendPrefix(let prefix), .send(let name?)), (.sendPrefix(let prefix), .sendPrefix(let name)),
            (.readPrefix(let prefix), .read(let name?)), (.readPrefix(let prefix), .readPrefix(let name)),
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
        case .send(let name?), .post(let name), .append(let name):
            name.hasPrefix(prefix) || name == ExactText(Self.sqsSender)
        case .receive(let name?), .sent(let name), .sendPrefix(let name), .receivePrefix(let name),
            .sentPrefix(let name), .read(let name?), .readPrefix(let name), .work(let name):
            name.hasPrefix(prefix)
        case .revoke: true
        case .send(nil), .read(nil), .receive(nil), .status, .admin: false
        }
    }

    /// Whether it is a `send`, `send-prefix`, `post` or `append` scope.
    package var permitsSending: Bool { Scope.send(nil).includes(self) }

    /// The name or the prefix after the colon.
    package var name: ExactText? {
        switch self {
        case .send(let name), .read(let name), .receive(let name): name
        case .post(let name), .append(let name), .work(let name), .sent(let name), .sendPrefix(let name),
            .readPrefix(let name), .receivePrefix(let name), .sentPrefix(let name):
            name
        case .revoke, .status, .admin: nil
        }
    }

    package var isForPrefix: Bool {
        switch self {
        case .sendPrefix, .readPrefix, .receivePrefix, .sentPrefix: true
        default: false
        }
    }
}

extension [Scope] {
    /// The first scope that names a sender, which is easily mistaken for a recipient. A credential with such a scope
    /// must choose its recipients too. Nil if the scopes permit every sender anyway.
    package var needingRecipients: Scope? {
        contains { $0.includes(.send(nil)) } ? nil : first(where: \.permitsSending)
    }
}
