/// Decides whether a message's content has the text of a search, as a person sees either of them.
///
/// JSON is searched with its escapes decoded. A text that begins like JSON, such as the raw body of a webhook, is
/// searched both decoded and as it is.
struct ContentMatcher: Sendable {
    private let typed: TextMatcher
    /// For the text as compact JSON would have it; nil if that is the same.
    private let compact: TextMatcher?

    init(_ text: String) {
        let scalars = Array(text.unicodeScalars)
        let compacted = Self.compacted(scalars)
        typed = TextMatcher(scalars)
        compact = compacted == scalars ? nil : TextMatcher(compacted)
    }

    func occurs(in content: UnsafeBufferPointer<UInt8>, isJSON: Bool) -> Bool {
        var literal = ScalarReader(content, decodesEscapes: false)
        guard isJSON || Self.beginsLikeJSON(content) else { return typed.occurs(in: &literal) }
        var decoded = ScalarReader(content, decodesEscapes: true)
        if occurs(inJSON: &decoded) { return true }
        return !isJSON && decoded.hasDecodedEscape && occurs(inJSON: &literal)
    }

    private func occurs(inJSON reader: inout ScalarReader) -> Bool {
        var copy = reader
        return typed.occurs(in: &reader) || compact?.occurs(in: &copy) == true
    }

    private static func beginsLikeJSON(_ content: UnsafeBufferPointer<UInt8>) -> Bool {
        let first = content.first { $0 != 0x20 && $0 != 0x09 && $0 != 0x0A && $0 != 0x0D }
        return first == UInt8(ascii: "{") || first == UInt8(ascii: "[")
    }

    /// Removes the spaces after `":`, and those between a comma and `"`.
    private static func compacted(_ text: [Unicode.Scalar]) -> [Unicode.Scalar] {
        var result: [Unicode.Scalar] = []
        for (position, scalar) in text.enumerated() {
            let followsName = result.suffix(2) == ["\"", ":"]
            let precedesString = result.last == "," && text[position...].first { $0 != " " } == "\""
            if scalar == " ", followsName || precedesString { continue }
            result.append(scalar)
        }
        return result
    }
}
