import Synchronization
import TandemBroker
import TandemCoding

/// A token with a valid signature.
package final class VerifiedToken: Sendable {
    enum Signer {
        /// The fingerprint of a generation of the secret.
        case generation(String)
        case provider(ProviderKey)
    }

    package let claims: TokenClaims
    /// An ASCII hash of issuer, prefix and subject. It is stored with idempotency keys, so it must never change.
    package let owner: String
    /// The value that the verifier's `attach` returned.
    package let attachment: (any AnyObject & Sendable)?
    fileprivate let signer: Signer
    /// Set by each check, so that a request needs no second look at the secret.
    fileprivate let isRetiring = Atomic(false)

    /// The fingerprint of the token's generation of the secret, if a rotation is about to drop that.
    package var retiringGeneration: String? {
        guard isRetiring.load(ordering: .relaxed), case .generation(let fingerprint) = signer else { return nil }
        return fingerprint
    }

    fileprivate var hasWithdrawnKey: Bool { if case .provider(let key) = signer { key.isWithdrawn } else { false } }

    init(_ claims: TokenClaims, signer: Signer, attachment: (any AnyObject & Sendable)? = nil) {
        self.attachment = attachment
        self.claims = claims
        self.signer = signer
        // No name has a line feed, and no issuer has a colon.
        let separator = claims.prefix.map { "\n\($0.text)\n" } ?? ":"
        let hash = Crypto.sha256(Array("\(claims.issuer)\(separator)\(claims.subject)".utf8))
        owner = JWT.base64URL(Array(hash.prefix(16)))
    }
}

/// Verifies tokens, and caches the results so that most requests cost one lookup.
package final class TokenVerifier: Sendable {
    private struct Cache {
        /// Keyed by the end of the signature, which is cheaper to hash than the whole text.
        var tokens: [UInt64: (text: String, token: VerifiedToken)] = [:]
        var bytes = 0
    }

    private let secret: @Sendable () -> Secret?
    private let providers: [IdentityProvider]
    private let attach: (@Sendable (VerifiedToken) -> (any AnyObject & Sendable)?)?
    private let cacheBytesMax: Int
    private let reservedSuffix: String?
    private let cache = Mutex(Cache())

    /// - Parameters:
    ///   - reservedSuffix: a token can read a recipient with this suffix only if it can also read the name before it.
    ///   - secret: returns the current secret.
    ///   - attach: returns a value to cache with a valid token, so that its requests need no lookup of their own.
    package init(
        cacheBytesMax: Int = 4 << 20,
        providers: [IdentityProvider] = [],
        reservedSuffix: String? = nil,
        secret: @escaping @Sendable () -> Secret?,
        attach: (@Sendable (VerifiedToken) -> (any AnyObject & Sendable)?)? = nil
    ) {
        self.attach = attach
        self.providers = providers
        self.cacheBytesMax = cacheBytesMax
        self.reservedSuffix = reservedSuffix
        self.secret = secret
    }

    var cachedCount: Int { cache.withLock { $0.tokens.count } }

    /// - Parameter now: seconds since 1970.
    package func verify(_ text: String, now: UInt64) throws(TokenError) -> VerifiedToken {
        let key = text.withBytes { $0.suffix(8).reduce(UInt64(0)) { $0 << 8 | UInt64($1) } }
        let cached = cache.withLock { $0.tokens[key] }.flatMap { Self.isSame($0.text, text) ? $0.token : nil }
        // A provider may republish a withdrawn key, so such a token is verified again.
        if let cached, !cached.hasWithdrawnKey {
            try recheck(cached, now: now)
            return cached
        }
        let signed = try JWT.verify(text, secret: secret(), providers: providers)
        try recheck(signed, now: now)
        var claims = signed.claims
        claims.reservedSuffix = reservedSuffix
        let token = VerifiedToken(claims, signer: signed.signer, attachment: attach?(signed))
        token.isRetiring.store(signed.isRetiring.load(ordering: .relaxed), ordering: .relaxed)
        cache.withLock { cache in
            // Clear a full cache. Tokens that are still in use are cached again on their next request.
            if cache.bytes + text.utf8.count > cacheBytesMax { cache = Cache() }
            cache.tokens[key] = (text, token)
            cache.bytes += text.utf8.count
        }
        return token
    }

    /// Stands for a token that was verified earlier, so that its subject can be charged. It never passes `recheck`.
    package func standIn(for claims: TokenClaims) -> VerifiedToken {
        let unattached = VerifiedToken(claims, signer: .generation(""))
        return VerifiedToken(claims, signer: unattached.signer, attachment: attach?(unattached))
    }

    /// Compares without an early exit, so that timing does not reveal how much of a cached token was guessed.
    private static func isSame(_ known: String, _ text: String) -> Bool {
        known.withBytes { known in
            text.withBytes { text in
                guard known.count == text.count else { return false }
                var difference: UInt8 = 0
                for index in 0..<known.count { difference |= known[index] ^ text[index] }
                return difference == 0
            }
        }
    }

    /// Checks what can change after a token is verified: the time and the trusted keys.
    package func recheck(_ token: VerifiedToken, now: UInt64) throws(TokenError) {
        switch token.signer {
        case .generation(let fingerprint):
            guard let secret = secret(), secret.generations.contains(where: { $0.fingerprint == fingerprint }) else {
                throw .invalid("it was signed with a generation of the secret that has been dropped; get a new token")
            }
            token.isRetiring.store(secret.retiring?.fingerprint == fingerprint, ordering: .relaxed)
        case .provider(let key):
            if key.isWithdrawn { throw .invalid("its provider has withdrawn the signing key; get a new token") }
        }
        if let end = token.claims.expiresAt, now >= end { throw .expired }
        let start = max(token.claims.issuedAt, token.claims.notBefore ?? 0)
        guard start <= now + TokenClaims.clockSkew else {
            throw .invalid("iat or nbf is \(start - now) s in the future; check the issuer's clock")
        }
    }
}
