import TandemCoding
import XCTest

final class CombiningMarksTests: XCTestCase {
    func testLimitIsExactWhereverTheRunIs() {
        for mark in ["\u{301}", "\u{F73}", "\u{1D165}"] {
            let longest = String(repeating: mark, count: CombiningMarks.runMax)
            for offset in 0...260 {
                let start = String(repeating: "a", count: offset)
                for (text, isExcess) in [(start + longest + "é" + longest, false), (start + longest + mark, true)] {
                    XCTAssertEqual(text.hasTooManyMarks, isExcess, "after \(offset) bytes")
                    XCTAssertEqual(([0xFF] + text.utf8).dropFirst().hasTooManyMarks, isExcess, "after \(offset) bytes")
                }
            }
        }
    }

    func testOrdinaryTextIsWithinTheLimit() {
        for word in ["हिन्दी", "น้ำ", "Vie\u{323}\u{302}t", "שָּׁלוֹם", "❤️", "👩‍👩‍👧", "김민준"] {
            XCTAssertFalse(String(repeating: word, count: 1000).hasTooManyMarks, word)
        }
    }

    func testEscapedMarksAreFreeTextAndNoName() throws {
        let escaped = String(repeating: #"\u0301"#, count: CombiningMarks.runMax + 1)
        var scanner = JSONScanner(Array("\"\(escaped)\"".utf8))
        let value = try scanner.value()
        XCTAssertEqual(value.kind, "text with more than 128 combining marks in a row")
        XCTAssertEqual(value.freeText?.unicodeScalars.count, CombiningMarks.runMax + 1)
        XCTAssertThrowsError(try JSONScanner.document(Array("{\"\(escaped)\":1}".utf8), membersMax: 1)) {
            XCTAssertEqual("\($0)", "line 1, column 2: a name has more than 128 combining marks in a row")
        }
    }
}
