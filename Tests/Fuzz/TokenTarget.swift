@testable import TandemSecurity

/// An input with a line feed is a header and a payload, which get a valid signature. Any other is a forged token.
struct TokenTarget: FuzzTarget {
    private let secret = Result { try Secret.generate() }

    var seeds: [[UInt8]] {
        let header = #"{"alg":"HS256","typ":"JWT"}"#
        let payloads = [
            #"{"iss":"tandem","sub":"root","iat":1800000000,"scope":["admin","status","send"],"aud":{"a":[1]}}"#,
            #"{"iss":"shop","sub":"b\u00f6b","iat":1.8e9,"nbf":1800000000.5,"exp":1800003600,"rate":5,"#
                + #""scope":["send:bob","receive:bob","sent:bob","revoke"],"to":["alice"],"#
                + #""tandem_quota":{"storedPerDay":1e9,"keysPerDay":5},"tandem_to_any":true}"#,
            #"{"iss":"shop","sub":"a","iat":1800000000,"exp":1800003600,"tandem_prefix":"shop/","#
                + #""scope":["send","receive-prefix:shop/a/","sent-prefix:shop/"]}"#,
        ]
        return payloads.flatMap { payload in
            let forged = token(Array(header.utf8), Array(payload.utf8), key: "wrong")
            return [Array("\(header)\n\(payload)".utf8), Array(forged.utf8)]
        }
    }

    func parse(_ input: [UInt8]) throws {
        let secret = try secret.get()
        guard let end = input.firstIndex(of: 0x0A) else {
            let forged = try? JWT.verify(String(decoding: input, as: UTF8.self), secret: secret)
            return precondition(forged == nil, "a forged token was accepted")
        }
        let payload = Array(input[(end + 1)...])
        let parsed = try TokenClaims(json: payload)
        let key = secret.signer.tokenKey(issuer: parsed.issuer, prefix: parsed.prefix)
        let text = token(Array(input[..<end]), payload, key: key)
        let claims = try TokenVerifier { secret }.verify(text, now: 1_800_000_000).claims
        precondition((try? TokenClaims(json: claims.json)) == claims, "the claims changed in a round trip")
        precondition(claims.issuer == "tandem" || !claims.scopes.contains(.admin), "an application granted admin")
        precondition(claims.prefix == nil || !claims.grants(.receive(nil)), "a confined token can read everything")
    }

    private func token(_ header: [UInt8], _ payload: [UInt8], key: String) -> String {
        let content = JWT.base64URL(header) + "." + JWT.base64URL(payload)
        return content + "." + JWT.base64URL(Crypto.hmac(Array(content.utf8), key: Array(key.utf8)))
    }
}
