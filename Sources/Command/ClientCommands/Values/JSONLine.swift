import FoundationEssentials
import TandemCommandSupport

/// Machine-readable JSON: one value per line, with sorted keys.
package enum JSONLine {
    package static func text(of value: some Encodable) throws -> String {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        return PlainText.json(String(decoding: try encoder.encode(value), as: UTF8.self))
    }
}
