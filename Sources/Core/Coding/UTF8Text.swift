/// Turns the bytes of a file or a request into text.
package enum UTF8Text {
    /// The one error for all other encodings. It follows the name of the input: "the file ...".
    package static let refusal =
        "is not UTF-8 text. Save it as UTF-8 (in PowerShell: Out-File -Encoding utf8). \(cutAdvice)"
    package static let cutAdvice =
        "If the text was shortened, it may have been cut inside a character, such as an emoji."

    /// The bytes as a string, unchanged. Nil if they are not UTF-8 text.
    package static func decode(_ bytes: ArraySlice<UInt8>) -> String? { String(validating: bytes, as: UTF8.self) }
}
