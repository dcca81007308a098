import XCTest

@testable import Messaging

final class ExactTextTests: XCTestCase {
    private let (composed, decomposed) = ("Zo\u{EB}", "Zoe\u{308}")

    func testTextsAreEqualOnlyIfTheirBytesAreEqual() {
        XCTAssertEqual(composed, decomposed, "as strings they are")
        XCTAssertNotEqual(ExactText(composed), ExactText(decomposed))
        XCTAssertEqual(ExactText(decomposed), ExactText(String(decoding: Array(decomposed.utf8), as: UTF8.self)))
        XCTAssertEqual(Set([composed, decomposed, composed].map { ExactText($0) }).count, 2)
    }

    func testTextsSortByTheirBytesAtEveryLength() {
        let prefixes = (0...17).map { String(repeating: "m", count: $0) }
        let texts = prefixes.flatMap { prefix in ["", "az", "za", "\0", composed, "\u{EB}"].map { prefix + $0 } }
        for left in texts {
            for right in texts {
                let expected = left.utf8.lexicographicallyPrecedes(right.utf8)
                XCTAssertEqual(ExactText(left) < ExactText(right), expected, "\(left), \(right)")
            }
        }
    }

    func testMessagesAndDraftsAreEqualByteByByte() {
        for field in 0..<3 {
            var texts = ["a", "b", "c"]
            texts[field] = composed
            let (draft, message) = (self.draft(texts), self.message(texts))
            XCTAssertEqual(draft, self.draft(texts))
            XCTAssertEqual(message, self.message(texts))
            texts[field] = decomposed
            XCTAssertNotEqual(draft, self.draft(texts))
            XCTAssertNotEqual(message, self.message(texts))
        }
    }

    private func draft(_ texts: [String]) -> Draft {
        Draft(sender: texts[0], recipient: texts[1], content: texts[2])
    }

    private func message(_ texts: [String]) -> Message {
        Message(id: 1, sender: texts[0], recipient: texts[1], content: texts[2], hlc: HybridTimestamp(rawValue: 1))
    }
}
