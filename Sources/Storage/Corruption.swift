package import Raft

/// The location of corrupt data on disk.
package struct Corruption: Hashable, Sendable {
    /// The path relative to the data directory.
    package var file: String
    /// The first byte known to be wrong, or the beginning of the record that holds it.
    package var offset: Int
    /// The entries of the log that can't be read because of it; nil if there are none.
    package var entries: ClosedRange<LogIndex>?

    package init(file: String, offset: Int, entries: ClosedRange<LogIndex>? = nil) {
        self.file = file
        self.offset = offset
        self.entries = entries
    }
}

extension ClosedRange<LogIndex> {
    /// The range as operators read it: `7`, or `7 to 9`.
    package var text: String { count == 1 ? "\(lowerBound)" : "\(lowerBound) to \(upperBound)" }
}
