package import HTTPServer
package import Messaging
package import Security

/// The authorization that a route requires if the node has a secret.
package enum Requirement: Equatable, Sendable {
    /// Public, even over plain HTTP.
    case nothing
    /// No token. The handler verifies a signature of the body.
    case signature
    /// A `send` scope. The handler checks each message.
    case send
    /// A token. The handler checks the `receive` or `sent` scope for the filter or the message.
    case receive
    case scope(Scope)
    /// The scope, or the certificate of a node.
    case peerOr(Scope)
    /// The certificate of a node.
    case peer

    var isAdministrative: Bool { [.scope(.admin), .peerOr(.admin), .scope(.revoke)].contains(self) }
}

/// The authenticated origin of a request.
package enum Caller: Sendable {
    /// A peer, or any client of a node that allows insecure requests.
    case unrestricted
    /// A client of a public route, without a valid token.
    case anonymous
    case token(VerifiedToken)

    package var token: VerifiedToken? { if case .token(let token) = self { token } else { nil } }
    var isAnonymous: Bool { if case .anonymous = self { true } else { false } }

    /// Whether a rate or a quota may apply.
    package var isLimited: Bool { token.map { $0.attachment != nil || $0.claims.isFromApplication } ?? false }
    package var memoryShare: MemoryShare? { token?.account?.memory }

    package func has(_ scope: Scope) -> Bool {
        switch self {
        case .unrestricted: true
        case .anonymous: false
        case .token(let token): token.claims.grants(scope)
        }
    }

    package func require(_ scope: Scope) throws(Problem) {
        guard has(scope) else { throw lack(of: scope) }
    }

    /// The start of every name that a confined caller can use.
    package var prefix: ExactText? { token?.claims.prefix }

    /// Whether the caller has `send` or `receive` for all names that it can use. Check those names separately.
    package func hasWithinPrefix(_ scope: Scope) -> Bool {
        token.map { $0.claims.scopes.contains { $0.includes(scope) } } ?? has(scope)
    }

    package func mayUse(name: ExactText) -> Bool { prefix.map { name.hasPrefix($0) } ?? true }

    /// The result does not depend on what exists, so it reveals nothing about other applications.
    package func requireInsidePrefix(_ name: ExactText) throws(Problem) {
        guard let prefix, !name.hasPrefix(prefix) else { return }
        throw Problem(.scopeMissing, "The token can use only names that start with \(prefix.text).")
    }

    private func lack(of scope: Scope) -> Problem {
        guard let prefix, !scope.isInside(prefix) else { return .scopeMissing(scope) }
        return .scopeMissing(scope, hint: " It can use only names that start with \(prefix.text).")
    }

    /// A nil name stands for every name.
    func mayRead(to recipient: ExactText?, from sender: ExactText?) -> Bool {
        has(.receive(recipient)) || sender.map { has(.sent($0)) } == true
    }

    /// The first scope that the caller lacks to receive for a filter's recipients. Other conditions only narrow it.
    package func missingScope(toReceive filter: MessageFilter) -> Scope? {
        if has(.receive(nil)) { return nil }
        if let prefix = filter.recipientPrefix { return has(.receivePrefix(prefix)) ? nil : .receivePrefix(prefix) }
        let names: [ExactText?] = filter.recipientNames.isEmpty ? [nil] : filter.recipientNames
        return names.lazy.map(Scope.receive).first { !has($0) }
    }

    func requireRead(_ filter: MessageFilter) throws(Problem) {
        guard let scope = missingScope(toReceive: filter) else { return }
        if let sender = filter.sender, has(.sent(sender)) { return }
        if filter.restrictsRecipients { throw lack(of: scope) }
        if let sender = filter.sender { throw lack(of: .sent(sender)) }
        if let prefix { throw .scopeMissing(scope, hint: " Add recipient=NAME or recipientPrefix=\(prefix.text).") }
        throw .scopeMissing(scope, hint: " To read the messages of one recipient, add recipient=NAME.")
    }

    package func requireSend(_ body: MessageBody) throws(Problem) {
        if has(.send(nil)), token?.claims.limitsRecipients != true { return }
        for (offset, payload) in body.payloads.enumerated() {
            guard let names = try? Command.parties(of: payload) else { preconditionFailure("invalid own payload") }
            let draft = Draft(sender: names.sender, recipient: names.recipient, content: "")
            guard var problem = denial(of: draft) else { continue }
            problem.members.position = body.isBatch ? offset + 1 : nil
            throw problem
        }
    }

    package func denial(of draft: Draft) -> Problem? {
        let scope = Scope.send(ExactText(draft.sender))
        guard has(scope) else { return lack(of: scope) }
        if let prefix, !ExactText(draft.recipient).hasPrefix(prefix) {
            let detail = "The token can send only to names that start with \(prefix.text)."
            return Problem(.scopeMissing, detail, .init(field: "recipient", scope: scope.description))
        }
        if token?.claims.grantsAllow(from: ExactText(draft.sender), to: ExactText(draft.recipient)) == false {
            let detail =
                "The token may not send to \(draft.recipient): no --grant for this sender lists that recipient."
            return Problem(.scopeMissing, detail, .init(field: "recipient", scope: scope.description))
        }
        guard token?.claims.recipients?.contains(ExactText(draft.recipient)) == false else { return nil }
        return Problem(
            .scopeMissing,
            "The token may not send to \(draft.recipient): its claim \"to\" does not list that recipient.",
            .init(field: "recipient", scope: scope.description)
        )
    }
}

extension Problem {
    package static func scopeMissing(_ scope: Scope, hint: String = "") -> Problem {
        Problem(.scopeMissing, "The token lacks the scope \(scope).\(hint)", .init(scope: scope.description))
    }
}
