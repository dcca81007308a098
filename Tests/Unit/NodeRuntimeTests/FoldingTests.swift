import TandemSimulatedDisk
import XCTest

@testable import TandemMessageQueries

/// The marks that a search reads without normalizing them.
final class FoldingTests: XCTestCase {
    /// Letters and marks that compose, are reordered, are excluded from composition, or change when they are folded.
    private static let alphabets: [String] = [
        "กนอ\u{E33}\u{E38}\u{E39}\u{E3A}\u{E48}\u{E49}\u{E4D}", "கஒ\u{BBE}\u{BC6}\u{BC7}\u{BCA}\u{BCD}\u{BD7}",
        "কয\u{9DF}\u{9BC}\u{9BE}\u{9C7}\u{9CB}\u{9CD}\u{9D7}", "कनर\u{929}\u{958}\u{93C}\u{94D}\u{951}",
        "ಕ\u{CC2}\u{CC6}\u{CCA}\u{CCD}\u{CD5}",
        "iJjqＡéÊ\u{130}\u{212B}α\u{301}\u{307}\u{30C}\u{316}\u{323}\u{340}\u{345}",
        "가각ㅋㅠ\u{1100}\u{1161}\u{11A8}かｶ\u{3099}\u{FF9E}", "\u{30000}ཀ\u{F71}\u{F72}\u{F73}\u{5B4}\u{5BC}",
    ]

    private func reading<Value>(_ text: String, _ body: (inout ScalarReader) -> Value) -> Value {
        Array(text.utf8).withUnsafeBufferPointer { bytes in
            var reader = ScalarReader(bytes, decodesEscapes: false)
            return body(&reader)
        }
    }

    func testOrdinaryWordsOfThaiAndIndicScriptsNeedNoNormalization() {
        let folding = Folding.shared
        reading("ผู้ใช้อยู่ที่นี่ வணக்கம் நான் আমার বন্ধু যায় नमस्ते धर्म लड़का") { reader in
            var base: UInt32 = 0
            while let scalar = reader.next() {
                if folding.entry(of: scalar) & Folding.combines != 0 {
                    XCTAssertTrue(folding.leaves(scalar, after: base, before: reader), String(scalar, radix: 16))
                }
                base = scalar
            }
        }
    }

    func testSearchesAgreeWithFoldingTheWholeContent() {
        var random = SeededGenerator(seed: 1)
        for alphabet in Self.alphabets.map({ Array($0.unicodeScalars) }) {
            func scalars(_ counts: ClosedRange<Int>) -> [Unicode.Scalar] {
                (0..<Int.random(in: counts, using: &random)).compactMap { _ in alphabet.randomElement(using: &random) }
            }
            for _ in 0..<1000 {
                let rest = scalars(1...6)
                let content = ["-"] + rest
                let wanted = Bool.random(using: &random) ? scalars(1...2) : Array(rest.prefix(3))
                let expected = [Folding.Form.normalized, .separate].contains { form in
                    let (part, whole) = (Folding.shared.fold(wanted, to: form), Folding.shared.fold(content, to: form))
                    return whole.indices.contains { whole[$0...].starts(with: part) }
                }
                let isFound = reading(String(String.UnicodeScalarView(content))) { TextMatcher(wanted).occurs(in: &$0) }
                XCTAssertEqual(isFound, expected, "\(wanted) in \(content)")
            }
        }
    }
}
