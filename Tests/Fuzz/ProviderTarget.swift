@testable import TandemSecurity

/// An input is a key set, a discovery document, or a grant and a payload on two lines.
struct ProviderTarget: FuzzTarget {
    private static let payload =
        #"{"aud":["tandem"],"sub":"bob","iat":1,"exp":2,"scope":"a b","k.io":{"ns":"shop","roles":["ops"]}}"#

    var seeds: [[UInt8]] {
        let x = "f83OJ3D2xF1Bg8vub9tLe1gHMzV76e8Tus9uPHvRVEU"
        let y = "x_FEzRu9m36HLN_tue659LNpXW6pCyStikYjKIWI5a0"
        let modulus = JWT.base64URL([UInt8](repeating: 0xC5, count: 256))
        return [
            #"{"keys":[{"kty":"RSA","kid":"a","use":"sig","alg":"RS256","n":"\#(modulus)","e":"AQAB"}]}"#,
            #"{"keys":[{"kty":"EC","crv":"P-256","key_ops":["verify"],"x":"\#(x)","y":"\#(y)"}]}"#,
            #"{"keys":[{"kty":"OKP","crv":"Ed25519","x":"11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo"}]}"#,
            #"{"issuer":"https://login.test","jwks_uri":"https://login.test:443/keys?a"}"#,
            "p=send:{k.io.ns}/{sub} receive:user/{sub} to-any\n\(Self.payload)",
            "p:k.io.roles=ops=admin\n\(Self.payload)",
            "p:scope=b=sent:{sub}\n\(Self.payload)",
        ].map { Array($0.utf8) }
    }

    func parse(_ input: [UInt8]) throws {
        if let end = input.firstIndex(of: 0x0A) {
            return try apply(grant: String(decoding: input[..<end], as: UTF8.self), to: Array(input[(end + 1)...]))
        }
        if let url = try? settings([]).keySetURL(inDiscovery: input) {
            return precondition(url.lowercased().hasPrefix("https://"), "keys would be fetched without TLS")
        }
        for key in try PublicKey.parse(set: input) {
            for count in [1, 64, 256] {
                // The result is not checked: the fuzzer may find a degenerate key, which accepts many signatures.
                _ = key.verifies(input, signature: Array(input.suffix(count)))
            }
        }
    }

    private func apply(grant text: String, to payload: [UInt8]) throws {
        let grant = try Grant(parsing: text)
        let scopes = try settings([grant]).claims(of: TokenObject(payload, part: "payload")).scopes
        // A scope's kind is its description up to and including the colon.
        func kind(_ scope: Scope) -> [UInt8] {
            let bytes = Array(scope.description.utf8)
            return bytes.firstIndex(of: UInt8(ascii: ":")).map { Array(bytes[...$0]) } ?? bytes
        }
        let granted = grant.templates.compactMap { $0.scope { _ in "x" } }.map(kind)
        precondition(scopes.count <= granted.count, "a claim added a scope")
        precondition(scopes.allSatisfy { granted.contains(kind($0)) }, "a claim changed the kind of a scope")
    }

    private func settings(_ grants: [Grant]) throws -> ProviderSettings {
        try ProviderSettings(name: "p", issuer: "https://login.test", keys: nil, audiences: ["tandem"], grants: grants)
    }
}
