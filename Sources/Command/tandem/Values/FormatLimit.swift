import ArgumentParser
import TandemCommandSupport
import TandemFormat
import TandemRaft

/// The value of `--max-format`.
struct FormatLimit: OptionValue {
    static let valueName = "number"

    let format: Format

    /// Accepts the formats of later versions too, so that a node's settings still work after a rollback.
    init(parsing argument: String) throws {
        guard let number = UInt8(argument) else {
            throw ValidationError(
                "Use the number of a data format, such as \(Format.latest.rawValue). cluster.format in /status shows "
                    + "the one in use."
            )
        }
        // Never ignore a lower limit, because the raise of the format can't be undone.
        let oldest = Format.oldestWritten.rawValue
        guard number >= oldest else {
            throw ValidationError(
                "This version writes only data format \(oldest) or later. Remove the limit on every node to upgrade "
                    + "the data permanently, or keep the earlier version."
            )
        }
        format = Format(rawValue: number) ?? .latest
    }
}
