// Nearly every handler reads or writes JSON.
import FoundationEssentials

/// JSON for reports and problems, which are not on the hot path. Keys are sorted, so that equal values encode to equal
/// bytes.
package enum JSONText {
    private static let compact: JSONEncoder = encoder([])
    private static let pretty: JSONEncoder = encoder(.prettyPrinted)

    private static func encoder(_ formatting: JSONEncoder.OutputFormatting) -> JSONEncoder {
        let encoder = JSONEncoder()
        encoder.outputFormatting = formatting.union([.sortedKeys, .withoutEscapingSlashes])
        return encoder
    }

    /// - Parameter value: must always encode successfully, so it can't contain non-finite numbers.
    package static func bytes(of value: some Encodable, isPretty: Bool = false) -> [UInt8] {
        do {
            return Array(try (isPretty ? pretty : compact).encode(value))
        } catch {
            preconditionFailure("\(type(of: value)) did not encode: \(error)")
        }
    }
}
