import TandemRaft
import TandemStorage

/// Buffers the entries that were applied since a `UsageUpdate` was last due, so that the next one need not read them.
/// `UsageTracker` appends to it, and replaces it with an empty one whenever an update is due.
struct AppliedEntries {
    /// The buffered entries, in log order. Each inner array has consecutive ones.
    private(set) var runs: [[Entry]] = []
    /// The size of all entries, including those that did not fit in `runs`.
    private var bytes = 0

    /// An update reads the entries beyond this size from the log.
    private static let bufferedBytesMax = 8 << 20
    /// Bounds the memory that one update needs for its changes.
    private static let bytesPerUpdateMax = 16 << 20
    /// Changing one tally is worth it for this many bytes of new entries.
    private static let bytesPerTally = 2 << 10
    /// The limit during a catch-up. It is half of what a `LedgerAdvance` can take.
    private static let bytesPerCatchUpMax = 128 << 20

    mutating func append(_ entries: [Entry]) {
        if !entries.isEmpty, bytes < Self.bufferedBytesMax { runs.append(entries) }
        for position in entries.indices { bytes += entries[position].payload.count + Entry.overhead }
    }

    /// Whether an update should begin before the tick. It does once the buffer is half full, to avoid reading the log.
    /// If updates change many tallies, fewer and larger ones are cheaper, so it then waits for more entries.
    ///
    /// - Parameter tallies: about how many existing tallies the last update changed.
    func isWorthEarlyUpdate(revisiting tallies: Int) -> Bool {
        let worthwhileBytes = max(tallies * Self.bytesPerTally, Self.bufferedBytesMax / 2)
        return bytes >= min(worthwhileBytes, Self.bytesPerUpdateMax)
    }

    /// Whether a node that is catching up should collect more entries first, because each update changes so many
    /// tallies that the ledger would take more CPU time than the transfer of the log.
    func isTooSmallForCatchUp(revisiting tallies: Int) -> Bool {
        let worthwhileBytes = min(tallies * Self.bytesPerTally, Self.bytesPerCatchUpMax)
        return worthwhileBytes > Self.bytesPerUpdateMax && bytes < worthwhileBytes
    }
}
