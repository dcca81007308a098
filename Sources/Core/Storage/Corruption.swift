package import TandemRaft

/// The location of corrupt data on disk.
package struct Corruption: Hashable, Sendable {
    /// The path relative to the data directory.
    package var file: String
    /// The first byte known to be wrong, or the beginning of the record that holds it.
    package var offset: Int
    /// The log entries that this corruption makes unreadable, or nil if there are none.
    package var entries: ClosedRange<LogIndex>?
}

extension ClosedRange<LogIndex> {
    /// The range formatted for messages: `7`, or `7 to 9`.
    package var text: String { count == 1 ? "\(lowerBound)" : "\(lowerBound) to \(upperBound)" }
}
