import Synchronization
import TandemBroker
import TestSelection
import XCTest

@testable import TandemSecurity

final class ProviderTests: XCTestCase {
    private typealias Vectors = ProviderVectors
    private let vectors = [Vectors.rsa, Vectors.ecdsa, Vectors.eddsa]

    private func keySet(_ keys: [String]) -> [UInt8] { Array(#"{"keys":[\#(keys.joined(separator: ","))]}"#.utf8) }

    private func provider(
        _ keys: [String],
        name: String = "staff",
        issuer: String = "https://login.test",
        audience: String = "tandem"
    ) throws -> IdentityProvider {
        let grants = [try Grant(parsing: "\(name)=receive:user/{sub}")]
        let provider = try IdentityProvider(
            ProviderSettings(name: name, issuer: issuer, keys: nil, audiences: [audience], grants: grants)
        )
        try provider.install(keySet: keySet(keys))
        return provider
    }

    private func assertInvalid(_ token: String, _ providers: [IdentityProvider], _ reason: String, line: UInt = #line) {
        XCTAssertThrowsError(try JWT.verify(token, secret: nil, providers: providers), reason, line: line) {
            XCTAssertTrue("\($0)".contains(reason), "\($0)", line: line)
        }
    }

    func testEachAlgorithmVerifiesUnderTheShortName() throws {
        let provider = try provider(vectors.map(\.key))
        var expected = TokenClaims(issuer: "staff", subject: "bob", scopes: [.receive("user/bob")], issuedAt: 1000)
        (expected.expiresAt, expected.sendsToAny) = (2000, true)
        for token in vectors.map(\.token) + [Vectors.shortECDSAToken] {
            XCTAssertEqual(try JWT.verify(token, secret: nil, providers: [provider]).claims, expected)
        }
    }

    func testEveryChangedOrTruncatedTokenIsRejected() throws {
        try skipUnlessExhaustive()
        let provider = try provider(vectors.map(\.key))
        for token in vectors.map({ Array($0.token.utf8) }) {
            for position in token.indices {
                var changed = token
                changed[position] += 1
                for bytes in [changed[...], token[..<position]] {
                    assertInvalid(String(decoding: bytes, as: UTF8.self), [provider], "invalid")
                }
            }
        }
    }

    func testKeysAreChosenByTheExactIssuer() throws {
        let (key, token) = Vectors.eddsa
        let other = try provider([key], name: "other", issuer: "https://login.test/")
        assertInvalid(token, [other], "issuer (iss) matches no --issuer")
        assertInvalid(token, [], "no identity provider")
        assertInvalid(token, [other, try provider([])], "no keys")
        assertInvalid(token, [try provider([key], audience: "billing")], "audience")
    }

    func testTheKeyDeterminesTheAlgorithm() throws {
        let provider = try provider(vectors.map(\.key))
        let rest = Vectors.rsa.token.drop { $0 != "." }
        for algorithm in ["none", "HS256", "ES256", "RS512", "PS256"] {
            let header = JWT.base64URL(Array(#"{"alg":"\#(algorithm)","kid":"RS256"}"#.utf8))
            assertInvalid(header + rest, [provider], "algorithm")
        }
    }

    func testApplicationCannotUseTheNameOfAProvider() throws {
        let secret = try Secret.generate()
        let claims = TokenClaims(issuer: "staff", subject: "bob", scopes: [], issuedAt: 1, expiresAt: 2)
        let token = try JWT.sign(claims, with: secret)
        XCTAssertNoThrow(try JWT.verify(token, secret: secret, providers: [provider([], name: "other")]))
        XCTAssertThrowsError(try JWT.verify(token, secret: secret, providers: [provider([])]))
    }

    func testUnusableKeysAreSkipped() throws {
        let key = Vectors.ecdsa.key
        let unusable = [
            Vectors.keyOf1024Bits, Vectors.rsa.key.replacing(#""AQAB""#, with: #""AQ""#),
            #"{"kty":"oct","k":"c2VjcmV0"}"#, #"{"kty":"RSA"}"#, "7", key.replacing("P-256", with: "P-384"),
            key.replacing(/"y":"[^"]+"/, with: #""y":"\#(String(repeating: "A", count: 43))""#),
        ]
        let extras = [#""use":"enc""#, #""alg":"ES384""#, #""key_ops":["sign"]"#, #""d":"AA""#, #""kty":"EC""#]
        for text in unusable + extras.map({ key.replacing("{", with: "{\($0),") }) {
            XCTAssertEqual(try PublicKey.parse(set: keySet([text, Vectors.eddsa.key])).map(\.id), ["EdDSA"], text)
        }
    }

    func testMalformedSetKeepsTheKeysAndAnEmptyOneWithdrawsThem() throws {
        let (key, token) = Vectors.eddsa
        let provider = try provider([key])
        let verifier = TokenVerifier(providers: [provider]) { nil }
        let verified = try verifier.verify(token, now: 1000)
        let tooMany = keySet(Array(repeating: key, count: PublicKey.countMax + 1))
        for json in ["<html>", "{}", #"{"keys":{}}"#, #"{"keys":["#].map({ Array($0.utf8) }) + [tooMany] {
            XCTAssertThrowsError(try provider.install(keySet: json))
        }
        try provider.install(keySet: keySet([Vectors.rsa.key, key, key]))
        XCTAssertIdentical(try verifier.verify(token, now: 1000), verified)
        try provider.install(keySet: keySet([]))
        XCTAssertThrowsError(try provider.requireKeys())
        XCTAssertThrowsError(try verifier.recheck(verified, now: 1000))
        XCTAssertThrowsError(try verifier.verify(token, now: 1000))
        try provider.install(keySet: keySet([key]))
        XCTAssertNoThrow(try verifier.verify(token, now: 1000))
    }

    func testUnknownKeysRequestOneRefresh() throws {
        let provider = try provider([Vectors.rsa.key])
        let requests = Atomic(0)
        provider.onUnknownKey { requests.add(1, ordering: .relaxed) }
        for _ in 1...3 { assertInvalid(Vectors.eddsa.token, [provider], "kid") }
        XCTAssertEqual(requests.load(ordering: .relaxed), 1)
    }

    func testSavedKeysAreRestoredOnlyForTheSameIssuer() throws {
        let path = FileManager.default.temporaryDirectory.path + "/tandem-\(UUID()).keys"
        addTeardownBlock { try FileManager.default.removeItem(atPath: path) }
        try provider([]).save(keySet: keySet([Vectors.eddsa.key]), to: path)
        let (same, other) = (try provider([]), try provider([], issuer: "https://other.test"))
        for provider in [same, other] { try provider.restore(from: path) }
        XCTAssertNoThrow(try JWT.verify(Vectors.eddsa.token, secret: nil, providers: [same]))
        XCTAssertThrowsError(try other.requireKeys())
    }

    func testDiscoveryDocumentMustNameTheIssuerAndASecureURL() throws {
        let settings = try provider([]).settings
        func url(issuer: String = "https://login.test", keys: String) -> String? {
            try? settings.keySetURL(inDiscovery: Array(#"{"issuer":"\#(issuer)","jwks_uri":"\#(keys)"}"#.utf8))
        }
        XCTAssertEqual(settings.source, .discovery("https://login.test/.well-known/openid-configuration"))
        XCTAssertEqual(url(keys: "https://keys.test/a?b"), "https://keys.test/a?b")
        XCTAssertNil(url(issuer: "https://other.test", keys: "https://keys.test/"))
        for keys in ["http://keys.test/", "http://127.0.0.1/", "file:///keys", "https://a@keys.test/", "/keys"] {
            XCTAssertNil(url(keys: keys), keys)
        }
    }

    func testOnlyBearerAccessAndIDTokensAreAccepted() throws {
        func isAccepted(type: String = "JWT", _ payload: String = "{}") throws -> Bool {
            let header = try TokenObject(Array(#"{"typ":"\#(type)"}"#.utf8), part: "header")
            let claims = try TokenObject(Array(payload.utf8), part: "payload")
            return (try? JWT.requireBearerToken(header: header, payload: claims)) != nil
        }
        for type in ["JWT", "at+jwt", "application/AT+JWT", "JOSE"] { XCTAssertTrue(try isAccepted(type: type), type) }
        for type in ["logout+jwt", "application/Logout+JWT", "dpop+jwt", "secevent+jwt"] {
            XCTAssertFalse(try isAccepted(type: type), type)
        }
        for payload in [#"{"cnf":{"jkt":"a"}}"#, #"{"cnf":{"x5t#S256":"a"}}"#, #"{"events":{"logout":{}}}"#] {
            XCTAssertFalse(try isAccepted(payload), payload)
        }
        XCTAssertTrue(try isAccepted(#"{"cnf":null,"events":["concert"]}"#))
    }
}
