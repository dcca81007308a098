import Messaging
import XCTest

@testable import Security

final class GrantTests: XCTestCase {
    private func claims(_ grants: [String], _ payload: String) throws -> TokenClaims {
        let settings = try ProviderSettings(
            name: "p",
            issuer: "https://login.test",
            keys: nil,
            audiences: ["tandem"],
            grants: grants.map { try Grant(parsing: $0) }
        )
        return try settings.claims(of: TokenObject(Array(payload.utf8), part: "payload"))
    }

    private func scopes(_ grants: String..., given members: String) throws -> [String] {
        try claims(grants, #"{"aud":["x","tandem"],"sub":"bob","iat":1,"exp":2,\#(members)}"#).scopes.map(\.description)
    }

    func testTokenGetsOnlyWhatIsGranted() throws {
        let payload = #"{"aud":"tandem","sub":"bob","iat":1,"exp":2,"scope":["admin"],"rate":9,"to":["eve"]}"#
        XCTAssertEqual(
            try claims(["p=send:u/{sub}  status", "q=admin"], payload),
            TokenClaims(issuer: "p", subject: "bob", scopes: [.send("u/bob"), .status], issuedAt: 1, expiresAt: 2)
        )
    }

    func testClaimCannotWidenAPrefix() throws {
        let grant = "p=receive-prefix:team/{team}/"
        XCTAssertEqual(try scopes(grant, given: #""team":"a""#), ["receive-prefix:team/a/"])
        for value in ["", "a/b"] { XCTAssertEqual(try scopes(grant, given: #""team":"\#(value)""#), [], value) }
        XCTAssertThrowsError(try Grant(parsing: "p=receive-prefix:team/{team}"))
    }

    func testRequiredClaimsAreCheckedAndTheLifetimeIsCapped() throws {
        let payload = #"{"aud":"tandem","sub":"bob","iat":1,"exp":999999,"nbf":5}"#
        let claims = try claims([], payload)
        XCTAssertEqual([claims.expiresAt, claims.notBefore], [86_401, 5])
        for name in ["aud", "sub", "iat", "exp"] {
            XCTAssertThrowsError(try self.claims([], payload.replacing(name, with: "x"))) {
                XCTAssertEqual($0 as? TokenError, .invalid("the claim \(name) is missing"))
            }
        }
    }

    func testConditionsMatchWholeValues() throws {
        let cases: [(condition: String, members: String, matches: Bool)] = [
            ("groups=ops", #""groups":["dev",7,"ops"]"#, true), ("groups=ops", #""groups":"ops""#, true),
            ("groups=ops", #""groups":"not ops""#, false), ("groups=ops", #""groups":["ops2"]"#, false),
            ("groups=ops", #""groups":{"ops":true}"#, false), ("groups=ops", #""roles":["ops"]"#, false),
            ("scope=read", #""scope":"openid read""#, true), ("scope=read", #""scope":"reader""#, false),
            ("verified=true", #""verified":true"#, true), ("verified=true", #""verified":false"#, false),
            ("realm_access.roles=ops", #""realm_access":{"roles":["ops"]}"#, true),
            ("kubernetes.io.namespace=shop", #""kubernetes.io":{"namespace":"shop"}"#, true),
            ("https://a.test/roles=cn=ops", #""https://a.test/roles":["cn=ops"]"#, true),
            ("name=zo\u{EB}", #""name":"zoe\u0308""#, false),
        ]
        for (condition, members, matches) in cases {
            XCTAssertEqual(try scopes("p:\(condition)=admin", given: members), matches ? ["admin"] : [], members)
        }
    }

    func testClaimValueIsOnlyEverPartOfOneName() throws {
        XCTAssertEqual(try scopes("p=send:{n}", given: #""n":"a admin {sub}""#), ["send:a admin {sub}"])
        for value in [#""""#, "null", #"["a"]"#, #""a\n""#, "\"\(String(repeating: "a", count: 2000))\""] {
            XCTAssertEqual(try scopes("p=send:{n} receive:u/{n}", given: #""n":\#(value)"#), [], value)
        }
        XCTAssertEqual(try scopes("p=send:{org}/{sub}", given: #""org":"a""#), ["send:a/bob"])
        XCTAssertEqual(try scopes("p=send:{org}/{sub}", "p=receive:{org}", given: #""org":"a/b""#), [])
    }

    func testInvalidGrantsAreRejected() {
        let grants = [
            "", "p", "p=", "=admin", "P=admin", "p=root", "p={sub}", "p=send{sub}", "p=admin:{sub}", "p=send:{sub",
            "p=send:sub}", "p=send:{}", "p=send:{a}{b}", "p=groups=ops=admin", "p:groups=admin", "p:=ops=admin",
            "p:groups==admin", "p=send:a,receive:a",
        ]
        for text in grants { XCTAssertThrowsError(try Grant(parsing: text), text) }
    }
}
