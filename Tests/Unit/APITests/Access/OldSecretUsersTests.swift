import TandemSecurity
import XCTest

@testable import TandemSharedAPI

final class OldSecretUsersTests: XCTestCase {
    private let users = OldSecretUsers()

    private func record(_ subject: String, of issuer: String = "tandem", at seconds: Int) {
        let claims = TokenClaims(issuer: issuer, subject: subject, scopes: [], issuedAt: 0)
        users.record(claims, signedBy: "old", now: .seconds(seconds))
    }

    func testNoticeNamesRecentUsersOfItsGenerationAndEachApplicationOnce() throws {
        record("mailer", at: 1)
        record("alice", of: "shop", at: 2)
        record("bob", of: "shop", at: 3)
        let notice = try XCTUnwrap(users.notice(about: "old", now: .seconds(10)))
        XCTAssertTrue(notice.contains(": bob of the application shop (7 s ago), mailer (9 s ago)."), notice)
        XCTAssertNil(users.notice(about: "another", now: .seconds(10)))
        XCTAssertNotNil(users.notice(about: "old", now: .seconds(3600)))
        XCTAssertNil(users.notice(about: "old", now: .seconds(7200)))
    }

    func testLatestOfManyUsersComesFirst() throws {
        for number in 1...2500 { record("worker-\(number)", at: number) }
        let notice = try XCTUnwrap(users.notice(about: "old", now: .seconds(2500)))
        XCTAssertTrue(notice.contains(": worker-2500 (0 s ago)") && notice.contains(" and others."), notice)
    }
}
