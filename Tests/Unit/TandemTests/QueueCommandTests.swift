import ArgumentParser
import Foundation
import TandemClient
import XCTest

@testable import TandemClientCommands
@testable import tandem

/// The arguments of `tandem queue`.
final class QueueCommandTests: XCTestCase {
    func testInvalidArgumentsAreRejectedWithARemedy() {
        let cases: KeyValuePairs<String, String> = [
            "create a --keep false": "requires --remove-handled off", "create a --push-rate 5": "require --push",
            "set a --remove-handled 1d --keep false": "Omit --keep false", "set a --remove-handled no": "Use off",
            "set a --any group": "to or match or from", "redrive a --discard --reason ": "can't be empty",
            "dead a --group ": "can't be empty", "job a 1 --wait soon": "Use a duration",
        ]
        for (line, remedy) in cases {
            XCTAssertThrowsError(try Tandem.parseAsRoot(["queue"] + line.components(separatedBy: " ")), line) { error in
                XCTAssertTrue(Tandem.message(for: error).contains(remedy), "\(line): \(Tandem.message(for: error))")
            }
        }
    }

    func testCreateNamesTheSettingsInWhichAnExistingConsumerDiffers() throws {
        let command = try ConsumerCommand.Create.parse(["jobs", "--attempts", "3"])
        var settings = TandemConsumer.Settings(recipient: "other", lease: .seconds(5), attempts: 10)
        XCTAssertEqual(
            command.notice(forExisting: settings),
            """
            Warning: jobs already exists, and was not changed. Its settings differ:
              --to is other, not jobs
              --attempts is 10, not 3
              --keep is false, not true
              --remove-handled is off, not 1d
            To change it, use: tandem queue set jobs
            """
        )
        settings.recipient = "jobs"
        settings.attempts = 3
        settings.removeHandled = .seconds(60)
        XCTAssertEqual(command.notice(forExisting: settings), "jobs already exists, and was not changed.")
    }
}
