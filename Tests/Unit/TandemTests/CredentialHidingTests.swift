import TandemCommandSupport
import XCTest

/// What the command removes from an error before it prints it.
final class CredentialHidingTests: XCTestCase {
    func testPasswordIsHiddenAndTheHostStays() {
        for text in [
            "GET http://me:PASS@h:1/status", "Unexpected argument 'https://me:PASS/PASS@h:1'", "tls://PASS@h:1",
            "Unexpected argument 'me:PASS@h:1'", "The value 'a=me:1/PASS PASS@h:1' is invalid for '--voter <id=url>'",
        ] {
            let shown = text.withoutCredentials
            XCTAssertTrue(shown.contains("[redacted]@h:1") && !shown.contains("PASS"), shown)
        }
    }

    func testNameWithAnAtSignStays() {
        for text in [
            "GET http://h:1/consumers/bob@example.com: not found", "PUT https://h/consumers/bob@example.com",
            "check with tandem receive --to 'user:bob@example.com'",
        ] {
            XCTAssertEqual(text.withoutCredentials, text)
        }
    }
}
