import TandemBroker
import TandemMessageQueries
import TandemSimulatedDisk
import XCTest

/// The tests of stored bytes, compared with plain references.
final class PayloadFilterTests: XCTestCase {
    /// Few letters, so that partial matches are frequent. The lower cases of İ, K, Ⱥ and ẞ have other lengths.
    private static let alphabet = Array(
        "aaaAAbBiI\u{130}\u{307}kK\u{212A}Ⱥⱥẞßuü\u{DC}σΣς𐐀𐐨😀 0@`_/&n\\\"\n\t\r\u{8}\u{C}\u{7F}".unicodeScalars
    )
    private static let shortEscapes: [Unicode.Scalar: String] = [
        "\"": "\\\"", "\\": "\\\\", "/": "\\/", "\n": "\\n", "\t": "\\t", "\r": "\\r", "\u{8}": "\\b", "\u{C}": "\\f",
    ]

    private var random = SeededGenerator(seed: 1)

    private func scalars(upTo count: Int) -> [Unicode.Scalar] {
        let choices = Self.alphabet.prefix(Int.random(in: 6...Self.alphabet.count, using: &random))
        return (0..<Int.random(in: 1...count, using: &random)).compactMap { _ in choices.randomElement(using: &random) }
    }

    private func text(_ scalars: some Sequence<Unicode.Scalar>) -> String { String(String.UnicodeScalarView(scalars)) }

    /// One of the ways in which a JSON string may have the scalar.
    private func escaped(_ scalar: Unicode.Scalar) -> String {
        let mustEscape = scalar.value < 0x20 || scalar == "\"" || scalar == "\\"
        guard mustEscape || Int.random(in: 0..<3, using: &random) == 0 else { return String(scalar) }
        if let short = Self.shortEscapes[scalar], Bool.random(using: &random) { return short }
        let format = Bool.random(using: &random) ? "\\u%04x" : "\\u%04X"
        return scalar.utf16.map { String(format: format, $0) }.joined()
    }

    private func finds(_ wanted: String, in draft: Draft) throws -> Bool {
        var query = MessageQuery(after: 0, through: 1, limit: 1)
        query.contains = ExactText(wanted)
        var page = PageBuilder(query: query)
        return try page.offer(Command.unstampedPayload(of: draft), id: 1)
    }

    private func finds(_ wanted: String, in content: String) throws -> Bool {
        try finds(wanted, in: Draft(sender: "sender", recipient: "recipient", content: content))
    }

    private static func reference(finds wanted: String, in content: String) -> Bool {
        let part = Array(wanted.lowercased().unicodeScalars)
        let whole = Array(content.lowercased().unicodeScalars)
        return whole.indices.contains { whole[$0...].starts(with: part) }
    }

    func testSearchesAgreeWithAPlainReference() throws {
        var matchCount = 0
        for _ in 0..<5000 {
            let content = scalars(upTo: 40)
            let part = content[Int.random(in: content.indices, using: &random)...]
            let copied = text(part.prefix(Int.random(in: 1...8, using: &random)))
            let choices = [copied.uppercased(), copied.lowercased(), text(scalars(upTo: 6))]
            let wanted = try XCTUnwrap(choices.randomElement(using: &random))
            let json = "[\"" + content.map { escaped($0) }.joined() + "\"]"

            // The other fields have the text, but only the content counts.
            var draft = Draft(sender: wanted, recipient: wanted, content: text(content))
            draft.attributes = ["note": wanted]
            let isInText = Self.reference(finds: wanted, in: draft.content)
            XCTAssertEqual(try finds(wanted, in: draft), isInText, "\([wanted, draft.content])")
            draft.content = json
            let isInSource = Self.reference(finds: wanted, in: json)
            XCTAssertEqual(try finds(wanted, in: draft), isInSource, "\([wanted, json]) as text")
            draft.extras.fields.isJSON = true
            let isInJSON = Self.reference(finds: wanted, in: "[\"\(text(content))\"]")
            XCTAssertEqual(try finds(wanted, in: draft), isInJSON, "\([wanted, json]) as JSON")
            if isInText { matchCount += 1 }
        }
        XCTAssertTrue((2000...4500).contains(matchCount), "\(matchCount) matches test too little")
    }

    func testEveryLetterIsFoundByItsLowerCase() throws {
        for value in 1...UInt32(0x10FFFF) {
            guard let scalar = Unicode.Scalar(value), scalar.properties.isCased else { continue }
            XCTAssertTrue(try finds(scalar.properties.lowercaseMapping, in: String(scalar)), "\(scalar)")
        }
    }

    func testAccentsAreNotNormalized() throws {
        XCTAssertTrue(try finds("müller", in: "Frau MÜLLER"))
        XCTAssertFalse(try finds("müller", in: "Muller"))
        XCTAssertFalse(try finds("müller", in: "Mu\u{308}ller"))
    }

    func testLongPartialMatchesResume() throws {
        let wanted = String(repeating: "a", count: 255) + "b"
        let content = String(repeating: "A", count: 20_000)
        XCTAssertFalse(try finds(wanted, in: content))
        XCTAssertTrue(try finds(wanted, in: content + "B"))
    }

    func testAttributesAgreeWithTheFilter() throws {
        let texts = ["a", "A", "ab", "b", "ë", "e\u{308}", "a long value", "a long valuE"]
        func pick(upTo count: Int) -> ArraySlice<String> {
            texts.shuffled(using: &random).prefix(Int.random(in: 1...count, using: &random))
        }
        var matchCount = 0
        for _ in 0..<2000 {
            var filter = MessageFilter()
            for name in pick(upTo: 2) { filter.match[ExactText(name)] = pick(upTo: 6).map { ExactText($0) } }
            var draft = Draft(sender: "sender", recipient: "recipient", content: "a")
            for name in pick(upTo: 6).dropFirst() { draft.attributes[name] = pick(upTo: 1).first }
            let page = PageBuilder(query: MessageQuery(filter, after: 0, through: 1, limit: 1))
            let isMatch = filter.matches(draft.envelope)
            XCTAssertEqual(try page.payloadFilter?.admits(Command.unstampedPayload(of: draft)), isMatch)
            if isMatch { matchCount += 1 }
        }
        XCTAssertGreaterThan(matchCount, 50)
    }
}
