import ArgumentParser
import Messaging

/// Durations on the command line: a whole number and its unit, `50ms`, `2s`, `5m`, `1h`, `7d`.
extension Duration {
    /// - Throws: `ValidationError`, which says how durations are written.
    package init(parsing argument: String) throws {
        guard let duration = Duration(shortForm: argument) else {
            throw ValidationError(
                "Use an integer with a unit: 50ms, 2s, 5m, 1h or 7d. The maximum is ten years."
            )
        }
        self = duration
    }

    /// The duration in the form that is read.
    package var text: String { shortForm }
}
