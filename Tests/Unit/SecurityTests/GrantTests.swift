import TandemBroker
import XCTest

@testable import TandemSecurity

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
        var expected = TokenClaims(issuer: "p", subject: "bob", scopes: [.send("u/bob"), .status], issuedAt: 1)
        (expected.expiresAt, expected.sendsToAny) = (2, true)
        XCTAssertEqual(try claims(["p=send:u/{sub}  status to-any", "q=admin"], payload), expected)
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
        XCTAssertEqual(try scopes("p=send:{n} to-any", given: #""n":"a admin {sub}""#), ["send:a admin {sub}"])
        for value in [#""""#, "null", #"["a"]"#, #""a\n""#, "\"\(String(repeating: "a", count: 2000))\""] {
            XCTAssertEqual(try scopes("p=send:{n} receive:u/{n} to-any", given: #""n":\#(value)"#), [], value)
        }
        XCTAssertEqual(try scopes("p=send:{org}/{sub} to-any", given: #""org":"a""#), ["send:a/bob"])
        XCTAssertEqual(try scopes("p=send:{org}/{sub} to-any", "p=receive:{org}", given: #""org":"a/b""#), [])
    }

    func testInvalidGrantsAreRejected() {
        let grants = [
            "", "p", "p=", "=admin", "P=admin", "p=root", "p={sub}", "p=send{sub}", "p=admin:{sub}",
            "p=send:{sub to-any",
            "p=send:sub} to-any", "p=send:{} to-any", "p=send:{a}{b} to-any", "p=groups=ops=admin", "p:groups=admin",
            "p:=ops=admin",
            "p:groups==admin", "p=send:a,receive:a to-any", "p=to:a", "p=receive to:a", "p=send admin to:a",
            "p=send to",
            "p=send to:", "p=send to-prefix:{team}", "p=to-any", "p=send:a to:b to-any",
        ]
        for text in grants { XCTAssertThrowsError(try Grant(parsing: text), text) }
    }

    func testNumbersAreMatchedAndNamedAsWritten() throws {
        for members in [#""org":42"#, #""org":[7,42]"#] {
            XCTAssertEqual(try scopes("p:org=42=status", "p:org=4=admin", given: members), ["status"])
        }
        XCTAssertEqual(try scopes("p=send:u/{uid} to-any", given: #""uid":42"#), ["send:u/42"])
    }

    func testClientStandsForTheAudienceOnlyInACognitoAccessToken() {
        let cases = [
            #""token_use":"access","client_id":"tandem""#: true, #""token_use":"access","client_id":"other""#: false,
            #""client_id":"tandem""#: false, #""token_use":"access","client_id":"tandem","aud":"other""#: false,
        ]
        for (members, isAccepted) in cases {
            XCTAssertEqual((try? claims([], #"{"sub":"bob","iat":1,"exp":2,\#(members)}"#)) != nil, isAccepted, members)
        }
    }

    func testRecipientLimitAppliesToTheSendersOfItsOwnGrant() throws {
        let grants = [
            "p=send:u/{sub} to-prefix:u/ to:help", "p=send:ci to:deploys", "p=send:t to:{team}", "p:sub=root=admin",
        ]
        let payload = #"{"aud":"tandem","sub":"bob","iat":1,"exp":2}"#
        let bob = try claims(grants, payload)
        XCTAssertEqual(bob.scopes.map(\.description), ["send:u/bob", "send:ci", "send:t"])
        let recipients: [ExactText] = ["u/eve", "help", "helper", "deploys"]
        let expected: [ExactText: [ExactText]] = ["u/bob": ["u/eve", "help"], "ci": ["deploys"], "t": []]
        for (sender, allowed) in expected {
            XCTAssertEqual(recipients.filter { bob.grantsAllow(.post(sender), to: $0) }, allowed)
        }
        XCTAssertTrue(try claims(grants, payload.replacing("bob", with: "root")).grantsAllow(.send("u/root"), to: "x"))
        let mixed = try claims(["p=post:a to:help", "p=send:a to:log"], payload)
        XCTAssertTrue(mixed.grantsAllow(.post("a"), to: "help"))
        XCTAssertFalse(mixed.grantsAllow(.send("a"), to: "help"))
    }

    func testGrantThatNamesASenderNeedsAChoiceOfRecipients() throws {
        for scope in ["append:a", "post:u/{sub}", "send:a", "send-prefix:a/"] {
            let text = "p:groups=staff=read:a \(scope)"
            XCTAssertThrowsError(try Grant(parsing: text), text) { error in
                for word in ["to-prefix:TEXT", "to-any"] {
                    XCTAssertTrue("\(error)".contains("--grant '\(text) \(word)'"), "\(error)")
                }
            }
            for word in ["to:b", "to-prefix:b/", "to-any", "send", "admin"] {
                XCTAssertNoThrow(try Grant(parsing: "\(text) \(word)"), word)
            }
        }
        XCTAssertNoThrow(try Grant(parsing: "p=work:a sent:a receive"))
    }

    func testToAnyAppliesOnlyToItsOwnGrant() throws {
        let bob = try claims(["p=post:a to-any", "p=post:b to:help"], #"{"aud":"tandem","sub":"bob","iat":1,"exp":2}"#)
        XCTAssertFalse(bob.lacksRecipients)
        XCTAssertTrue(bob.grantsAllow(.append("a"), to: "deploys"))
        XCTAssertFalse(bob.grantsAllow(.append("b"), to: "deploys"))
    }

    func testGrantGivesWorkAndAppend() throws {
        let payload = #"{"aud":"tandem","sub":"bob","iat":1,"exp":2}"#
        let bob = try claims(["p=work:u/{sub} append:u/{sub} to:log", "p=post:u/{sub} to:help"], payload)
        XCTAssertTrue(bob.grants(.work("u/bob")))
        XCTAssertFalse(bob.grants(.work("u/eve")) || bob.grants(.read("u/bob")))
        XCTAssertTrue(bob.grantsAllow(.append("u/bob"), to: "log"))
        XCTAssertFalse(bob.grantsAllow(.post("u/bob"), to: "log"), "the other grant must not let it delete")
    }

    func testGrantOfAPublicIssuerNamesItsOwner() throws {
        func settings(_ issuer: String, _ grants: String...) throws -> ProviderSettings {
            let grants = try grants.map { try Grant(parsing: $0) }
            return try ProviderSettings(name: "p", issuer: issuer, keys: "file", audiences: ["tandem"], grants: grants)
        }
        let cases: [(issuers: [String], accepted: [String], refused: [String])] = [
            (
                ["https://token.actions.githubusercontent.com"],
                ["repository", "repository_id", "repository_owner", "repository_owner_id"],
                ["ref", "environment", "job_workflow_ref", "workflow", "actor"]
            ),
            (["https://gitlab.com"], ["project_path", "namespace_id"], ["ref", "ref_protected", "environment"]),
            (["https://accounts.google.com", "accounts.google.com"], ["email", "hd"], ["email_verified", "azp"]),
            (
                ["https://agent.buildkite.com"], ["pipeline_id", "organization_slug"],
                ["pipeline_slug", "build_branch"]
            ),
            (
                ["https://app.terraform.io", "https://app.eu.terraform.io"],
                ["terraform_organization_name", "terraform_workspace_id"],
                ["terraform_workspace_name", "terraform_project_name"]
            ),
        ]
        for (issuers, accepted, refused) in cases {
            for issuer in issuers {
                for grant in ["p=receive:ci"] + (refused + ["aud"]).map({ "p:\($0)=7=receive:ci" }) {
                    XCTAssertThrowsError(try settings(issuer, "p:sub=repo:a/b=admin", grant), grant) { error in
                        XCTAssertTrue(accepted.allSatisfy { "\(error)".contains($0) }, "\(error)")
                        XCTAssertTrue("\(error)".contains("everybody, use 'p:iss=\(issuer)=SCOPES'"), "\(error)")
                    }
                }
                for claim in accepted + ["sub"] {
                    XCTAssertNoThrow(try settings(issuer, "p:\(claim)=repo:a/b=receive:ci", "other=receive:ci"), claim)
                }
                XCTAssertNoThrow(try settings(issuer, "p:iss=\(issuer)=receive:user/{sub}"))
            }
        }
        XCTAssertNoThrow(try settings("https://login.example.com", "p=receive:ci", "p:ref=main=receive:ci"))
    }
}
