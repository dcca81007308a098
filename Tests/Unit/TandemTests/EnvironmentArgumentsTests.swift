import XCTest

@testable import TandemCommandSupport
@testable import tandem

final class EnvironmentArgumentsTests: XCTestCase {
    private let options = [
        CommandOption(name: "max-message", kind: .option, isRepeating: false),
        CommandOption(name: "voter", kind: .option, isRepeating: true),
        CommandOption(name: "insecure", kind: .flag, isRepeating: false),
    ]

    private func completed(_ arguments: [String], _ environment: [String: String]) throws -> [String] {
        try EnvironmentArguments(arguments, options: options) { environment[$0] }.arguments
    }

    func testEnvironmentVariableSetsItsOption() throws {
        XCTAssertEqual(
            try completed(["serve"], ["TANDEM_MAX_MESSAGE": "2MiB"]),
            ["serve", "--max-message=2MiB"]
        )
    }

    func testCommandLineOverridesEnvironment() throws {
        XCTAssertEqual(
            try completed(["serve", "--max-message", "1MiB"], ["TANDEM_MAX_MESSAGE": "2MiB"]),
            ["serve", "--max-message", "1MiB"]
        )
        XCTAssertEqual(
            try completed(["serve", "--max-message=1MiB"], ["TANDEM_MAX_MESSAGE": "2MiB"]),
            ["serve", "--max-message=1MiB"]
        )
    }

    func testArgumentsAfterTwoDashesAreNotOptions() throws {
        XCTAssertEqual(
            try completed(["serve", "--", "--insecure"], ["TANDEM_INSECURE": "1"]),
            ["serve", "--insecure", "--", "--insecure"]
        )
    }

    func testRepeatableOptionIsSplitAtCommas() throws {
        XCTAssertEqual(
            try completed(["serve"], ["TANDEM_VOTER": "a=http://h:1,b=http://h:2"]),
            ["serve", "--voter=a=http://h:1", "--voter=b=http://h:2"]
        )
    }

    func testSpacesAfterCommasAreIgnored() throws {
        XCTAssertEqual(try completed(["serve"], ["TANDEM_VOTER": "a, b c, "]), ["serve", "--voter=a", "--voter=b c"])
    }

    func testFlagVariableMustBeABoolean() throws {
        XCTAssertEqual(try completed(["serve"], ["TANDEM_INSECURE": "true"]), ["serve", "--insecure"])
        XCTAssertEqual(try completed(["serve"], ["TANDEM_INSECURE": "0"]), ["serve"])
        XCTAssertThrowsError(try completed(["serve"], ["TANDEM_INSECURE": "perhaps"])) { error in
            XCTAssertEqual(
                "\(error)",
                "TANDEM_INSECURE is \"perhaps\"; expected 1, true, yes, 0, false or no"
            )
        }
    }

    func testEmptyAndUnknownVariablesAreIgnored() throws {
        XCTAssertEqual(try completed(["serve"], ["TANDEM_MAX_MESSAGE": "", "TANDEM_OTHER": "1"]), ["serve"])
        XCTAssertEqual(try completed([], ["TANDEM_MAX_MESSAGE": "1"]), [])
    }

    func testOnlyVariablesThatTookEffectAreReportedAsUsed() throws {
        let environment = ["TANDEM_MAX_MESSAGE": "2", "TANDEM_INSECURE": "1"]
        let completed = try EnvironmentArguments(["serve", "--max-message=1"], options: options) { environment[$0] }
        XCTAssertEqual(completed.variables, ["TANDEM_INSECURE"])
    }

    func testUnknownVariablesAreReportedWithTheClosestMatch() {
        let names = [
            "TANDEM_VOTERS", "TANDEM_VOTER", "TANDEM_PORT_80_TCP", "TANDEM_SERVICE_HOST", "TANDEM_COLOUR", "PATH",
        ]
        let stray = UnknownVariables.find(in: names, options: ["voter", "id"])
        XCTAssertEqual(stray.map(\.name), ["TANDEM_COLOUR", "TANDEM_VOTERS"])
        XCTAssertEqual(stray.map(\.meant), [nil, "TANDEM_VOTER"])
        XCTAssertTrue(Tandem.options.isSuperset(of: ["voter", "url", "max-age", "clients"]))
    }
}
