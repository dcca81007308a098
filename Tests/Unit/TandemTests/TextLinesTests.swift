import XCTest

@testable import TandemClientCommands
@testable import TandemCommandSupport

/// Splitting standard input into lines, with various encodings and line endings.
final class TextLinesTests: XCTestCase {
    /// Each line's text, or "not text" if it is not UTF-8.
    private func lines(_ bytes: [UInt8], inPiecesOf count: Int = 1000) -> [String] {
        var lines = TextLines()
        var read: [TextLines.Line] = []
        for start in stride(from: 0, to: bytes.count, by: count) {
            read += lines.take(Array(bytes[start..<min(start + count, bytes.count)]))
        }
        read += lines.end()
        XCTAssertEqual(read.map(\.number), read.isEmpty ? [] : Array(1...read.count))
        return read.map { $0.text ?? "not text" }
    }

    func testLinesAreIndependentOfChunkBoundaries() {
        let text = "one\ntwo ä 漢\r\n\n\r\nlast"
        for count in 1...30 {
            XCTAssertEqual(lines(Array(text.utf8), inPiecesOf: count), ["one", "two ä 漢", "", "", "last"])
        }
        XCTAssertEqual(lines([]), [])
        XCTAssertEqual(lines(Array("a\rb\n".utf8)), ["a\rb"], "only the end of a line is no text")
        XCTAssertEqual(lines(Array("a\rb\r".utf8)), ["a", "b"], "nothing else ends lines here")
        XCTAssertEqual(lines(Array("a\r\rb".utf8)), ["a", "", "b"])
    }

    func testByteOrderMarkIsStripped() {
        // Concatenated files have one in the middle.
        XCTAssertEqual(lines(Array("\u{FEFF}one\n\u{FEFF}two\u{FEFF}\n".utf8)), ["one", "two\u{FEFF}"])
    }

    /// With `--keep-going`, each readable line would be sent.
    func testOnlyAByteOrderMarkRevealsUTF16() throws {
        for encoding in [String.Encoding.utf16LittleEndian, .utf16BigEndian] {
            for text in ["\u{FEFF}one\ntwo\n", "\u{FEFF}1", "one\ntwo\n"] {
                var input = TextLines()
                _ = input.take(Array(try XCTUnwrap(text.data(using: encoding)))) + input.end()
                XCTAssertEqual(input.isUTF16, text.unicodeScalars.first == "\u{FEFF}", text)
            }
        }
    }

    func testStrayControlCharactersAreText() {
        let hole = String(repeating: "\0", count: 100)
        let texts = ["a\0bc", "ls\0-l\0", "\u{1B}[1m\ta\t\t", "ab\0\0\0\0\0\0", hole + "restarted"]
        XCTAssertEqual(lines(Array(texts.joined(separator: "\n").utf8)), texts)
    }

    func testControlCharactersAsDelimitersAreText() {
        let texts = ["\u{2}OK\u{3}", "1\u{1}ab\u{1}2\u{1}x", "\u{8}\u{1}\u{12}\u{3}abc", "9\0", "1\u{1}2\u{1}3\u{1}"]
        XCTAssertEqual(lines(Array(texts.joined(separator: "\n").utf8)), texts)
    }

    func testInvalidLineDoesNotAffectOtherLines() {
        let bytes = Array("one\n".utf8) + [0x63, 0xE9, 0x0A] + Array("three".utf8)
        XCTAssertEqual(lines(bytes), ["one", "not text", "three"])
    }
}

/// The error messages and exit status of `tandem send` with standard input.
final class LineTallyTests: XCTestCase {
    private func line(_ number: Int) -> TextLines.Line { TextLines.Line(number: number, text: "") }

    private func failure(_ body: () throws -> Void) throws -> CommandFailure {
        var failure: CommandFailure?
        XCTAssertThrowsError(try body()) { failure = $0 as? CommandFailure }
        return try XCTUnwrap(failure)
    }

    func testFailureReportsTheLinesAlreadySent() throws {
        var tally = LineTally(keepGoing: false)
        let refused = CommandFailure(status: .refused, message: "no")
        XCTAssertEqual(try failure { try tally.failed(refused, line(1)) }.message, "line 1: no\nNothing was sent.")
        tally.sent(line(1))
        tally.sent(line(3))
        XCTAssertEqual(
            try failure { try tally.failed(refused, line(4)) }.message,
            "line 4: no\nAlready sent: lines 1 to 3."
        )
    }

    func testFailureIsRetryableOnlyIfNothingWasSent() throws {
        let later = CommandFailure(status: .tryAgain, message: "later")
        for keepGoing in [true, false] {
            for (hasSent, status) in [(false, ExitStatus.tryAgain), (true, .uncertain)] {
                var tally = LineTally(keepGoing: keepGoing)
                if hasSent { tally.sent(line(1)) }
                let failure = try failure {
                    try tally.failed(later, line(2))
                    try tally.finish()
                }
                XCTAssertEqual(failure.status, status)
            }
        }
    }

    func testKeepGoingStopsIfTheClusterIsUnavailable() throws {
        var tally = LineTally(keepGoing: true)
        try tally.failed(CommandFailure(status: .refused, message: "no"), line(1))
        tally.sent(line(2))
        XCTAssertEqual(try failure { try tally.finish() }.status, .refused)
        try tally.failed(CommandFailure(status: .uncertain, message: "perhaps"), line(3))
        XCTAssertEqual(try failure { try tally.finish() }.status, .uncertain)
        XCTAssertNoThrow(try LineTally(keepGoing: true).finish())

        let away = CommandFailure(status: .tryAgain, message: "nobody is there")
        let end = try failure { try tally.failed(away, line(4)) }
        XCTAssertEqual(end.status, .uncertain, "some are stored")
        XCTAssertEqual(end.message, "line 4: nobody is there\nAlready sent: lines 1 to 2, except those listed above.")
    }

    func testEarlierUnknownOutcomeDeterminesTheExitStatus() throws {
        var tally = LineTally(keepGoing: true)
        try tally.failed(CommandFailure(status: .uncertain, message: "perhaps"), line(1))
        let end = try failure { try tally.failed(CommandFailure(status: .tryAgain, message: "away"), line(2)) }
        XCTAssertEqual(end.status, .uncertain)
        XCTAssertEqual(end.message, "line 2: away")
    }

    func testUnknownOutcomeIsNotReportedAsNothingSent() throws {
        var tally = LineTally(keepGoing: false)
        let uncertain = CommandFailure(status: .uncertain, message: "perhaps")
        XCTAssertEqual(try failure { try tally.failed(uncertain, line(1)) }.message, "line 1: perhaps")
    }
}
