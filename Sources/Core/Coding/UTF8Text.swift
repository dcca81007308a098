/// The errors for a file or a request that is not UTF-8.
package enum UTF8Text {
    /// The one error for all other encodings. It follows the name of the input: "the file ...".
    package static let refusal =
        "is not UTF-8 text. Save it as UTF-8 (in PowerShell: Out-File -Encoding utf8). \(cutAdvice)"
    package static let cutAdvice =
        "If the text was shortened, it may have been cut inside a character, such as an emoji."
}
