import TandemCoding
import XCTest

/// Compares the scanner's values and errors with those of `ReferenceScanner`.
final class JSONScannerTests: XCTestCase {
    private struct Texts {
        static let characters = [
            "a", "plain text", " ", "]", "{", "ü", "€", "😀", "\u{7F}", "\u{2028}", #"\""#, #"\\"#, #"\/"#,
            #"\b\f\n\r\t"#, #"\u0000"#, #"\u00E9"#, #"\u20ac"#, #"\ud83d\ude00"#,
        ]
        static let faults = Array("\"\\,:[]{}'#-.e0ud \n\0".utf8) + [0x80, 0xBF, 0xC3, 0xE2, 0xED, 0xF0, 0xFF]
        var state: UInt64

        mutating func draw(_ count: Int) -> Int {
            state = state &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
            return Int(state >> 33) % count
        }

        mutating func pick<Choice>(_ choices: [Choice]) -> Choice { choices[draw(choices.count)] }

        mutating func space() -> String { pick(["", "", "", " ", "\r\n\t "]) }

        mutating func string() -> String { "\"\((0..<draw(8)).map { _ in pick(Self.characters) }.joined())\"" }

        mutating func value(levels: Int) -> String {
            switch draw(levels > 0 ? 5 : 3) {
            case 0: return pick(["true", "false", "null", "0", "-12", "1.50", "2E+7", "-0.1e-3"])
            case 1, 2: return string()
            case 3: return "[\(items(levels: levels, areNamed: false))]"
            default: return "{\(items(levels: levels, areNamed: true))}"
            }
        }

        mutating func items(levels: Int, areNamed: Bool) -> String {
            let items = (0..<draw(4)).map { _ in
                let name = areNamed ? "\(space())\(string())\(space()):" : ""
                return "\(name)\(space())\(value(levels: levels - 1))\(space())"
            }
            return items.joined(separator: ",") + space()
        }

        mutating func corrupt(_ text: inout [UInt8]) {
            let position = draw(text.count + 1)
            switch draw(6) {
            case 0: text.removeSubrange(position...)
            case 1 where position < text.count: text.remove(at: position)
            case 2 where position < text.count: text[position] = pick(Self.faults)
            default: text.insert(pick(Self.faults), at: position)
            }
        }
    }

    func testRandomTextsMatchTheReference() {
        for seed in 1...2000 as ClosedRange<UInt64> {
            var texts = Texts(state: seed)
            var text = Array("\(texts.space())\(texts.value(levels: 4))\(texts.space())".utf8)
            XCTAssertTrue(compare(text), "seed \(seed)")
            for _ in 1...3 {
                texts.corrupt(&text)
                compare(text)
            }
        }
    }

    func testLongTextMatchesTheReference() {
        var texts = Texts(state: 1)
        var values = (0..<1000).map { _ in texts.value(levels: 3) }
        values[500] = "\"\(String(repeating: "ü ", count: 5000))\""
        XCTAssertTrue(compare(Array("[\(values.joined(separator: ", "))]".utf8)))
    }

    /// Runs of up to 16 bytes are copied as a block, except near the end of the text or of a buffer of 4096 bytes.
    func testRunsOfEveryLengthBetweenWhiteSpaceMatchTheReference() {
        for length in 1...20 {
            let number = String("12345678901234567890".prefix(length))
            for count in [1, 2, 3, 4096 / length + 2] {
                let elements = [String](repeating: number, count: count).joined(separator: ", ")
                XCTAssertTrue(compare(Array("[ \(elements) ]".utf8)), "\(count) of \(length) bytes")
            }
        }
    }

    func testReferenceReadsWhatTheWriterEscaped() {
        for seed in 1...100 as ClosedRange<UInt64> {
            var texts = Texts(state: seed)
            let text = (0...texts.draw(80)).map { _ in texts.value(levels: 3) }.joined()
            var json: [UInt8] = []
            json.append(json: text)
            var reference = ReferenceScanner(json)
            XCTAssertEqual(try reference.value(), .string(text), "seed \(seed)")
            XCTAssertFalse(json.contains(0xA8), "seed \(seed): U+2028 is not escaped")
        }
    }

    func testBoundariesOfUTF8MatchTheReference() {
        let endings: [[UInt8]] = [[], [0x80], [0xC0], [0xBF, 0xBF], [0x80, 0x7F], [0x7F, 0x80]]
        for first in UInt8(0x80)...0xFF {
            for second in [0x7F, 0x80, 0x8F, 0x90, 0x9F, 0xA0, 0xBF, 0xC0] as [UInt8] {
                for ending in endings { compare([0x22, first, second] + ending + [0x22]) }
            }
        }
    }

    func testNestingMatchesTheReference() {
        for depth in 1...66 {
            let text = String(repeating: "[ ", count: depth - 1) + "{}" + String(repeating: ",1]", count: depth - 1)
            XCTAssertEqual(compare(Array(text.utf8)), depth <= 64)
        }
    }

    func testCompactValuesOfOneTextAreIndependent() throws {
        var scanner = JSONScanner(Array("[ [[ 1 ]] , [2] , { } ]".utf8))
        var found: [String] = []
        try scanner.array { scanner throws(JSONSyntaxError) in
            let (text, depth) = try scanner.compactValue()
            found.append("\(String(decoding: text, as: UTF8.self)) \(depth)")
        }
        XCTAssertEqual(found, ["[[1]] 2", "[2] 1", "{} 1"])
    }

    /// Returns whether the text is valid.
    @discardableResult private func compare(_ text: [UInt8]) -> Bool {
        func scan<Value>(_ read: (inout JSONScanner) throws -> Value) throws -> Value {
            var scanner = JSONScanner(text)
            let value = try read(&scanner)
            try scanner.end()
            return value
        }
        var reference = ReferenceScanner(text)
        let value: JSONDocument.Value
        do throws(JSONSyntaxError) {
            value = try reference.value()
            try reference.end()
        } catch {
            func check(_ found: any Error) { XCTAssertEqual(found as? JSONSyntaxError, error, "\(text)") }
            XCTAssertThrowsError(try scan { try $0.value() }, "\(text)") { check($0) }
            XCTAssertThrowsError(try scan { try $0.compactValue() }, "\(text)") { check($0) }
            return false
        }
        let compact = ReferenceScanner.compact(text)
        XCTAssertEqual(try scan { try $0.value() }, value, "\(text)")
        XCTAssertEqual(try scan { try $0.compactValue().text }, compact.text[...], "\(text)")
        XCTAssertEqual(try scan { try $0.compactValue().depth }, compact.depth, "\(text)")
        if case .string(let string) = value {
            XCTAssertEqual(try scan { $0.isAt("\"") ? Array(try $0.stringBytes()) : nil }, Array(string.utf8))
        }
        return true
    }
}
