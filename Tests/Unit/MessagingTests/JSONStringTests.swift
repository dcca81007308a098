import Foundation
import TandemCoding
import XCTest

final class JSONStringTests: XCTestCase {
    /// The writer escapes 4096 bytes at a time.
    func testEscapesAcrossTheEndOfAChunk() {
        for padding in 4070...4097 {
            let start = "é" + String(repeating: "a", count: padding)
            let text = start + "\u{2028}\u{85}€£\u{2029}\"\u{1F}"
            var json: [UInt8] = []
            json.append(json: text)
            XCTAssertEqual(json, Array(#""\#(start)\u2028\u0085€£\u2029\"\u001f""#.utf8))
            json = []
            json.append(compactJSON: text)
            XCTAssertEqual(json, Array("\(start)\\u2028\\u0085€£\\u2029\"\u{1F}".utf8))
        }
        var longest: [UInt8] = []
        longest.append(json: String(repeating: "\0", count: 8191) + "\u{2028}\0")
        XCTAssertEqual(longest.count, 6 * 8193 + 2)
    }

    /// After a quote, the writer takes eight bytes at a time while they need no other escape.
    func testEveryEscapeIsFoundAmongDenseQuotes() {
        let escapes = [
            "\"": #"\""#, "\\": #"\\"#, "\n": #"\n"#, "\u{1}": #"\u0001"#, "\u{2028}": #"\u2028"#, "ü": "ü",
        ]
        for (plain, escaped) in [("\"", #"\""#), ("\"a", #"\"a"#), ("\"abcdef#", #"\"abcdef#"#)] {
            for count in Array(0...17) + [4096 / plain.utf8.count - 1, 4096] {
                for (character, sequence) in escapes {
                    var json: [UInt8] = []
                    json.append(json: String(repeating: String(repeating: plain, count: count) + character, count: 2))
                    let expected = String(repeating: String(repeating: escaped, count: count) + sequence, count: 2)
                    XCTAssertEqual(json, Array("\"\(expected)\"".utf8))
                }
            }
        }
    }

    /// Strings are scanned eight bytes at a time, so the position of a character matters.
    func testEveryKindOfCharacterRoundTripsAtEveryPosition() throws {
        let lineEnds: [UInt32] = [0x85, 0x2028, 0x2029]
        let values: [UInt32] = Array(0...0x80) + lineEnds + [0xA0, 0x20AC, 0x1F600]
        for scalar in values.compactMap({ Unicode.Scalar($0) }) {
            for position in 0...17 {
                let text =
                    "\(String(repeating: "a", count: position))\(scalar)\(String(repeating: "#", count: 17 - position))"
                var json: [UInt8] = []
                json.append(json: text)
                XCTAssertEqual(try JSONDecoder().decode(String.self, from: Data(json)), text)
                XCTAssertEqual(try JSONScanner.document(json, membersMax: 0), .other(.string(text)))
                let raw = Array("\"\(text)\"".utf8)
                let mustEscape = scalar.value < 0x20 || scalar == "\"" || scalar == "\\"
                XCTAssertEqual(json != raw, mustEscape || lineEnds.contains(scalar.value))
                XCTAssertEqual((try? JSONScanner.document(raw, membersMax: 0)) == nil, mustEscape)
            }
        }
    }
}
