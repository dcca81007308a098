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

    /// Whether the caller may read the pending messages of a sender, or of all senders for nil. A recipient's scope
    /// is not enough, because the messages are not delivered yet.
    func mayReadPending(from sender: ExactText?) -> Bool { has(.receive(nil)) || sender.map { has(.sent($0)) } == true }

    func mayChange(_ recurring: Recurring) -> Bool { denial(of: recurring.definition.envelope) == nil }

    /// A `send` scope alone does not reveal what another subject has written.
    func maySee(_ recurring: Recurring) -> Bool {
        let owner: Recurring.Creator? = recurring.definition.creator
        let isOwn: Bool = owner != nil && owner?.issuer == creator?.issuer && owner?.subject == creator?.subject
        return (isOwn && mayChange(recurring)) || mayReadPending(from: ExactText(recurring.definition.envelope.sender))
    }

    func requireChange(of name: ExactText, from current: Recurring?) throws(Problem) {
        guard let current, !mayChange(current) else { return }
        throw .scopeMissing(.send(nil), hint: " The name \(name.text) belongs to another sender; choose another name.")
    }
}
