/// What nodes write to their logs and send to each other. Each release also reads all earlier formats; a cluster writes
/// the latest one that all its members read.
package enum Format: UInt8, Comparable, Sendable {
    /// The format of the first release, e8919c0.
    case first = 1
    /// The membership names its format, so that the earlier release refuses the whole data directory. There may be
    /// commands that the earlier release does not know, directives, and a state with sections.
    case second = 2
    /// Adds token revocations, records (`Entry.Kind.record`) and the consumer state in snapshots.
    case third = 3

    package static let latest = Format.third

    package static func < (one: Format, other: Format) -> Bool { one.rawValue < other.rawValue }
}
