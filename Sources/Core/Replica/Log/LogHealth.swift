package import TandemRaft

/// Whether a node can read its whole log.
package struct LogHealth: Hashable, Sendable {
    /// The entries that can't be read, lowest first.
    package var lost: [ClosedRange<LogIndex>] = []
    /// Why the lost entries have not been repaired yet.
    package var reasons: [String] = []
    /// The number of entries repaired since boot.
    package var repaired: UInt64 = 0
    /// The number of complete scrubs since boot.
    package var scrubs: UInt64 = 0

    package init() {}

    package var isIntact: Bool { lost.isEmpty }
}
