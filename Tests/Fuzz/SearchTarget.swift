@testable import TandemMessageQueries

/// The text of a search and a content, separated by a line feed. A text content that has the text must be found.
struct SearchTarget: FuzzTarget {
    let seeds = [
        "usage > 90%\n" + #"{"summary":"usage \u003e 90%"}"#,
        "\"order\": 17, \"😀\n" + #" [{"order":17,"\ud83d\ude00\n":"\\"}]"#,
        "C:\\new\n" + #"[INFO] C:\new\users \ud83d\u12"#,
        "i\u{307}stanbul οδος\nİstanbul ΟΔΟΣ",
        "ㅋㅋ müller straße\nㅋㅋㅠ Mu\u{308}ller STRASSE \u{1100}\u{1161} a\u{301}\u{323}\u{301}\u{323}",
    ]
    .map { Array($0.utf8) }

    func parse(_ input: [UInt8]) throws {
        guard let end = input.firstIndex(of: 0x0A), (1...256).contains(end),
            let text = String(validating: input[..<end], as: UTF8.self)
        else { throw Rejected() }
        let matcher = ContentMatcher(text)
        func occurs(in content: [UInt8], isJSON: Bool = false) -> Bool {
            content.withUnsafeBufferPointer { matcher.occurs(in: $0, isJSON: isJSON) }
        }
        // Even invalid UTF-8 must not lead the matcher out of bounds.
        let bytes = Array(input[(end + 1)...])
        let isInJSON = occurs(in: bytes, isJSON: true)
        let isInText = occurs(in: bytes)
        guard let content = String(validating: bytes, as: UTF8.self) else { return }
        let isLiteral = Array(content.lowercased().utf8).contains(Array(text.lowercased().utf8))
        // A letter without its accent is no match.
        let isComposed = content.count == content.unicodeScalars.count
        precondition(isInText || !isLiteral || !isComposed, "the matcher missed a part of the content")
        precondition(isInText || !isInJSON || bytes.first != UInt8(ascii: "{"), "raw JSON was not decoded")
        precondition(occurs(in: bytes + " \(text) ".utf8 + bytes), "the matcher missed the inserted text")
    }
}
