import TandemBroker
import TandemMessageQueries
import TandemSimulatedDisk
import XCTest

/// The tests of stored bytes, compared with plain references.
final class PayloadFilterTests: XCTestCase {
    /// Few letters, so that partial matches are frequent. The lower cases of İ, K, Ⱥ and ẞ have other lengths.
    private static let alphabet = Array(
        "aaaAAbBiI\u{130}\u{307}kK\u{212A}Ⱥⱥẞßuü\u{DC}σΣς𐐀𐐨😀 :,0@`_/&n\\\"\n\t\r\u{8}\u{C}\u{7F}".unicodeScalars
    )
    private static let shortEscapes: [Unicode.Scalar: String] = [
        "\"": "\\\"", "\\": "\\\\", "/": "\\/", "\n": "\\n", "\t": "\\t", "\r": "\\r", "\u{8}": "\\b", "\u{C}": "\\f",
    ]
    private static let brokenEscapes = [
        #"\u"#, #"\u0"#, #"\u00f"#, #"\u00g0"#, #"\u00:0"#, #"\x"#, #"\ü"#, #"\U00FC"#, #"\ud83d"#, #"\ude00"#,
        #"\ud83d\ud83d"#, #"\ud83d\u"#,
    ]
    /// Each with whether a text that has it begins like JSON.
    private static let starts = [("{", true), ("[", true), (" \t\r\n{", true), ("a{", false), ("\"", false)]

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

    private func finds(_ wanted: String, inJSON content: String) throws -> Bool {
        var draft = Draft(sender: "sender", recipient: "recipient", content: content)
        draft.extras.fields.isJSON = true
        return try finds(wanted, in: draft)
    }

    private static func has(_ part: String, in whole: String) -> Bool {
        let (part, whole) = (Array(part.unicodeScalars), Array(whole.unicodeScalars))
        return part.isEmpty || whole.indices.contains { whole[$0...].starts(with: part) }
    }

    private static func replacing(_ pattern: String, with replacement: String, in text: String) -> String {
        text.replacingOccurrences(of: pattern, with: replacement, options: .regularExpression)
    }

    private static func reference(finds wanted: String, in content: String) -> Bool {
        func separate(_ text: String) -> String {
            let lower = text.precomposedStringWithCanonicalMapping.lowercased().unicodeScalars
            let folded = lower.map { $0 == "ς" ? "σ" : $0 == "ß" ? "ss" : String($0) }.joined()
            return replacing("(?<=i)\u{307}+", with: "", in: folded)
        }
        let forms = [separate, { separate($0).precomposedStringWithCanonicalMapping }]
        let isFolded = forms.contains { has($0(replacing("^\u{307}+", with: "", in: wanted)), in: $0(content)) }
        let isComposed = content.utf8.elementsEqual(content.precomposedStringWithCanonicalMapping.utf8)
        let isLiteral = isComposed && has(wanted.lowercased(), in: content.lowercased())
        XCTAssertTrue(isFolded || !isLiteral, "folding loses \([wanted, content])")
        return isFolded
    }

    private static func reference(finds wanted: String, inJSON content: String) -> Bool {
        let compact = replacing(#"(?<=":) +|(?<=,) +(?=")"#, with: "", in: wanted)
        return reference(finds: wanted, in: content) || reference(finds: compact, in: content)
    }

    /// A part of one of the texts, perhaps in another case or with spaces as in formatted JSON, or else a random text.
    private func searchText(for texts: [String]) throws -> String {
        let source = Array(try XCTUnwrap(texts.randomElement(using: &random)).unicodeScalars)
        let part = source[Int.random(in: source.indices, using: &random)...]
        let copied = text(part.prefix(Int.random(in: 1...8, using: &random)))
        let spaced = Self.replacing("(?<=[:,])", with: Bool.random(using: &random) ? " " : "  ", in: copied)
        let choices = [copied.uppercased(), copied.lowercased(), spaced, text(scalars(upTo: 6))]
        return try XCTUnwrap(choices.randomElement(using: &random))
    }

    /// The inside of a JSON string, and what it stands for.
    private func escapedText(hasBrokenEscapes: Bool) throws -> (source: String, decoded: String) {
        var (source, decoded) = ("", "")
        for _ in 0..<Int.random(in: 1...4, using: &random) {
            let part = scalars(upTo: 10) + (Bool.random(using: &random) ? "\":a,\"" : "").unicodeScalars
            source += part.map { escaped($0) }.joined()
            decoded += text(part)
            guard hasBrokenEscapes, Bool.random(using: &random) else { continue }
            // A valid escape after a broken one must still be decoded.
            let broken = try XCTUnwrap(Self.brokenEscapes.randomElement(using: &random))
            source += broken + #"\u00fc"#
            decoded += broken + "ü"
        }
        return (source, decoded)
    }

    func testSearchesAgreeWithAPlainReference() throws {
        var matchCount = 0
        for _ in 0..<3000 {
            let (source, decoded) = try escapedText(hasBrokenEscapes: false)
            let wanted = try searchText(for: [decoded])
            // The other fields have the text, but only the content counts.
            var draft = Draft(sender: wanted, recipient: wanted, content: decoded)
            draft.attributes = ["note": wanted]
            let isInText = Self.reference(finds: wanted, in: decoded)
            XCTAssertEqual(try finds(wanted, in: draft), isInText, "\([wanted, decoded])")
            let isInJSON = Self.reference(finds: wanted, inJSON: "[\"\(decoded)\"]")
            XCTAssertEqual(try finds(wanted, inJSON: "[\"\(source)\"]"), isInJSON, "\([wanted, source]) as JSON")
            if isInText { matchCount += 1 }
        }
        XCTAssertTrue((1200...2700).contains(matchCount), "\(matchCount) matches test too little")
    }

    func testSearchesOfTextsWithEscapesAgreeWithAPlainReference() throws {
        var decodedCount = 0
        for _ in 0..<3000 {
            let (start, beginsLikeJSON) = try XCTUnwrap(Self.starts.randomElement(using: &random))
            let end = try XCTUnwrap((Self.brokenEscapes + ["", "}", "\\"]).randomElement(using: &random))
            let inside = try escapedText(hasBrokenEscapes: true)
            let (source, decoded) = (start + inside.source + end, start + inside.decoded + end)
            let wanted = try searchText(for: [source, decoded])
            let isInSource = Self.reference(finds: wanted, in: source)
            let isInJSON = [source, decoded].contains { Self.reference(finds: wanted, inJSON: $0) }
            let expected = beginsLikeJSON ? isInJSON : isInSource
            XCTAssertEqual(try finds(wanted, in: source), expected, "\([wanted, source])")
            if expected, !isInSource { decodedCount += 1 }
        }
        XCTAssertGreaterThan(decodedCount, 200)
    }

    func testRawJSONIsFoundDecodedAndAsItIs() throws {
        let body = #"{"summary":"usage \u003e 90%","place":"T\u00fcr"}"#
        for wanted in ["usage > 90%", "Tür", #"\u003e"#, #""place": "tür""#] {
            XCTAssertTrue(try finds(wanted, in: body), wanted)
        }
        XCTAssertTrue(try finds(#"C:\new"#, in: #"[INFO] C:\new\users"#))
        XCTAssertFalse(try finds("Tür", in: #"The door: T\u00fcr"#))
    }

    func testFormattedJSONFindsCompactJSON() throws {
        let json = #"{"order":17,"note":"red, green: both"}"#
        for wanted in [#""order": 17"#, #"17, "note":  "red, green: both"#] {
            XCTAssertTrue(try finds(wanted, inJSON: json), wanted)
        }
        XCTAssertTrue(try finds(#""order": 17"#, in: #"{"order": 17}"#))
        XCTAssertFalse(try finds(#""order": 17"#, in: #"The "order":17"#))
    }

    func testDottedIAndFinalSigmaAreFolded() throws {
        for spellings in [["İstanbul", "istanbul", "i\u{307}stanbul", "ISTANBUL"], ["ΟΔΟΣ", "οδος", "οδοσ"]] {
            for wanted in spellings {
                for content in spellings { XCTAssertTrue(try finds(wanted, in: content), "\([wanted, content])") }
            }
        }
        XCTAssertFalse(try finds("za", in: "z\u{307}a"))
    }

    func testEveryLetterIsFoundInBothCases() throws {
        for value in 1...UInt32(0x10FFFF) {
            guard let scalar = Unicode.Scalar(value), scalar.properties.isCased else { continue }
            XCTAssertTrue(try finds(scalar.properties.lowercaseMapping, in: String(scalar)), "\(scalar)")
            XCTAssertTrue(try finds(String(scalar), in: scalar.properties.uppercaseMapping), "\(scalar)")
        }
    }

    func testSpellingsOfOneTextFindEachOther() throws {
        let composed = ["Müller.pdf", "김민준", "がぎぐ", "Tiếng Việt", "éa", "கொடு"]
        let others = [
            ["ışık", "Işık", "IŞIK"], ["Straße", "STRASSE", "STRAẞE"], ["can't", "can’t"], ["\"so\"", "„so“", "“so”"],
            ["17 €", "17\u{A0}€", "17\u{202F}€"], ["ガス", "ｶﾞｽ"], ["file™", "ﬁleTM", "ＦＩＬＥtm"],
            ["ệ", "e\u{302}\u{323}", "Ê\u{323}"], ["ΐ", "Ϊ\u{301}"],
        ]
        for spellings in composed.map({ [$0, $0.decomposedStringWithCanonicalMapping] }) + others {
            for wanted in spellings {
                // ASCII is skipped eight bytes at a time, which must not part a letter from its accent.
                for (content, offset) in spellings.flatMap({ content in (0...9).map { (content, $0) } }) {
                    let padded = String(repeating: "-", count: offset) + content + (offset % 2 == 0 ? "" : "--------")
                    XCTAssertTrue(try finds(wanted, in: padded), "\([wanted, padded])")
                    let source = padded.unicodeScalars.map { escaped($0) }.joined()
                    XCTAssertTrue(try finds(wanted, inJSON: "\"\(source)\""), "\([wanted, source])")
                }
            }
        }
    }

    func testAccentsCountInEitherForm() throws {
        for (wanted, content) in [("cafe", "café"), ("müller", "Muller"), ("김민주", "김민준"), ("か", "が"), ("ê", "ệ")] {
            for form in [content, content.decomposedStringWithCanonicalMapping] {
                XCTAssertFalse(try finds(wanted, in: form), form)
                XCTAssertFalse(try finds(wanted, in: "a longer text with \(form) in its middle"), form)
            }
        }
    }

    func testLettersThatOnlyFoldingJoinsAreFoundApart() throws {
        for (wanted, content) in [("ㅋㅋ", "ㅋㅋㅠㅠ"), ("ㅠㅠ", "ㅋㅋㅠㅠ"), ("ｽｶ", "ｽｶﾞ"), ("j", "J\u{30C}")] {
            XCTAssertTrue(try finds(wanted, in: content), "\([wanted, content])")
        }
    }

    func testTextIsFoundAfterALongRunOfAccents() throws {
        let content = "a" + String(repeating: "\u{301}\u{323}", count: 20_000) + "Mu\u{308}ller"
        XCTAssertTrue(try finds("müller", in: content))
        XCTAssertFalse(try finds("muller", in: content))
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
            var page = PageBuilder(query: MessageQuery(filter, after: 0, through: 1, limit: 1))
            let isMatch = filter.matches(draft.envelope)
            XCTAssertEqual(try page.screen(Command.unstampedPayload(of: draft)), isMatch)
            if isMatch { matchCount += 1 }
        }
        XCTAssertGreaterThan(matchCount, 50)
    }
}
