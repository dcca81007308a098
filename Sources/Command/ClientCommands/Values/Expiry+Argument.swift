import ArgumentParser
import TandemBroker
import TandemCommandSupport

extension Expiry: OptionValue {
    package static var valueName: String { "time" }

    /// Parses the formats that a node accepts in `expires`.
    ///
    /// - Throws: `ValidationError` with the expected format.
    package init(parsing argument: String) throws {
        guard let expiry = Expiry(lenient: argument) else {
            if Timestamp.lacksZone(argument) { throw ValidationError("It \(Timestamp.zoneRule).") }
            throw ValidationError("Use a duration (10m, 2h or 7d), a time (2026-12-18T09:30:00Z) or a UTC date.")
        }
        self = expiry
    }
}
