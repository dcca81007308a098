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
        for scope in ["send:a/b", "post:a/b", "append:a/b", "send-prefix:a/b"] {
            XCTAssertThrowsError(try claims("bob --scope work:a/b \(scope)"), scope) { error in
                let message = TokenCommand.New.message(for: error)
                XCTAssert(message.contains(scope) && message.contains("--to QUEUE"), message)
            }
            for choice in ["--to a", "--to-prefix a", "--prefix a/", "--to-any", "--prefix a/ --to-any"] {
                XCTAssertNoThrow(try claims("bob --scope \(scope) \(choice)"), choice)
            }
            XCTAssertThrowsError(try claims("bob --scope \(scope) --to a --to-any"))
        }
        for scopes in ["send send-prefix:a work:a", "send:a send", "post:a admin", "work:a"] {
            XCTAssertNil(try claims("bob --scope \(scopes)").recipients)
        }
    }

    func testANameThatLooksLikeAListOrAPatternGetsAWarning() throws {
        func warnings(_ line: String) throws -> [String] {
            try TokenCommand.New.parse(["bob", "--secret", "file"] + line.split(separator: " ").map(String.init))
                .warnings
        }
        let cases: [String: String] = [
            "--scope work:a,work:b": "'a,work:b' is matched literally. Separate scopes with spaces.",
            "--scope read:orders.*": "'orders.*' is matched literally. Scopes have no wildcards.",
            "--scope read-prefix:orders.*": "'orders.*' is matched literally. A prefix needs no wildcard.",
            "--scope append:a --to b,c": "'b,c' is matched literally. Separate recipients with spaces.",
            "--scope append:a --to b.*": "'b.*' is matched literally. For the start of names, use --to-prefix.",
            "--scope append:a --to-prefix b.>": "'b.>' is matched literally. A prefix needs no wildcard.",
            "--scope send --prefix a/,b/": "'a/,b/' is matched literally. --prefix takes one prefix.",
        ]
        for (line, expected) in cases { XCTAssertEqual(try warnings(line), [expected]) }
        XCTAssertEqual(try warnings("--scope post:user:a read read-prefix:orders. --to b c --to-prefix user:"), [])
    }

    func testInvalidArgumentsAreRejected() {
        for line in ["bob", "bob --scope write", "bob --scope send --valid 0s", "bob --scope send --rate 0"] {
            XCTAssertThrowsError(try claims(line), line)
        }
        XCTAssertNoThrow(try TokenCommand.Key.parse(["shop", "--secret", "file"]))
        for name in ["tandem", "Shop"] { XCTAssertThrowsError(try TokenCommand.Key.parse([name, "--secret", "file"])) }
    }
}
