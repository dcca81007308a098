import Consumers
import HTTPAPI
import Messaging
import Security

/// The scopes for scheduled and recurring messages. Changing one needs the scopes for sending its message.
extension Caller {
    var creator: Recurring.Creator? {
        token.map {
            Recurring.Creator(issuer: $0.claims.issuer, subject: $0.claims.subject, issuedAt: $0.claims.issuedAt)
        }
    }

    /// A recipient's scope is not enough, because the message is not delivered yet.
    func mayReadPending(_ draft: Draft) -> Bool {
        let isInsidePrefix: Bool = hasWithinPrefix(.receive(nil)) && mayUse(name: ExactText(draft.recipient))
        return isInsidePrefix || has(.sent(ExactText(draft.sender)))
    }

    func mayChange(_ recurring: Recurring) -> Bool { denial(of: recurring.definition.envelope) == nil }

    func isSubject(of owner: Recurring.Creator?) -> Bool {
        owner != nil && owner?.issuer == creator?.issuer && owner?.subject == creator?.subject
    }

    /// Whether the caller may remove or overwrite it. Any sender can take a name inside a confined application's
    /// prefix, because the cluster knows no prefixes. The application can take it back, except from the operator.
    func mayReplace(_ recurring: Recurring) -> Bool {
        if mayChange(recurring) { return true }
        let isOfOperator = recurring.definition.creator?.issuer ?? Issuer.builtIn == Issuer.builtIn
        return prefix != nil && mayUse(name: recurring.name) && hasWithinPrefix(.send(nil)) && !isOfOperator
    }

    /// A `send` scope alone does not reveal what another subject has written.
    func maySee(_ recurring: Recurring) -> Bool {
        guard mayUse(name: recurring.name) else { return false }
        let isOwn = isSubject(of: recurring.definition.creator)
        return (isOwn && mayChange(recurring)) || mayReadPending(recurring.definition.envelope)
    }

    func requireChange(of name: ExactText, from current: Recurring?) throws(Problem) {
        guard let current, !mayReplace(current) else { return }
        throw .scopeMissing(.send(nil), hint: " The name \(name.text) belongs to another sender; choose another name.")
    }
}
