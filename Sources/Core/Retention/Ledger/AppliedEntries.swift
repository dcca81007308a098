import TandemRaft
import TandemStorage

/// Buffers the entries that were applied since a `UsageUpdate` was last due, so that the next one need not read them.
struct AppliedEntries {
    /// Each run has consecutive entries.
    private(set) var runs: [[Entry]] = []
    /// The size of all entries, including those that did not fit in `runs`.
    private var bytes = 0

    private static let bufferedBytesMax = 8 << 20
    /// Bounds the memory that one update needs for its changes.
    private static let bytesPerUpdateMax = 16 << 20
    /// The entries that make it worth visiting a tally again before the tick.
    private static let bytesPerTally = 2 << 10

    mutating func append(_ entries: [Entry]) {
        if !entries.isEmpty, bytes < Self.bufferedBytesMax { runs.append(entries) }
        for position in entries.indices { bytes += entries[position].payload.count + Entry.overhead }
    }

    /// Whether an update should begin before the tick. That avoids reading the log, but costs more than the read if
    /// it must visit many tallies again.
    func isWorthEarlyUpdate(revisiting tallies: Int) -> Bool {
        bytes >= min(max(tallies * Self.bytesPerTally, Self.bufferedBytesMax / 2), Self.bytesPerUpdateMax)
    }
}
