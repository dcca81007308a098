import TandemAPI
import TandemBroker
import TandemHTTPServer
import TandemReplica
import TandemSecurity
import TandemSharedAPI

/// `GET` and `POST /revocations`.
extension AdministrationHandler {
    func listRevocations(_ call: RoutedRequest) throws(Problem) {
        let now = replica.time.seconds
        let current = replica.revocations.list.entries.filter { !$0.isObsolete(at: now) }
        call.exchange.respond(.json(RevocationsReport(current.map { TokenRevocation($0) })))
    }

    func revoke(_ call: RoutedRequest) throws(Problem) {
        let example = #"{"issuer":"shop","subject":"bob"}"#
        let fields = try messages.fields(of: call, ["issuer", "subject"], example: example)
        let (issuer, subject) = (try fields.requiredString("issuer"), try fields.string("subject"))
        guard Issuer.isValid(issuer) else { throw .invalidField("issuer", Issuer.rule) }
        // An unset variable must not revoke the tokens of all users.
        if subject == nil, fields.mentions("subject") {
            throw .invalidField("subject", "is null; name the subject, or omit the field to revoke the whole issuer")
        }
        if let rule = subject.flatMap(Draft.partyViolation) { throw .invalidField("subject", rule) }
        if subject == nil || issuer != call.caller.token?.claims.issuer { try call.caller.require(.admin) }
        guard subject != nil || issuer != Issuer.builtIn else {
            throw .invalidField("subject", "is required for the issuer tandem; to revoke all tokens, rotate the secret")
        }
        node.beginAdministration(call) { step in
            step.onPrimary {
                propose(Revocation(issuer: issuer, subject: subject, through: replica.time.seconds), for: step.pending)
            }
        }
    }

    private func propose(_ revocation: Revocation, for pending: PendingRequest) {
        guard replica.revocations.list.hasCapacity(for: revocation) else {
            let limit = RevocationList.subjectsMax
            let detail = "The issuer already has \(limit) revoked subjects. Revoke the issuer, or rotate the secret."
            return pending.refuse(.rateLimited(detail, policy: "revocations", limit: limit, retryAfter: 3600))
        }
        replica.revoke(revocation) { outcome in
            if case .notAccepted(let reason) = outcome { return node.relay.settle(pending, after: reason) }
            // Delay the response until the next second, so that tokens issued after it are valid.
            let now = replica.time
            let wait = now.seconds > revocation.through ? 0 : 1000 - Int(now.millisecondsSinceEpoch % 1000)
            let response = Response.json(TokenRevocation(revocation))
            guard wait > 0 else { return pending.exchange.respond(response) }
            pending.exchange.park(until: .milliseconds(wait)) { response }
        }
    }
}

extension TokenRevocation {
    init(_ revocation: Revocation) {
        self.init(issuer: revocation.issuer, subject: revocation.subject?.text, through: revocation.through)
    }
}
