/// Text of unknown origin, made safe for a terminal.
package enum PlainText {
    /// Returns a single line, with escapes for control characters that would move the cursor, change colours or break
    /// the line.
    package static func line(_ text: String) -> String {
        escaping(text) { scalar in
            switch scalar {
            case "\n": "\\n"
            case "\r": "\\r"
            case "\t": "\\t"
            default: "\\u{\(String(scalar.value, radix: 16))}"
            }
        }
    }

    /// Escapes the remaining unsafe characters in compact JSON, where they can only occur inside strings.
    package static func json(_ json: String) -> String {
        escaping(json) { scalar in
            let digits = String(scalar.value, radix: 16)
            return "\\u" + String(repeating: "0", count: 4 - digits.count) + digits
        }
    }

    /// Copies the text between escapes in one piece, which is several times as fast as appending each scalar.
    private static func escaping(_ text: String, with escape: (Unicode.Scalar) -> String) -> String {
        var result = ""
        var rest = text.unicodeScalars[...]
        while let index = rest.firstIndex(where: needsEscaping) {
            result += Substring(rest[..<index])
            result += escape(rest[index])
            rest = rest[index...].dropFirst()
        }
        return result.isEmpty ? text : result + Substring(rest)
    }

    /// Control characters, Unicode line separators, and bidirectional controls, which can disguise a text.
    package static func needsEscaping(_ scalar: Unicode.Scalar) -> Bool {
        switch scalar.value {
        case 0..<0x20, 0x7F...0x9F, 0x061C, 0x200E, 0x200F, 0x2028...0x202E, 0x2066...0x206F: true
        default: false
        }
    }
}
