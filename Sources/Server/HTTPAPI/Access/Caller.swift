package import HTTPServer
package import Messaging
package import Security

/// The authorization that a route requires if the node has a secret.
package enum Requirement: Equatable, Sendable {
    /// Public, even over plain HTTP.
    case nothing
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
        case .token(let token): token.claims.scopes.contains { $0.includes(scope) }
        }
    }

    package func require(_ scope: Scope) throws(Problem) {
        guard has(scope) else { throw .scopeMissing(scope) }
    }

    /// A nil name stands for every name.
    func mayRead(to recipient: ExactText?, from sender: ExactText?) -> Bool {
        has(.receive(recipient)) || sender.map { has(.sent($0)) } == true
    }

    /// The first scope that the caller lacks to receive for all recipients of a filter. Other conditions only narrow it.
    package func missingScope(toReceive filter: MessageFilter) -> Scope? {
        if has(.receive(nil)) { return nil }
        let names: [ExactText?] = filter.recipientNames.isEmpty ? [nil] : filter.recipientNames
        return names.lazy.map(Scope.receive).first { !has($0) }
    }

    func requireRead(_ filter: MessageFilter) throws(Problem) {
        guard let scope = missingScope(toReceive: filter) else { return }
        if let sender = filter.sender, has(.sent(sender)) { return }
        if filter.restrictsRecipients { throw .scopeMissing(scope) }
        if let sender = filter.sender { throw .scopeMissing(.sent(sender)) }
        throw .scopeMissing(scope, hint: " To read the messages of one recipient, add recipient=NAME.")
    }

    package func requireSend(_ body: MessageBody) throws(Problem) {
        if has(.send(nil)), token?.claims.recipients == nil { return }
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
        guard has(scope) else { return .scopeMissing(scope) }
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
