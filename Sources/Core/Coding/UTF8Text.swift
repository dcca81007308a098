/// Turns the bytes of a file or a request into text.
package enum UTF8Text {
    /// The one error for all other encodings. It follows the name of the input: "the file ...".
    package static let refusal =
        "is not UTF-8 text. Save it as UTF-8 (in PowerShell: Out-File -Encoding utf8). \(cutAdvice)"
    package static let cutAdvice =
        "If the text was shortened, it may have been cut inside a character, such as an emoji."

    /// The bytes as a string, unchanged. Nil if they are not UTF-8 text.
    package static func decode(_ bytes: ArraySlice<UInt8>) -> String? {
        looksWide(bytes.prefix(16)) ? nil : String(validating: bytes, as: UTF8.self)
    }

    /// UTF-16 and UTF-32 without a byte order mark can be valid UTF-8, with a control character in every second byte.
    /// A stray NUL is still text, and so is a run of them, as in a padded field or in a log file after a crash.
    private static func looksWide(_ start: ArraySlice<UInt8>) -> Bool {
        let tab = UInt8(ascii: "\t")
        let even: Int = start.indices.count { start[$0] < tab && $0.isMultiple(of: 2) }
        let odd: Int = start.indices.count { start[$0] < tab && !$0.isMultiple(of: 2) }
        let controls: Int = max(even, odd)
        return controls * 3 > start.count && start.split(whereSeparator: { $0 >= tab }).allSatisfy { $0.count < 4 }
    }
}
