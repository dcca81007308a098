import Synchronization
import TandemSecurity
import XCTest

/// The cache must not accept a token that a full verification would reject.
final class TokenVerifierTests: XCTestCase {
    private func token(for subject: String, _ secret: Secret) throws -> String {
        try JWT.sign(TokenClaims(subject: subject, scopes: [.status], issuedAt: 1), with: secret)
    }

    func testCachedSignatureWithDifferentClaimsIsRejected() throws {
        let secret = try Secret.generate()
        let verifier = TokenVerifier { secret }
        let genuine = try token(for: "bob", secret)
        XCTAssertEqual(try verifier.verify(genuine, now: 1).claims.subject, "bob")
        let parts = try token(for: "eve", secret).split(separator: ".").prefix(2)
        let forged = (Array(parts) + genuine.split(separator: ".").suffix(1)).joined(separator: ".")
        XCTAssertThrowsError(try verifier.verify(forged, now: 1))
    }

    func testCachedTokenIsRejectedAfterItsSigningKeyIsDropped() throws {
        let original = try Secret.generate()
        let switched = try original.adding().switching()
        let dropped = try switched.dropping()
        let isDropped = Atomic(false)
        let verifier = TokenVerifier { isDropped.load(ordering: .relaxed) ? dropped : switched }
        let old = try token(for: "bob", original)
        XCTAssertEqual(try verifier.verify(old, now: 1).claims.subject, "bob")
        isDropped.store(true, ordering: .relaxed)
        XCTAssertThrowsError(try verifier.verify(old, now: 1))
    }
}
