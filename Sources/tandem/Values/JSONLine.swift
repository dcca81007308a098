import FoundationEssentials
import TandemClient

/// JSON for other programs: one value a line, members in alphabetical order.
enum JSONLine {
    static func text(of value: some Encodable) throws -> String {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        let json = String(decoding: try encoder.encode(value), as: UTF8.self)
        guard json.unicodeScalars.contains(where: PlainText.needsEscaping) else { return json }
        // In compact JSON, these characters can only occur inside strings.
        return json.unicodeScalars.reduce(into: "") { line, scalar in
            guard PlainText.needsEscaping(scalar) else { return line.unicodeScalars.append(scalar) }
            let digits = String(scalar.value, radix: 16)
            line += "\\u" + String(repeating: "0", count: 4 - digits.count) + digits
        }
    }
}
