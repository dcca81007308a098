import TandemSecurity
import XCTest

final class AccessKeyTests: XCTestCase {
    func testAccessKeyIDIsValidOnlyIfUnmodifiedAndItsSecretIsTrusted() throws {
        let secret = try Secret.generate()
        let tokens = try [Scope.status, .admin].map {
            try JWT.sign(TokenClaims(subject: "app", scopes: [$0], issuedAt: 1), with: secret)
        }
        let (key, admin) = (AccessKey(token: tokens[0], secret: secret), AccessKey(token: tokens[1], secret: secret))
        let rotated = try secret.adding().switching()
        let resolved = try XCTUnwrap(AccessKey(id: key.id, secret: rotated))
        XCTAssertEqual([resolved.token, resolved.secretKey], [tokens[0], key.secretKey])
        XCTAssertNotEqual(key.secretKey, admin.secretKey)
        XCTAssertNil(AccessKey(id: key.id, secret: try rotated.dropping()))
        for id in ["", "test", String(admin.id.dropLast(32) + key.id.suffix(32))] {
            XCTAssertNil(AccessKey(id: id, secret: secret))
        }
    }
}
