package import TandemBroker
import TandemCoding
package import TandemHTTPServer
package import TandemSecurity

/// The authorization that a route requires if the node has a secret.
package enum Requirement: Equatable, Sendable {
    /// Public, even over plain HTTP.
    case nothing
    /// No token. The handler verifies a signature of the body.
    case signature
    /// A `send`, `post` or `append` scope, or `work` for results. The handler checks each message.
    case append
    /// A `send` or `post` scope. The handler checks each message. An error advises `least`, as in `post:SENDER`.
    case send(least: String)
    /// A token. The handler checks the `read`, `receive`, `work` or `sent` scope for the filter or the message.
    case receive
    case scope(Scope)
    /// The scope, or the certificate of a node.
    case peerOr(Scope)
    /// The certificate of a node.
    case peer

    package static let post: Requirement = .send(least: "post:SENDER")
    package static let recur: Requirement = .send(least: "send:SENDER")

    var isAdministrative: Bool { [.scope(.admin), .peerOr(.admin), .scope(.revoke)].contains(self) }
}

/// What a caller does in the name of a message's sender.
package enum SenderAction: Sendable {
    case send
    /// Delete a message, or cancel a scheduled one.
    case delete
    /// Set, run or remove a recurring message.
    case recur

    /// The narrowest scope that permits it.
    fileprivate func scope(for sender: ExactText) -> Scope {
        switch self {
        case .send: .append(sender)
        case .delete: .post(sender)
        case .recur: .send(sender)
        }
    }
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

    /// Refuses a token that can't send as any sender.
    ///
    /// - Parameter least: the scope that an error advises. It has a placeholder, because the sender is not known yet.
    package func asSender(onlyAppends: Bool = false, least: String) throws(Problem) -> Caller {
        let maySend = token?.claims.scopes.contains { scope in
            switch scope {
            case .append, .work: onlyAppends
            default: scope == .admin || scope.permitsSending
            }
        }
        guard maySend == false else { return self }
        throw Problem(.scopeMissing, "The token lacks the scope \(least).", .init(scope: Scope.send(nil).description))
    }

    /// The start of every name that a confined caller can use.
    package var prefix: ExactText? { token?.claims.prefix }

    /// Whether the caller has `send`, `read` or `receive` for all names that it can use. Check those names separately.
    package func hasWithinPrefix(_ scope: Scope) -> Bool {
        token.map { $0.claims.scopes.contains { $0.includes(scope) } } ?? has(scope)
    }

    package func mayUse(name: ExactText) -> Bool { prefix.map { name.hasPrefix($0) } ?? true }

    /// The result does not depend on what exists, so it reveals nothing about other applications.
    package func requireInsidePrefix(_ name: ExactText) throws(Problem) {
        guard let prefix, !name.hasPrefix(prefix) else { return }
        throw Problem(.scopeMissing, "The token can use only names that start with \(prefix.text).")
    }

    /// Whether the token acts under this name, rather than only reading it.
    private func owns(_ name: ExactText) -> Bool { has(.append(name)) || has(.receive(name)) || has(.sent(name)) }

    /// - Parameter least: see `Problem.scopeMissing`.
    package func lack(of scope: Scope, least: Scope? = nil) -> Problem {
        if let prefix, !scope.isInside(prefix) {
            return .scopeMissing(scope, least: least, hint: " It can use only names that start with \(prefix.text).")
        }
        if let owner = token?.claims.ownerScope(for: scope), !has(owner) {
            let hint = " On a gateway, that recipient has a queue's dead letters, and also requires \(owner)."
            return .scopeMissing(scope, least: least, hint: hint)
        }
        guard token?.claims.isFromApplication == true, let detail = refusalOfOthers(scope) else {
            return .scopeMissing(scope, least: least)
        }
        return Problem(.scopeMissing, detail, .init(scope: scope.description))
    }

    /// Explains a refusal without naming the scope, if granting that could expose another user's messages.
    private func refusalOfOthers(_ scope: Scope) -> String? {
        let advice = "To read a user's own messages, use participant=USER."
        switch scope {
        case .send(let name?) where !owns(name):
            return "The token may not send as \(name.text). Use its own name as the sender."
        case .sent(let name) where !owns(name):
            return "The token may not read all messages from \(name.text). \(advice)"
        case .receive(let name?) where !owns(name):
            if has(.read(name)) { return "The token can only read \(name.text). Use its consumers from your server." }
            return "The token may not read all messages to \(name.text). \(advice) A shared topic needs a read scope."
        case .receivePrefix(let start) where !owns(start) && !has(.readPrefix(start)):
            return "The token may not read all names that start with \(start.text). \(advice)"
        default: return nil
        }
    }

    /// A nil name stands for every name.
    func mayRead(to recipient: ExactText?, from sender: ExactText?) -> Bool {
        has(.read(recipient)) || sender.map { has(.sent($0)) } == true
    }

    /// The first scope that the caller lacks to receive for a filter's recipients. Other conditions only narrow it.
    ///
    /// - Parameter onlyReads: whether the `read` scope for the same names is enough.
    package func missingScope(toReceive filter: MessageFilter, onlyReads: Bool = false) -> Scope? {
        func lacks(_ scope: Scope) -> Bool { !has(onlyReads ? scope.readOnly : scope) }
        guard lacks(.receive(nil)) else { return nil }
        if let prefix = filter.recipientPrefix { return lacks(.receivePrefix(prefix)) ? .receivePrefix(prefix) : nil }
        let names: [ExactText?] = filter.recipientNames.isEmpty ? [nil] : filter.recipientNames
        return names.lazy.map(Scope.receive).first(where: lacks)
    }

    package func requireRead(_ filter: MessageFilter) throws(Problem) {
        guard filter.participants.isEmpty else {
            try requireConversation(of: filter.participants)
            if filter.isUnion { try requireRead(filter.recipientsOnly) }
            return
        }
        guard let scope = missingScope(toReceive: filter, onlyReads: true) else { return }
        if let sender = filter.sender, owns(sender) { return try require(.sent(sender)) }
        if filter.restrictsRecipients { throw lack(of: scope, least: scope.readOnly) }
        if let sender = filter.sender { throw lack(of: .sent(sender)) }
        let narrower = prefix.map { "recipientPrefix=\($0.text)" } ?? "participant=NAME"
        let hint = " It is for all messages. To read fewer, add recipient=NAME or \(narrower)."
        throw .scopeMissing(scope, least: scope.readOnly, hint: hint)
    }

    /// The caller must be able to read both directions.
    private func requireConversation(of names: [ExactText]) throws(Problem) {
        let partner = names.dropFirst().first
        if mayRead(to: names[0], from: partner), mayRead(to: partner, from: names[0]) { return }
        if let own = names.first(where: owns) { throw lack(of: has(.read(own)) ? .sent(own) : .read(own)) }
        let detail = "The token can read only its own conversations. It needs read and sent scopes for its own name, "
        throw Problem(.scopeMissing, detail + "which must be a participant.")
    }

    package func requireSend(_ body: MessageBody) throws(Problem) {
        if has(.send(nil)), token?.claims.limitsRecipients != true { return }
        for (offset, payload) in body.payloads.enumerated() {
            guard let names = try? Command.parties(of: payload) else { preconditionFailure("invalid own payload") }
            let draft = Draft(sender: names.sender, recipient: names.recipient, content: "")
            if !body.isScheduled, isOwnResult(payload, from: names.sender) { continue }
            guard var problem = denial(of: draft) else { continue }
            if has(.work(ExactText(names.sender))), JobResult(Command.draft(ofOwn: payload)) != nil {
                problem.detail +=
                    #" A work scope permits only a result with the JSON content {"value":…}, "#
                    + "and without attributes, a group or a priority."
            }
            problem.members.position = body.isBatch ? offset + 1 : nil
            throw problem
        }
    }

    /// Whether the message is a result of a queue that the caller works on. No limit on recipients applies to those.
    /// This is not part of `denial`, so that it permits no hooks, recurring messages or deletions.
    private func isOwnResult(_ payload: [UInt8], from sender: String) -> Bool {
        guard has(.work(ExactText(sender))) else { return false }
        let draft = Command.draft(ofOwn: payload)
        guard JobResult(draft) != nil else { return false }
        // A queue that reads a prefix gets results too, and would take any other shape for one of its jobs.
        guard draft.isJSON, draft.attributes.isEmpty, !draft.hasGroupOrPriority else { return false }
        guard case .object(let members)? = try? JSONScanner.document(Array(draft.content.utf8), membersMax: 2) else {
            return false
        }
        return members.map(\.name) == ["value"]
    }

    /// Refuses a new message from an application's token that has not chosen its recipients. Such a token can still
    /// delete, cancel and pause its messages.
    package func lackOfRecipients(for sender: String) -> Problem? {
        guard token?.claims.lacksRecipients == true else { return nil }
        let detail =
            #"The token names its sender, but no recipients. List them in the claim "to". To allow every recipient, "#
            + #"and so every queue, add the claim "tandem_to_any": true."#
        return Problem(
            .scopeMissing,
            detail,
            .init(field: "recipient", scope: Scope.send(ExactText(sender)).description)
        )
    }

    package func denial(of draft: Draft, to action: SenderAction = .send) -> Problem? {
        let sender = ExactText(draft.sender)
        let scope = Scope.send(sender)
        guard has(action.scope(for: sender)) else {
            guard has(.post(sender)) else { return lack(of: scope, least: action.scope(for: sender)) }
            return .scopeMissing(scope, hint: " A post scope permits no recurring messages. Set them from your server.")
        }
        if action == .send, let problem = lackOfRecipients(for: draft.sender) { return problem }
        if let prefix, !ExactText(draft.recipient).hasPrefix(prefix) {
            let detail = "The token can send only to names that start with \(prefix.text)."
            return Problem(.scopeMissing, detail, .init(field: "recipient", scope: scope.description))
        }
        if token?.claims.grantsAllow(action.scope(for: sender), to: ExactText(draft.recipient)) == false {
            let detail =
                "The token may not send to \(draft.recipient): no --grant for this sender lists that recipient."
            return Problem(.scopeMissing, detail, .init(field: "recipient", scope: scope.description))
        }
        guard token?.claims.allowsRecipient(ExactText(draft.recipient)) == false else { return nil }
        return Problem(
            .scopeMissing,
            "The token may not send to \(draft.recipient): its claim \"to\" does not list that recipient.",
            .init(field: "recipient", scope: scope.description)
        )
    }
}

extension Problem {
    /// - Parameters:
    ///   - scope: for the field `scope`, which programs may compare.
    ///   - least: the weakest scope that permits the request, if that is another. Operators grant what `detail` names.
    package static func scopeMissing(_ scope: Scope, least: Scope? = nil, hint: String = "") -> Problem {
        Problem(.scopeMissing, "The token lacks the scope \(least ?? scope).\(hint)", .init(scope: scope.description))
    }
}
