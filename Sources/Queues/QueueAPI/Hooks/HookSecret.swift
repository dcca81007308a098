import TandemConsumers
import TandemSecurity

// Secrets are stored as they are given, in the form that a provider shows or that a file has.
extension Hook.Provider {
    private static let standardKeyBytesMin: Int = 16
    private static let publicKeyPrefixes: [String] = [
        "whpk_", "v1,whpk_", "v1a,whpk_", "-----BEGIN PUBLIC KEY", "-----BEGIN RSA PUBLIC KEY", "ssh-ed25519 ",
    ]

    /// The rule that a secret violates, if any.
    func violation(ofSecret secret: String) -> String? {
        let text = Self.trimmed(secret)
        guard !text.isEmpty else { return "must not be blank" }
        guard !isAsymmetric(secret) else {
            return "must be shared secrets, not asymmetric keys; choose HMAC signatures at the provider"
        }
        if self == .gitlab, !text.utf8.allSatisfy({ (0x20...0x7E).contains($0) }) {
            return "must be printable ASCII, because GitLab sends them in a header"
        }
        guard self == .standard, Self.standardKey(text) == nil, !text.hasPrefix("polar_whs_") else { return nil }
        return "must be as the provider shows them: at least \(Self.standardKeyBytesMin) bytes in base64, "
            + "usually after \"whsec_\""
    }

    /// The keys with which a provider may sign, the most likely first. None is empty.
    func keys(ofSecret secret: String) -> [[UInt8]] {
        let text = Self.trimmed(secret)
        // Earlier versions stored public keys, with which anyone can compute an HMAC.
        guard !Self.isPublicKey(text) else { return [] }
        var keys = [Array(text.utf8)]
        // Stripe's secrets look like those of Standard Webhooks, but are not decoded. Neither are Polar's older ones.
        if self == .standard, let key = Self.standardKey(text) { keys.insert(key, at: 0) }
        // The sender may have read the same file, and kept its line break.
        if text.utf8.count != secret.utf8.count { keys.append(Array(secret.utf8)) }
        return keys.filter { !$0.isEmpty }
    }

    /// Whether the secret is one half of a key pair. Only Standard Webhooks reserves `whsk_` for private keys.
    func isAsymmetric(_ secret: String) -> Bool {
        let text = Self.trimmed(secret)
        return Self.isPublicKey(text) || (self == .standard && text.trimmingPrefix("v1,").hasPrefix("whsk_"))
    }

    private static func isPublicKey(_ text: Substring) -> Bool {
        publicKeyPrefixes.contains { text.utf8.starts(with: $0.utf8) }
    }

    /// Without the white space and byte order mark that files and clipboards add.
    private static func trimmed(_ secret: String) -> Substring {
        func isPadding(_ character: Character) -> Bool { character.isWhitespace || character == "\u{FEFF}" }
        let end = secret.lastIndex { !isPadding($0) }.map { secret.index(after: $0) } ?? secret.startIndex
        return secret[..<end].drop(while: isPadding)
    }

    /// Decodes base64 in either alphabet, with or without padding. Supabase shows its secrets as `v1,whsec_…`.
    private static func standardKey(_ secret: Substring) -> [UInt8]? {
        let encoded = secret.trimmingPrefix("v1,").trimmingPrefix("whsec_")
        guard let key = [UInt8](anyBase64: encoded.utf8), key.count >= standardKeyBytesMin else { return nil }
        return key
    }
}
