import Glibc
package import TandemBroker
import TandemCoding

/// Why a token is rejected, or can't be created.
package enum TokenError: Error, Equatable {
    /// The reason never quotes the token.
    case invalid(String)
    case expired

    var reason: String { if case .invalid(let reason) = self { reason } else { "it has expired" } }
}

/// The payload of a token. Times are seconds since 1970.
package struct TokenClaims: Equatable, Sendable {
    package var issuer: String
    package var subject: String
    package var scopes: [Scope]
    package var issuedAt: UInt64
    package var expiresAt: UInt64?
    package var notBefore: UInt64?
    /// The only recipients that the token may send to, from `to`.
    package var recipients: [AllowedRecipient]?
    /// Whether an application's token may send without `recipients`, from `tandem_to_any`.
    package var sendsToAny: Bool = false
    /// What each grant of a provider permits, if any of them limits recipients. A token's payload can't set this.
    package internal(set) var sendRules: [SendRule]?
    /// Requests per second. Replaces the node's default.
    package var rate: UInt64?
    /// The subject's daily allowances, from `tandem_quota`. They replace the node's defaults.
    package var quotas: [Quota: Int] = [:]
    /// The start of every name that the token can use, from `tandem_prefix`. The signing key depends on it.
    package var prefix: ExactText?
    /// A recipient with this suffix belongs to the name before it. The verifier sets this, and no payload can.
    var reservedSuffix: String?

    /// How far an issuer's clock may be ahead of the cluster's.
    static let clockSkew: UInt64 = 30

    package init(
        issuer: String = Issuer.builtIn,
        subject: String,
        scopes: [Scope],
        issuedAt: UInt64,
        expiresAt: UInt64? = nil
    ) {
        self.issuer = issuer
        self.subject = subject
        self.scopes = scopes
        (self.issuedAt, self.expiresAt) = (issuedAt, expiresAt)
    }

    /// The current time, for `issuedAt`. It avoids `time()`, which can lag and make a new token appear revoked.
    package static var now: UInt64 {
        var time = timespec()
        clock_gettime(CLOCK_REALTIME, &time)
        return UInt64(clamping: time.tv_sec)
    }

    package var isFromApplication: Bool { issuer != Issuer.builtIn }

    /// A confined token never has a scope for all names, so a check for those can't let it out of its prefix.
    package func grants(_ scope: Scope) -> Bool {
        if let prefix, !scope.isInside(prefix) { return false }
        return scopes.contains { $0.includes(scope) } && ownerScope(for: scope).map(grants) != false
    }

    /// The scope that the token needs besides `scope`, because its recipient has the reserved suffix.
    package func ownerScope(for scope: Scope) -> Scope? {
        guard let suffix = reservedSuffix?.utf8, case .read(let name?) = scope.readOnly else { return nil }
        let bytes = name.text.utf8
        guard bytes.count > suffix.count, bytes.suffix(suffix.count).elementsEqual(suffix) else { return nil }
        return .read(ExactText(String(decoding: bytes.dropLast(suffix.count), as: UTF8.self)))
    }

    package var limitsRecipients: Bool { recipients != nil || sendRules != nil }

    /// Whether an application has named the token's sender, but not its recipients. `tandem token new` checks that
    /// itself, and records no choice of all recipients.
    package var lacksRecipients: Bool {
        isFromApplication && recipients == nil && !sendsToAny && prefix == nil && scopes.needingRecipients != nil
    }

    /// Whether the claim `to` permits the recipient.
    package func allowsRecipient(_ name: ExactText) -> Bool { recipients?.contains { $0.includes(name) } ?? true }

    /// Whether a single grant has both the scope and the recipient. Check the scope and the claim `to` separately.
    package func grantsAllow(_ sending: Scope, to recipient: ExactText) -> Bool {
        sendRules?.contains { $0.allows(sending, to: recipient) } ?? true
    }

    /// Checks the rules that don't depend on the current time.
    func validate() throws(TokenError) {
        guard Issuer.isValid(issuer) else { throw .invalid("the issuer (iss) \(Issuer.rule)") }
        if let rule = Draft.partyViolation(subject) { throw .invalid("the subject (sub) \(rule)") }
        for name in recipients ?? [] {
            if let rule = Draft.partyViolation(name.text) { throw .invalid("a recipient (to) \(rule)") }
        }
        if let rate, !(1...1_000_000_000).contains(rate) { throw .invalid("the rate must be from 1 to 1000000000") }
        for (quota, limit) in quotas where limit < 1 { throw .invalid("\(quota.claimName) must be at least 1") }
        if let prefix { try validate(prefix) }
        guard isFromApplication else { return }
        guard let expiresAt else { throw .invalid("the claim exp is missing") }
        guard expiresAt <= issuedAt + Issuer.lifetimeMax else {
            throw .invalid("exp must be at most 24 hours after iat")
        }
        guard !scopes.contains(.admin), !scopes.contains(.status) else {
            throw .invalid("an application can't grant the scopes status and admin; use tandem token new")
        }
    }

    private func validate(_ prefix: ExactText) throws(TokenError) {
        if let rule = Draft.partyViolation(prefix.text) { throw .invalid("the prefix (tandem_prefix) \(rule)") }
        // The built-in issuer's subjects include the operators.
        guard isFromApplication || !scopes.contains(.revoke), !scopes.contains(.admin), !scopes.contains(.status) else {
            throw .invalid("a token with a prefix can't have the scopes status and admin, or revoke operators")
        }
        guard scopes.allSatisfy({ [.send(nil), .read(nil), .receive(nil)].contains($0) || $0.isInside(prefix) }) else {
            throw .invalid("the name in each scope must start with the token's prefix (tandem_prefix)")
        }
    }

    var json: [UInt8] {
        var json: [UInt8] = []
        json.append("{\"iss\":")
        json.append(json: issuer)
        json.append(",\"sub\":")
        json.append(json: subject)
        for case (let name, let number?) in [("iat", issuedAt), ("exp", expiresAt), ("nbf", notBefore), ("rate", rate)]
        {
            json.append(",\"\(name)\":\(number)")
        }
        func appendArray<Element>(_ name: String, _ elements: [Element], _ write: (Element, inout [UInt8]) -> Void) {
            json.append(",\"\(name)\":[")
            for (position, element) in elements.enumerated() {
                if position > 0 { json.append(",") }
                write(element, &json)
            }
            json.append("]")
        }
        appendArray("scope", scopes) { $1.append(json: $0.description) }
        if let recipients { appendArray("to", recipients) { $0.append(to: &$1) } }
        if sendsToAny { json.append(",\"tandem_to_any\":true") }
        if !quotas.isEmpty {
            let members = quotas.map { "\"\($0.key.claimName)\":\($0.value)" }.sorted()
            json.append(",\"tandem_quota\":{\(members.joined(separator: ","))}")
        }
        if let prefix {
            json.append(",\"tandem_prefix\":")
            json.append(json: prefix.text)
        }
        json.append("}")
        return json
    }

    /// Parses and validates a payload. Unknown claims are ignored.
    package init(json: [UInt8]) throws(TokenError) {
        try self.init(TokenObject(json, part: "payload"))
    }

    init(_ object: TokenObject) throws(TokenError) {
        (issuer, subject) = (try object.string("iss"), try object.string("sub"))
        guard let issuedAt = try object.seconds("iat") else { throw .invalid("the claim iat is missing") }
        self.issuedAt = issuedAt
        (expiresAt, notBefore) = (try object.seconds("exp"), try object.seconds("nbf"))
        guard let names = try object.strings("scope") else { throw .invalid("the claim scope is missing") }
        scopes = names.compactMap { Scope($0) }
        guard scopes.count == names.count else { throw .invalid("each scope must be \(Scope.forms)") }
        recipients = try Self.recipients(in: object)
        if let value = object.values["tandem_to_any"] {
            guard case .boolean(let flag) = value else { throw .invalid("the claim tandem_to_any must be a boolean") }
            sendsToAny = flag
        }
        if let value = object.values["rate"] {
            guard let number = value.wholeNumber else { throw .invalid("the claim rate must be an integer") }
            rate = number
        }
        for quota in Quota.allCases { quotas[quota] = try Self.quota(quota.claimName, in: object) }
        if object.values["tandem_prefix"] != nil { prefix = ExactText(try object.string("tandem_prefix")) }
        try validate()
    }

    private static func recipients(in object: TokenObject) throws(TokenError) -> [AllowedRecipient]? {
        guard let claim = object.values["to"] else { return nil }
        let elements = claim.elements
        guard let recipients = elements?.compactMap(AllowedRecipient.init), recipients.count == elements?.count else {
            throw .invalid(#"the claim to must be an array of strings, or of objects such as {"prefix":"user:"}"#)
        }
        return recipients
    }

    /// Unknown quotas are ignored, so that tokens for a later version work.
    private static func quota(_ name: String, in object: TokenObject) throws(TokenError) -> Int? {
        guard let claim = object.values["tandem_quota"] else { return nil }
        guard let quotas = claim.members else { throw .invalid("the claim tandem_quota must be an object") }
        guard let value = quotas.values[name] else { return nil }
        guard let number = value.wholeNumber else { throw .invalid("\(name) in tandem_quota must be an integer") }
        return Int(clamping: number)
    }
}
