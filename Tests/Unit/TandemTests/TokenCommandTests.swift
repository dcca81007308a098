import ArgumentParser
import TandemBroker
import TandemSecurity
import XCTest

@testable import TandemClientCommands
@testable import TandemCommandSupport

final class TokenCommandTests: XCTestCase {
    private func claims(_ line: String) throws -> TokenClaims {
        let secret = try Secret.generate()
        let command = try TokenCommand.New.parse(line.split(separator: " ").map(String.init) + ["--secret", "file"])
        return try JWT.verify(command.token(signedWith: secret, now: 1000), secret: secret).claims
    }

    func testCommandOptionsSetTheTokensClaims() throws {
        var expected = TokenClaims(subject: "bob", scopes: [.send("bob"), .status], issuedAt: 1000)
        XCTAssertEqual(try claims("bob --scope send:bob status --to-any"), expected)
        (expected.expiresAt, expected.recipients, expected.rate) = (1060, [.name("a"), .name("b")], 5)
        XCTAssertEqual(try claims("bob --scope send:bob --scope status --to a b --valid 1m --rate 5"), expected)
    }

    func testAScopeThatNamesASenderNeedsAChoiceOfRecipients() throws {
        for scope in ["send:a/b", "post:a/b", "append:a/b"] {
            XCTAssertThrowsError(try claims("bob --scope work:a/b \(scope)"), scope) { error in
                let message = TokenCommand.New.message(for: error)
                XCTAssert(message.contains(scope) && message.contains("--to QUEUE"), message)
            }
            for choice in ["--to a", "--to-prefix a", "--prefix a/", "--to-any", "--prefix a/ --to-any"] {
                XCTAssertNoThrow(try claims("bob --scope \(scope) \(choice)"), choice)
            }
            XCTAssertThrowsError(try claims("bob --scope \(scope) --to a --to-any"))
        }
        XCTAssertNil(try claims("bob --scope send send-prefix:a work:a").recipients)
    }

    func testInvalidArgumentsAreRejected() {
        for line in ["bob", "bob --scope write", "bob --scope send --valid 0s", "bob --scope send --rate 0"] {
            XCTAssertThrowsError(try claims(line), line)
        }
        XCTAssertNoThrow(try TokenCommand.Key.parse(["shop", "--secret", "file"]))
        for name in ["tandem", "Shop"] { XCTAssertThrowsError(try TokenCommand.Key.parse([name, "--secret", "file"])) }
    }
}
