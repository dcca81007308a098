import ArgumentParser
import Messaging

extension Expiry {
    /// Reads the same texts as a node does in `expires`.
    ///
    /// - Throws: `ValidationError`, which says how it is written.
    init(parsing argument: String) throws {
        guard let expiry = Expiry(lenient: argument) else {
            throw ValidationError("Use a duration (10m, 2h or 7d), a time (2026-12-18T09:30:00Z) or a date.")
        }
        self = expiry
    }
}
