// Nearly every handler reads or writes JSON.
@_exported public import Coding
import FoundationEssentials

/// JSON for reports and problems, which are written seldom. Names are in alphabetical order, so that equal values have
/// equal bytes.
enum JSONText {
    private static let encoder: JSONEncoder = {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        return encoder
    }()

    /// - Parameter value: its type must always encode: no infinite numbers, nothing that throws.
    static func bytes(of value: some Encodable) -> [UInt8] {
        do {
            return Array(try encoder.encode(value))
        } catch {
            preconditionFailure("\(type(of: value)) did not encode: \(error)")
        }
    }
}
