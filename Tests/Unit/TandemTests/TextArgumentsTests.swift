import ArgumentParser
import XCTest

@testable import TandemClientCommands
@testable import TandemCommandSupport
@testable import tandem

/// Texts on the command line that begin with a dash.
final class TextArgumentsTests: XCTestCase {
    private let complete = ["--from", "alice", "--to", "bob"]

    private func parse(_ arguments: [String]) throws -> any ParsableCommand {
        let command = try CommandDescription(of: arguments.first == "send" ? Send.self : Receive.self)
        return try Tandem.parseAsRoot(try TextArguments(arguments, words: 1, command: command).arguments)
    }

    private func sent(_ arguments: String...) throws -> String? {
        try XCTUnwrap(try parse(["send"] + arguments) as? Send).content
    }

    func testTextWithALeadingDashIsContent() throws {
        for text in [
            "-hello", "-5 degrees", "-5", "-", "---", "-- ", "--help me", "--json or not", "- one\n- two", "-x=1", "-ä",
        ] {
            XCTAssertEqual(try sent("--from", "alice", "--to", "bob", text), text)
            XCTAssertEqual(try sent(text, "--from", "alice", "--to", "bob"), text)
        }
    }

    func testOptionAfterTwoDashesIsContent() throws {
        for text in ["--json", "--help", "-h", "--", "hello"] {
            XCTAssertEqual(try sent("--from", "alice", "--to", "bob", "--", text), text)
        }
        XCTAssertThrowsError(try Self.run(try parse(["send"] + complete + ["--help"]))) { error in
            XCTAssertEqual(ExitStatus(of: error, parsedBy: Tandem.self), .done)
        }
    }

    private static func run(_ command: any ParsableCommand) throws {
        var command = command
        try command.run()
    }

    func testOptionsMayFollowTheText() throws {
        let send = try XCTUnwrap(try parse(["send", "-x", "--from", "a", "--copies=2", "--to", "b"]) as? Send)
        XCTAssertEqual([send.content, send.from, send.to], ["-x", "a", "b"])
        XCTAssertEqual(send.copies, 2)
    }

    func testValuesOfOptionsMayBeginWithADash() throws {
        let send = try XCTUnwrap(try parse(["send", "--from", "-a", "--to", "- b", "x"]) as? Send)
        XCTAssertEqual([send.from, send.to, send.content], ["-a", "- b", "x"])
        let receive = try XCTUnwrap(try parse(["receive", "--to", "-5", "--from", "x y"]) as? Receive)
        XCTAssertEqual([receive.selection.to.first, receive.selection.from], ["-5", "x y"])
        XCTAssertThrowsError(try parse(["send", "--from", "--to", "b", "x"]), "the value is missing")
    }

    func testUnknownOptionIsReportedBeforeOtherErrors() {
        for (arguments, words) in [
            (["send", "--frm", "alice", "--to", "bob", "hello"], "'--frm'. Did you mean '--from'?"),
            (["send", "-from", "alice", "-to", "bob", "hello"], "'-from'. Did you mean '--from'?"),
            (
                ["send", "--from", "a", "--to", "b", "--jsn"],
                "Did you mean '--json'? To pass it as text, put it last, after --."
            ),
            (["receive", "--limit", "0", "--folow"], "'--folow'. Did you mean '--follow'?"),
            (["receive", "-f"], "Unknown option '-f'."),
            (["send", "--from", "a", "--to", "b", "--to", "c", "hello"], "'--to' can be specified only once"),
        ] {
            XCTAssertThrowsError(try parse(arguments)) { error in
                XCTAssertTrue("\(error)".contains(words), "\(error)")
            }
        }
    }
}
