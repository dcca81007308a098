import XCTest

@testable import TandemClientCommands
@testable import TandemCommandSupport

/// Splitting standard input into lines, with various encodings and line endings.
final class TextLinesTests: XCTestCase {
    /// Each line's text, or its probable encoding if it is not UTF-8.
    private func lines(_ bytes: [UInt8], inPiecesOf count: Int = 1000) -> [String] {
        var lines = TextLines()
        var read: [TextLines.Line] = []
        for start in stride(from: 0, to: bytes.count, by: count) {
            read += lines.take(Array(bytes[start..<min(start + count, bytes.count)]))
        }
        read += lines.end()
        XCTAssertEqual(read.map(\.number), read.isEmpty ? [] : Array(1...read.count))
        return read.map { line in
            switch line.text {
            case .success(let text): text
            case .failure(let reason): "not text: \(reason.encoding)"
            }
        }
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

    func testInputInAnEncodingOtherThanUTF8IsDetected() {
        func encoded(_ encoding: String.Encoding, mark: [UInt8] = []) -> String? {
            "häl\nlo\n".data(using: encoding).flatMap { lines(mark + Array($0)).first }
        }
        XCTAssertEqual(encoded(.isoLatin1), "not text: WINDOWS-1252")
        XCTAssertEqual(encoded(.windowsCP1252), "not text: WINDOWS-1252")
        for mark in [true, false] {
            XCTAssertEqual(encoded(.utf16LittleEndian, mark: mark ? [0xFF, 0xFE] : []), "not text: UTF-16LE")
            XCTAssertEqual(encoded(.utf16BigEndian, mark: mark ? [0xFE, 0xFF] : []), "not text: UTF-16BE")
            XCTAssertEqual(encoded(.utf32LittleEndian, mark: mark ? [0xFF, 0xFE, 0, 0] : []), "not text: UTF-32LE")
            XCTAssertEqual(encoded(.utf32BigEndian, mark: mark ? [0, 0, 0xFE, 0xFF] : []), "not text: UTF-32BE")
        }
    }

    func testInvalidLineDoesNotAffectOtherLines() {
        let bytes = Array("one\n".utf8) + [0x63, 0xE9, 0x0A] + Array("three".utf8)
        XCTAssertEqual(lines(bytes), ["one", "not text: WINDOWS-1252", "three"])
    }
}

/// The error messages and exit status of `tandem send` with standard input.
final class LineTallyTests: XCTestCase {
    private func line(_ number: Int) -> TextLines.Line { TextLines.Line(number: number, text: .success("")) }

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
