import ArgumentParser
import XCTest

@testable import TandemClientCommands
@testable import TandemCommandSupport
@testable import tandem

final class CredentialOptionsTests: XCTestCase {
    private func url(_ arguments: String...) throws -> String { try ClientOptions.parse(arguments).urls()[0] }

    func testGivingCredentialsEnablesTLS() throws {
        XCTAssertEqual(try url(), "http://127.0.0.1:12345")
        for option in ["--token", "--token-file", "--ca", "--secret"] {
            XCTAssertEqual(try url(option, "x"), "https://127.0.0.1:12345")
            XCTAssertEqual(try url(option, "x", "--url", "h:1"), "https://h:1")
        }
        XCTAssertEqual(try url("--secret", "x", "--url", "http://h"), "https://h:80")
        XCTAssertEqual(try url("--ca", "x", "--url", "https://h"), "https://h")
    }

    func testATokenNeverLeavesTheMachineUnencrypted() throws {
        XCTAssertEqual(try url("--token", "x", "--url", "http://localhost:1"), "http://localhost:1")
        for host in ["h", "127.0.0.1.invalid"] {
            XCTAssertThrowsError(try url("--token", "x", "--url", "http://\(host)"))
        }
    }

    func testInvalidOptionsAreRejected() {
        for token in ["", "Bearer x", "x\r\nHost:y"] { XCTAssertThrowsError(try url("--token", token)) }
        XCTAssertThrowsError(try url("--token", "x", "--token-file", "y"))
        XCTAssertThrowsError(try Tandem.parseAsRoot(["token", "revoke"]))
    }
}
