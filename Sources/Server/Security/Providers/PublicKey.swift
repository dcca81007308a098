import CTandemGnuTLS
import TandemCoding

/// A key from a JSON Web Key Set (RFC 7517) that verifies signatures.
struct PublicKey: Equatable, Sendable {
    /// The type of a key determines its algorithm.
    enum Algorithm: String, Sendable {
        case rs256 = "RS256"
        case es256 = "ES256"
        case edDSA = "EdDSA"

        /// RFC 9864 adds the name Ed25519.
        func isNamed(_ name: String?) -> Bool { name == rawValue || (self == .edDSA && name == "Ed25519") }

        fileprivate var code: cgnutls_algorithm {
            switch self {
            case .rs256: CGNUTLS_RS256
            case .es256: CGNUTLS_ES256
            case .edDSA: CGNUTLS_ED25519
            }
        }
    }

    static let countMax = 100

    let id: String?
    let algorithm: Algorithm
    /// The modulus and the exponent, or the coordinates.
    private let first: [UInt8]
    private let second: [UInt8]

    /// Parses a key set. It skips keys that are unsupported, weak or malformed, as RFC 7517 §5 recommends.
    static func parse(set json: [UInt8]) throws(SecurityError) -> [PublicKey] {
        let set: TokenObject
        do { set = try TokenObject(json, part: "key set") } catch { throw SecurityError(error.reason) }
        guard let elements = set.values["keys"]?.elements else {
            throw SecurityError("the key set has no array \"keys\"")
        }
        guard elements.count <= countMax else { throw SecurityError("the key set has more than \(countMax) keys") }
        return elements.compactMap { $0.members.flatMap { PublicKey($0.values) } }
    }

    private init?(_ fields: [String: JSONDocument.Value]) {
        func bytes(_ name: String) -> [UInt8] {
            // Some providers pad these values, although RFC 7515 forbids it.
            let text: [UInt8] = Array((fields[name]?.asString ?? "").utf8)
            return JWT.decoded(text.prefix { $0 != UInt8(ascii: "=") }) ?? []
        }
        switch (fields["kty"]?.asString, fields["crv"]?.asString) {
        case ("RSA", _):
            algorithm = .rs256
            first = Array(bytes("n").drop { $0 == 0 })
            second = Array(bytes("e").drop { $0 == 0 })
            // 2048 to 8192 bits. The upper limits bound the cost of a forged token.
            guard (256...1024).contains(first.count), first.count > 256 || first[0] >= 0x80 else { return nil }
            // With the exponent 1, anyone could sign.
            guard (1...4).contains(second.count), second != [1] else { return nil }
        case ("EC", "P-256"):
            algorithm = .es256
            first = bytes("x")
            second = bytes("y")
            guard first.count == 32, second.count == 32 else { return nil }
        case ("OKP", "Ed25519"):
            algorithm = .edDSA
            first = bytes("x")
            second = []
            guard first.count == 32 else { return nil }
        default: return nil
        }
        id = fields["kid"]?.asString
        let isForSignatures = fields["use"] == nil || fields["use"] == .string("sig")
        let mayVerify = fields["key_ops"]?.oneOrMoreStrings.contains("verify") ?? true
        let isForAlgorithm = fields["alg"] == nil || algorithm.isNamed(fields["alg"]?.asString)
        // A published private key proves nothing.
        guard isForSignatures, mayVerify, isForAlgorithm, fields["d"] == nil else { return nil }
        guard cgnutls_key_is_valid(algorithm.code, first, first.count, second, second.count) else { return nil }
    }

    func verifies(_ content: [UInt8], signature: [UInt8]) -> Bool {
        cgnutls_key_verifies(
            algorithm.code,
            first,
            first.count,
            second,
            second.count,
            content,
            content.count,
            signature,
            signature.count
        )
    }
}
