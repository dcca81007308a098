import TandemYAML

/// Finds characters that look like a space or like nothing, and that YAML takes for text. Web pages indent with them.
///
/// They are valid in quotes, and between two words, as in a formatted price.
enum StraySpace {
    private static let zeroWidth: Set<Unicode.Scalar> = ["\u{200B}", "\u{2060}", "\u{FEFF}"]

    static func refuse(in scalar: YAMLNode.Scalar, line: Int) throws {
        if scalar.isPlain, let error = error(in: scalar.text, line: line) { throw error }
    }

    static func error(in unquoted: String, line: Int) -> SetupError? {
        first(in: unquoted.unicodeScalars).map { SetupError(line, "The line has \(explanation(of: $0))") }
    }

    /// The probable cause of a syntax error in this line of a file, if any.
    static func advice(for file: String, through last: Int) -> String? {
        let lines = file.unicodeScalars.split(separator: "\n", maxSplits: last, omittingEmptySubsequences: false)
        for (index, line) in lines.prefix(last).enumerated() {
            if let scalar = first(in: line) { return "Line \(index + 1) has \(explanation(of: scalar))" }
        }
        return nil
    }

    /// The first one in a place where a space would be syntax: at either end, after `:` or a list's `-`, or before `#`.
    static func first(in text: some Sequence<Unicode.Scalar>) -> Unicode.Scalar? {
        var (beforePrevious, previous): (Unicode.Scalar, Unicode.Scalar) = (" ", " ")
        for scalar in text {
            let followsSyntax = previous == " " || previous == ":" || (previous == "-" && beforePrevious == " ")
            if followsSyntax, isStray(scalar) { return scalar }
            if scalar == "#", isStray(previous) { return previous }
            (beforePrevious, previous) = (previous, scalar)
        }
        return isStray(previous) ? previous : nil
    }

    private static func isStray(_ scalar: Unicode.Scalar) -> Bool {
        !scalar.isASCII && (scalar.properties.generalCategory == .spaceSeparator || zeroWidth.contains(scalar))
    }

    private static func explanation(of scalar: Unicode.Scalar) -> String {
        let digits = String(scalar.value, radix: 16, uppercase: true)
        let code = "U+" + String(repeating: "0", count: 4 - digits.count) + digits
        let remedy = zeroWidth.contains(scalar) ? "Remove it" : "Replace it with an ordinary space"
        return "the character \(code) (\(scalar.properties.name?.lowercased() ?? "space")). \(remedy), or put the text "
            + "in quotes."
    }
}
