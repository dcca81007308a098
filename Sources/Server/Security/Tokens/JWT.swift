import FoundationEssentials
import TandemBroker
import TandemCoding

/// Signs and verifies JSON Web Tokens (RFC 7519). Tokens that are derived from the secret use HS256.
package enum JWT {
    /// A token has about 13 KiB if it can read and write 100 rooms with UUID names, or has the 200 groups of Microsoft
    /// Entra ID. The limit leaves 1 KiB for other headers.
    package static let bytesMax = 15 << 10

    private static func requireLength(of token: String) throws(TokenError) {
        guard token.utf8.count > bytesMax else { return }
        throw .invalid("it is longer than \(bytesMax) bytes; use fewer or shorter claims, or prefixes")
    }

    package static func sign(_ claims: TokenClaims, with secret: Secret) throws(TokenError) -> String {
        try claims.validate()
        let token = sign(
            payload: base64URL(claims.json),
            issuer: claims.issuer,
            prefix: claims.prefix,
            by: secret.signer
        )
        try requireLength(of: token)
        return token
    }

    static func sign(payload: String, issuer: String, prefix: ExactText?, by generation: Secret.Generation) -> String {
        let content = base64URL(Array(#"{"alg":"HS256","typ":"JWT"}"#.utf8)) + "." + payload
        return content + "."
            + base64URL(signature(of: Array(content.utf8), issuer: issuer, prefix: prefix, by: generation))
    }

    /// Checks the syntax and the signature. `TokenVerifier` also checks the time.
    package static func verify(_ text: String, secret: Secret?, providers: [IdentityProvider] = [])
        throws(TokenError) -> VerifiedToken
    {
        try requireLength(of: text)
        let bytes = Array(text.utf8)
        let parts = bytes.split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false)
        guard parts.count == 3, let head = decoded(parts[0]), let body = decoded(parts[1]),
            let given = decoded(parts[2])
        else { throw .invalid("it is not a JWT, which has three base64url parts separated by dots") }
        let header = try TokenObject(head, part: "header")
        guard header.values["crit"] == nil else { throw .invalid("the header parameter crit is not supported") }
        let payload = try TokenObject(body, part: "payload")
        let content = Array(bytes[..<parts[1].endIndex])
        // The issuer alone selects the keys, so that `alg` can't make a public key serve as an HMAC key.
        let issuer = ExactText(try payload.string("iss"))
        if let provider = providers.first(where: { $0.settings.issuer == issuer }) {
            let key = try provider.key(thatSigned: content, as: given, header: header)
            try requireBearerToken(header: header, payload: payload)
            return VerifiedToken(try provider.settings.claims(of: payload), signer: .provider(key))
        }
        guard header.values["alg"] == .string("HS256") else {
            throw .invalid(
                providers.isEmpty
                    ? "the algorithm (alg) must be HS256, because this node has no identity provider (--issuer)"
                    : "its issuer (iss) matches no --issuer exactly; compare the scheme, the path and a trailing slash"
            )
        }
        let claims = try TokenClaims(payload)
        // An application with a provider's name would share the idempotency keys and revocations of its users.
        guard !providers.contains(where: { $0.settings.name == claims.issuer }) else {
            throw .invalid("its issuer (iss) is the name of an identity provider; give the application another name")
        }
        for generation in secret?.generations ?? [] {
            let expected = signature(of: content, issuer: claims.issuer, prefix: claims.prefix, by: generation)
            if Crypto.constantTimeEqual(given, expected) {
                return VerifiedToken(claims, signer: .generation(generation.fingerprint))
            }
        }
        let remedy =
            claims.isFromApplication
            ? "sign it with the text that tandem token key \(claims.issuer) prints, "
                + "and set tandem_prefix to its --prefix, if any"
            : "create one with tandem token new"
        throw .invalid("the signature does not match this cluster's secret; \(remedy)")
    }

    /// A provider signs other JWTs with the same key and audience, and their holders must not get access.
    static func requireBearerToken(header: TokenObject, payload: TokenObject) throws(TokenError) {
        // The type is a media type, in which `application/` is optional (RFC 7515 §4.1.9).
        let type = header.values["typ"]?.asString?.lowercased().split(separator: "/").last ?? ""
        let hasOtherType = type.hasSuffix("+jwt") && !["at+jwt", "id+jwt", "id_token+jwt"].contains(type)
        // Logout tokens and security events need no type, but always have this claim (RFC 8417 §2.2).
        if hasOtherType || payload.values["events"]?.members != nil {
            throw .invalid("its type (typ) or its claim events shows another purpose; use an access or ID token")
        }
        if let confirmation = payload.values["cnf"], confirmation != .null {
            throw .invalid("it is bound to a key (cnf), and Tandem checks no proof of possession; use a bearer token")
        }
    }

    private static func signature(
        of content: [UInt8],
        issuer: String,
        prefix: ExactText?,
        by generation: Secret.Generation
    ) -> [UInt8] {
        Crypto.hmac(content, key: Array(generation.tokenKey(issuer: issuer, prefix: prefix).utf8))
    }

    package static func base64URL(_ bytes: [UInt8]) -> String {
        Data(bytes).base64EncodedString(options: [.base64URLAlphabet, .omitPaddingCharacter])
    }

    /// Accepts only the canonical encoding, so that each token has a single spelling.
    static func decoded(_ text: ArraySlice<UInt8>) -> [UInt8]? {
        guard let bytes = [UInt8](anyBase64: text), base64URL(bytes).utf8.elementsEqual(text) else { return nil }
        return bytes
    }
}
