import Foundation
import TandemClient
import XCTest

@testable import TandemClientCommands
@testable import TandemCommandSupport

/// The input of `tandem send --json`.
final class MessageInputTests: XCTestCase {
    private var input = MessageInput(isJSON: true, sender: "s", recipient: "r", expires: nil)

    /// Each message's fields, or its location and error.
    private func read(_ text: String, isComplete: Bool = true) -> [String] {
        var lines = TextLines()
        input.add(lines.take(Array(text.utf8)))
        if isComplete {
            input.add(lines.end())
            input.add(nil)
        }
        var items: [MessageInput.Item] = []
        while let item = input.next() { items.append(item) }
        return items.map { line, result in
            switch result {
            case .success(let message):
                let expiry = message.expires.map { " \($0)" } ?? ""
                return "\(message.sender) \(message.recipient) \(message.content)\(expiry)"
            case .failure(let failure): return "\(line.location): \(failure.message)"
            }
        }
    }

    func testInputMayBeJSONLinesAnArrayOrIndentedObjects() {
        let (one, two) = (#""content":"}\"[","sender":null"#, #""content":"2","recipient":"b""#)
        for text in [
            "{\(one)}\n\n{\(two)}", "{\(one)}\r{\(two)}\r", "[{\(one)},{\(two)}]",
            "{\n \(one)\n}\n{\n \(two)\n}\n", "\u{FEFF}[\r\n{\(one)},\r\n\r\n{\r\n\(two)}\r\n]",
        ] {
            XCTAssertEqual(read(text), [#"s r }"["#, "s b 2"], text)
        }
    }

    func testCompleteMessageIsReturnedBeforeTheInputEnds() {
        XCTAssertEqual(read("{\"content\":\"1\"}\n{\n", isComplete: false), ["s r 1"])
        XCTAssertEqual(read("\"content\":\"2\"}\n", isComplete: false), ["s r 2"])
    }

    func testInputAcceptsTheSameTimeFormatsAsTheServer() {
        for time in ["2030-03-04", "2030-03-04T00:00:00Z", "2030-03-04T01:00:00+01:00"] {
            XCTAssertEqual(read(#"{"content":"c","expires":"\#(time)"}"#), ["s r c 2030-03-04T00:00:00.000Z"])
        }
    }

    func testInvalidValueIsReportedAndDoesNotAffectTheNext() {
        for (text, words) in [
            ("[INFO] x", "line 1: invalid JSON at column 2"), (#"{"content":"c","#, "the end of the text"),
            (#"{"content":"c",}"#, "trailing comma"), ("{\n\n x\n}", "line 3, column 2"), ("[]", "no messages"),
            ("[7]", "message 1 of the array at line 1"), ("{}", "content is missing"),
            (#"{"content":null}"#, "must be a string"), (#"{"sender":"a","sender":"b"}"#, "given twice"),
            (#"{"from":"a","content":"c"}"#, #"use "sender""#),
            (#"{"Recipient":"a","content":"c"}"#, #"use "recipient""#),
            (#"{"content":"c","delay":"1h"}"#, #"use "deliver""#),
            (#"{"content":"c","run_at":"x"}"#, #"use "deliver""#),
            (#"{"content":"c","TTL":60}"#, #"use "expires""#), (#"{"content":"c","groupId":"g"}"#, #"use "group""#),
            (#"{"content":"c","expires":"0001-01-01T00:00:00Z"}"#, "before 1970"),
        ] {
            let results = read(text + "\n{\"content\":\"next\"}")
            XCTAssertEqual(results.first?.contains(words), true, "\(results)")
            XCTAssertEqual(results.dropFirst(), ["s r next"], text)
        }
    }

    func testEachUnknownFieldCausesOneWarning() {
        let line = #"{"id":4,"hlc":"0","recipient":"b","content":"c","colour":"red","to":"d"}"#
        XCTAssertEqual(read(line + "\n" + line), ["s b c", "s b c"])
        XCTAssertEqual(input.warnings.map { $0.components(separatedBy: "\"")[1] }, ["colour", "to"])
    }

    func testOutputEscapesControlsAndCanBeReadBack() throws {
        let content = "é\u{85}\u{9B}\u{2028}\u{202E}"
        let line = try JSONLine.text(of: ["content": content])
        XCTAssertEqual(line, #"{"content":"é\u0085\u009b\u2028\u202e"}"#)
        XCTAssertEqual(read(line), ["s r \(content)"])
        XCTAssertEqual(PlainText.line("\u{2028}\u{2029}"), #"\u{2028}\u{2029}"#)
    }

    func testSynonymIsIgnoredIfItIsNullOrItsFieldIsGiven() {
        XCTAssertEqual(read(#"{"content":"c","delay":null,"groupId":"x","group":"g"}"#), ["s r c"])
    }

    func testElementsOfAnArrayAreDecodedOnlyWhenTheyAreNeeded() {
        input.add([TextLines.Line(number: 1, text: #" [ {"content":"1"} , {"content":"2","colour":1} ] "#)])
        XCTAssertEqual(try input.next()?.message.get().content, "1")
        XCTAssertEqual(input.warnings, [])
        XCTAssertEqual(read(#"{"content":"3"}"#), ["s r 2", "s r 3"])
        XCTAssertEqual(input.warnings.map { $0.hasPrefix("message 2 of the array at line 1") }, [true])
    }

    func testArrayWithASyntaxErrorYieldsNoMessage() {
        XCTAssertEqual(read(#"[{"content":"1"},{"content":"2"}"#).map { $0.contains("invalid JSON") }, [true])
    }

    func testImportWarnsOnceThatTimestampsAreReplaced() {
        XCTAssertEqual(read(#"{"content":"c","timestamp":null}"#), ["s r c"])
        XCTAssertEqual(input.warnings, [])
        let line = #"{"content":"c","timestamp":"2020-01-01T00:00:00.000Z"}"#
        XCTAssertEqual(read(line + "\n" + line), ["s r c", "s r c"])
        XCTAssertEqual(input.warnings.map { $0.contains("gets the current time") && $0.contains("attribute") }, [true])
    }

    func testImportWarnsOnceThatDeadLettersBecomeOrdinaryMessages() {
        let line = #"{"id":4,"content":"c","dead":{"consumer":"jobs","id":1,"recipient":"jobs","attempts":2}}"#
        XCTAssertEqual(read(line + "\n" + line), ["s r c", "s r c"])
        XCTAssertEqual(input.warnings.map { $0.contains("is not a dead letter") }, [true])
    }
}
