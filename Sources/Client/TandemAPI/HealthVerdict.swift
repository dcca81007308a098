/// Whether a cluster or a gateway is working: the first two fields of `/status`.
package struct HealthVerdict: Hashable, Encodable, Sendable {
    package enum Level: String, Encodable, Sendable {
        case ok
        /// Writes succeed, but something needs an operator's attention.
        case warning
        /// Writes fail.
        case unavailable
    }

    package let health: Level
    package let summary: String

    package init(_ health: Level, _ summary: String) {
        self.health = health
        self.summary = summary
    }

    /// Appends a clause to the summary, and raises `ok` to `warning`.
    package func addingWarning(_ clause: String) -> HealthVerdict {
        HealthVerdict(health == .ok ? .warning : health, "\(summary); \(clause)")
    }
}
