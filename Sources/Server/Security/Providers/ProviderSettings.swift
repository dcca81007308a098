import TandemAPI
import TandemBroker
import TandemCoding

/// Which tokens of an identity provider a node accepts, and what they may do.
package struct ProviderSettings: Sendable {
    package enum KeySource: Equatable, Sendable {
        /// The URL of an OpenID Connect discovery document, which names the key set.
        case discovery(String)
        case url(String)
        case file(String)
    }

    /// Stands for the provider in grants, revocations and limits.
    package let name: String
    /// The claim `iss` of its tokens.
    let issuer: ExactText
    package let source: KeySource
    private let audiences: [ExactText]
    private let grants: [Grant]

    /// - Parameters:
    ///   - keys: the URL or path of the key set, or nil to discover it.
    ///   - grants: those of other providers are ignored.
    package init(name: String, issuer: String, keys: String?, audiences: [String], grants: [Grant])
        throws(SecurityError)
    {
        guard Issuer.isValid(name) else { throw SecurityError("the name \(Issuer.rule)") }
        guard name != Issuer.builtIn, issuer != Issuer.builtIn else {
            throw SecurityError("the issuer tandem is reserved for tandem token new")
        }
        self.name = name
        self.issuer = ExactText(issuer)
        self.audiences = audiences.map { ExactText($0) }
        self.grants = grants.filter { $0.provider == name }
        if let publicIssuer = PublicIssuer.named(self.issuer) {
            for grant in self.grants { try publicIssuer.requireOwner(in: grant, issuer: issuer) }
        }
        if let keys, !keys.contains("://") {
            source = .file(keys)
        } else if let keys {
            _ = try Self.origin(of: keys)
            source = .url(keys)
        } else {
            _ = try Self.origin(of: issuer)
            let base = String(issuer.dropLast(issuer.hasSuffix("/") ? 1 : 0))
            source = .discovery(base + "/.well-known/openid-configuration")
        }
    }

    /// Keys that arrive without TLS could be anyone's, so plain HTTP is accepted only on loopback.
    private static func origin(of url: String) throws(SecurityError) -> BaseURL {
        guard let origin = BaseURL(originOf: url), origin.isHTTPS || origin.isLoopback else {
            throw SecurityError("keys must come from an https:// URL without a user name, or from loopback")
        }
        return origin
    }

    /// Reads the URL of the key set from a discovery document.
    package func keySetURL(inDiscovery json: [UInt8]) throws(SecurityError) -> String {
        let document: TokenObject
        do { document = try TokenObject(json, part: "discovery document") } catch { throw SecurityError(error.reason) }
        guard let named = document.values["issuer"]?.asString, let url = document.values["jwks_uri"]?.asString else {
            throw SecurityError("the discovery document lacks issuer or jwks_uri")
        }
        guard ExactText(named) == issuer else {
            throw SecurityError("the discovery document is for the issuer \(named.excerpt); --issuer must be the same")
        }
        // A remote provider must not direct this node to its own loopback interface.
        let own = try Self.origin(of: issuer.text)
        guard try !Self.origin(of: url).isLoopback || own.isLoopback else {
            throw SecurityError("the discovery document names a key set on loopback")
        }
        return url
    }

    /// Translates a payload with a valid signature. It gets only the scopes of the grants, whatever it claims.
    func claims(of payload: TokenObject) throws(TokenError) -> TokenClaims {
        // The access tokens of Amazon Cognito name only the client that its ID tokens have as their audience.
        let client = payload.values["token_use"] == .string("access") ? payload.values["client_id"] : nil
        guard let named = (payload.values["aud"] ?? client)?.oneOrMoreStrings else {
            throw .invalid("the claim aud is missing")
        }
        guard named.contains(where: { audiences.contains(ExactText($0)) }) else {
            throw .invalid("its audience (aud) does not match --audience; request a token for this cluster")
        }
        let subject = try payload.string("sub")
        if let rule = Draft.partyViolation(subject) { throw .invalid("the subject (sub) \(rule)") }
        guard let issuedAt = try payload.seconds("iat") else { throw .invalid("the claim iat is missing") }
        guard let expiresAt = try payload.seconds("exp") else { throw .invalid("the claim exp is missing") }
        let rules = rules(for: payload)
        var claims = TokenClaims(issuer: name, subject: subject, scopes: rules.flatMap(\.scopes), issuedAt: issuedAt)
        if rules.contains(where: { $0.recipients != nil }) { claims.sendRules = rules }
        // The grants choose the recipients, instead of a claim.
        claims.sendsToAny = true
        // Revocations are pruned after this time, so no token may outlive it.
        claims.expiresAt = min(expiresAt, issuedAt + Issuer.lifetimeMax)
        claims.notBefore = try payload.seconds("nbf")
        return claims
    }

    private func rules(for payload: TokenObject) -> [SendRule] {
        // A value that contains its delimiter in any grant could reach into the names of another value.
        let delimiters = grants.flatMap(\.templates).flatMap(\.delimiters)
        func value(of claim: String) -> String? {
            guard let text = payload.value(at: claim)?.asName, !text.isEmpty else { return nil }
            return delimiters.contains { $0.claim == claim && text.utf8.contains($0.byte) } ? nil : text
        }
        return grants.filter { $0.applies(to: payload) }.map { $0.rule(value(of:)) }
    }
}
