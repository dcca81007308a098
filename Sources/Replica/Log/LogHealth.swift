package import Raft

/// Whether a node can read its whole log.
package struct LogHealth: Hashable, Sendable {
    /// The entries that can't be read, lowest first.
    package var lost: [ClosedRange<LogIndex>] = []
    /// Why these entries were not repaired yet.
    package var reasons: [String] = []
    /// How many entries were repaired since the start.
    package var repaired: UInt64 = 0
    /// How often the whole log was read since the start to find damage.
    package var scrubs: UInt64 = 0

    package init() {}

    package var isIntact: Bool { lost.isEmpty }
}
