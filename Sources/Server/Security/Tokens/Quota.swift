/// A shared resource of which each subject and each issuer may use a limited amount in a day.
package enum Quota: Int, CaseIterable, Sendable {
    /// The bytes of messages.
    case stored
    /// Writes with an idempotency key.
    case keys
    /// Scheduled messages, each counted once for every started day of its delay. This bounds how many are pending.
    case schedules
    /// Deletions of single messages.
    case deletions

    package var name: String { "\(self)" }

    /// The member of the claim `tandem_quota`.
    var claimName: String { name + "PerDay" }
}
