import XCTest

@testable import ArgumentParser
@testable import tandem

final class CommandDeclarationTests: XCTestCase {
    /// The parser checks for mistakes such as duplicate option names only in a debug build, which `deploy/test` is not.
    func testEveryCommandPassesTheParsersChecks() {
        for command in Tandem.leaves(of: Tandem.self) {
            XCTAssertNoThrow(try command._validate(parent: nil), "\(command)")
        }
    }
}
