/// Text of unknown origin, made safe for a terminal.
package enum PlainText {
    /// Returns a single line, with escapes for control characters that would move the cursor, change colours or break
    /// the line.
    package static func line(_ text: String) -> String {
        var line = ""
        for scalar in text.unicodeScalars {
            switch scalar {
            case "\n": line += "\\n"
            case "\r": line += "\\r"
            case "\t": line += "\\t"
            case _ where needsEscaping(scalar):
                line += "\\u{\(String(scalar.value, radix: 16))}"
            default: line.unicodeScalars.append(scalar)
            }
        }
        return line
    }

    /// Escapes the remaining unsafe characters in compact JSON, where they can only occur inside strings.
    package static func json(_ json: String) -> String {
        guard json.unicodeScalars.contains(where: needsEscaping) else { return json }
        return json.unicodeScalars.reduce(into: "") { line, scalar in
            guard needsEscaping(scalar) else { return line.unicodeScalars.append(scalar) }
            let digits = String(scalar.value, radix: 16)
            line += "\\u" + String(repeating: "0", count: 4 - digits.count) + digits
        }
    }

    /// Control characters, Unicode line separators, and bidirectional controls, which can disguise a text.
    package static func needsEscaping(_ scalar: Unicode.Scalar) -> Bool {
        switch scalar.value {
        case 0..<0x20, 0x7F...0x9F, 0x061C, 0x200E, 0x200F, 0x2028...0x202E, 0x2066...0x206F: true
        default: false
        }
    }
}
