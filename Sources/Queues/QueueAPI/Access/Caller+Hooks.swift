import TandemBroker
import TandemConsumers
import TandemSecurity
package import TandemSharedAPI

/// The scopes for hooks. A hook lets anyone with its secret write, so an application's ordinary users can't have one.
extension Caller {
    /// The share of each confined application.
    private static let confinedHooksMax: Int = Hook.countMax / 10

    package func requireHookAccess() throws(Problem) {
        if prefix != nil, hasWithinPrefix(.send(nil)), hasWithinPrefix(.receive(nil)) { return }
        guard has(.admin) else { throw .scopeMissing(.admin, hint: " A confined token needs send and receive.") }
    }

    /// Nil for an operator, whose hooks are not limited.
    var hookOwner: Hook.Owner? {
        guard let claims = token?.claims, let creator, let prefix else { return nil }
        var owner = Hook.Owner(creator, prefix: prefix)
        owner.rate = claims.rate
        owner.storedPerDay = claims.quotas[.stored]
        owner.keysPerDay = claims.quotas[.keys]
        return owner
    }

    func request(removingHook name: ExactText) -> ConsumerRequest {
        .hook(name) { current in
            try Hook.requireRemoval(of: current, by: self)
            return nil
        }
    }

    /// - Parameter snapshot: a recent state. Concurrent requests can exceed the share by their number.
    func requireDefinition(of hook: Hook, in snapshot: ConsumerSnapshot) throws(Problem) {
        guard let prefix else { return }
        if let denial = denial(of: hook.envelope) { throw denial }
        let hooks = snapshot.state.hooks
        guard hooks[hook.name] == nil else { return }
        try requireUnreservedSpace(in: snapshot)
        let count = hooks.all(after: prefix).prefix(while: { $0.name.hasPrefix(prefix) }).count
        guard count < Self.confinedHooksMax else {
            throw Problem(.stateFull, "An application is limited to \(Self.confinedHooksMax) hooks. Remove one.")
        }
    }
}

extension Hook: NamedResource {
    static let kind = "hook"
    static let missing = Problem(.noSuchHook, "The hook does not exist. Create it with PUT /hooks/NAME.")

    fileprivate var envelope: Draft { Draft(sender: sender.text, recipient: recipient.text, content: "") }

    /// The name is not enough, because an administrator may have pointed the hook outside the caller's prefix.
    package func isVisible(to caller: Caller) -> Bool {
        caller.mayUse(name: name) && (caller.prefix == nil || caller.maySend(envelope))
    }
}

extension Hook.Owner {
    /// The claims that decide its limits. They grant nothing.
    var claims: TokenClaims {
        var claims = TokenClaims(
            issuer: creator.issuer,
            subject: creator.subject.text,
            scopes: [],
            issuedAt: creator.issuedAt
        )
        claims.prefix = prefix
        claims.rate = rate
        claims.quotas[.stored] = storedPerDay
        claims.quotas[.keys] = keysPerDay
        return claims
    }
}
