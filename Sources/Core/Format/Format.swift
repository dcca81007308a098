/// The version of the log and RPC formats. Each release also reads all earlier formats. A cluster writes the latest one
/// that all its members can read, but none before `oldestWritten`.
package enum Format: UInt8, Comparable, Sendable {
    /// Has only messages and memberships.
    case first = 1
    /// The membership records its format, so that an earlier release rejects the data directory. Adds new commands,
    /// directives, and snapshots with sections.
    case second = 2
    /// Adds token revocations, records (`Entry.Kind.record`) and the consumer state in snapshots.
    case third = 3
    /// Adds carries, retention rules, groups, priorities, hooks, recurring messages and the `dead` field of messages.
    case fourth = 4
    /// Adds `removeHandled`, changes of filters, the totals of consumers, and key stubs that last for days.
    case fifth = 5
    /// Adds pipelined appends, and the workers, timeouts, cancellations and outcomes of jobs.
    case sixth = 6
    /// Adds the size limits of queues, atomic changes and cutovers, and the synced end of the log in snapshots.
    case seventh = 7
    /// Adds the memory of removed queues.
    case eighth = 8

    package static let latest = Format.eighth
    /// A primary raises a cluster in an earlier format to this one, and holds writes until then.
    package static let oldestWritten = Format.eighth

    package static func < (one: Format, other: Format) -> Bool { one.rawValue < other.rawValue }
}
