import APITestSupport
import HTTPTypes
import TandemBroker
import TandemConsumers
import TandemSecurity
import XCTest

@testable import TandemQueueAPI
@testable import TandemSharedAPI

final class HookKeyTests: SecuredTestCase {
    private static let key: String = String(repeating: "A", count: 43)

    func testAsymmetricKeysAreRefused() {
        for prefix in ["whpk_", " v1,whpk_", "whsk_", "-----BEGIN PUBLIC KEY-----\n"] {
            let violation = Hook.Provider.standard.violation(ofSecret: prefix + Self.key)
            XCTAssertEqual(violation?.contains("asymmetric"), true, prefix)
        }
        XCTAssertNotNil(Hook.Provider.github.violation(ofSecret: "whpk_" + Self.key))
        XCTAssertNil(Hook.Provider.github.violation(ofSecret: "whsk_" + Self.key))
    }

    func testStoredPublicKeySignsNothingAndIsReported() throws {
        let secrets = ["whpk_" + Self.key, "shared"]
        let hook = Hook(name: "h", recipient: "jobs", provider: .github, secrets: secrets)
        replica.update { $0.consumers.apply(.defineHook(hook)) }
        let outcomes = try secrets.map { secret in
            let signature: String = "sha256=" + Crypto.hex(Crypto.hmac([], key: Array(secret.utf8)))
            return try exchange(.post, "/hooks/h", [.name("X-Hub-Signature-256"): signature], bytes: []).outcome
        }
        XCTAssertEqual(outcomes, ["signature-invalid", "200"])
        let status = try get("/status", staff(.admin)).text
        XCTAssertTrue(status.contains("hook-key-asymmetric"), status)
        XCTAssertFalse(status.contains(Self.key))
    }
}
