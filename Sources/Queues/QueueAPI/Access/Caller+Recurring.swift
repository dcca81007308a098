import TandemBroker
import TandemConsumers
import TandemSecurity
package import TandemSharedAPI

/// The scopes for scheduled and recurring messages. Changing one needs the scopes for sending its message.
extension Caller {
    var creator: Creator? {
        token.map {
            Creator(issuer: $0.claims.issuer, subject: $0.claims.subject, issuedAt: $0.claims.issuedAt)
        }
    }

    /// A recipient's scope is not enough, because the message is not delivered yet.
    func mayReadPending(_ draft: Draft) -> Bool {
        let isInsidePrefix = hasWithinPrefix(.read(nil)) && mayUse(name: ExactText(draft.recipient))
        return isInsidePrefix || has(.sent(ExactText(draft.sender)))
    }

    func maySend(_ draft: Draft) -> Bool { denial(of: draft) == nil }

    func mayCancel(_ draft: Draft) -> Bool { denial(of: draft, to: .delete) == nil }

    func mayChange(_ recurring: Recurring) -> Bool {
        denial(of: recurring.definition.envelope, to: .recur) == nil
    }

    func isSubject(of owner: Creator?) -> Bool {
        owner != nil && owner?.issuer == creator?.issuer && owner?.subject == creator?.subject
    }

    func request(removingRecurring name: ExactText) -> ConsumerRequest {
        .recurring(RecurringRequest(name, .remove) { try Recurring.requireRemoval(of: $0, by: self) })
    }

    func requireChange(of name: ExactText, from current: Recurring?) throws(Problem) {
        guard let current, !current.isRemovable(by: self) else { return }
        throw .scopeMissing(.send(nil), hint: " The name \(name.text) belongs to another sender; choose another name.")
    }
}

extension Recurring: NamedResource {
    static let kind = "recurring message"
    static let missing = Problem(ConsumerError.noSuchRecurring)

    var listedBytes: Int { encodedSize }

    /// A `send` scope alone does not reveal what another subject has written.
    package func isVisible(to caller: Caller) -> Bool {
        guard caller.mayUse(name: name) else { return false }
        let isOwn = caller.isSubject(of: definition.creator)
        return (isOwn && caller.mayChange(self)) || caller.mayReadPending(definition.envelope)
    }

    /// For a request that reveals the message, in its response or by sending it.
    func isControlled(by caller: Caller) -> Bool { isVisible(to: caller) && caller.mayChange(self) }

    /// Any sender can take a name inside a confined application's prefix, because the cluster knows no prefixes. The
    /// application can take it back, except from the operator.
    func isRemovable(by caller: Caller) -> Bool {
        if caller.mayChange(self) { return true }
        let isOfOperator = (definition.creator?.issuer ?? Issuer.builtIn) == Issuer.builtIn
        return caller.prefix != nil && caller.mayUse(name: name) && caller.hasWithinPrefix(.send(nil)) && !isOfOperator
    }
}
