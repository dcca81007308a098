import TandemRaft
import TandemStorage

/// Limits how much of the log is scanned for one page, in addition to index lookups, to bound the response time. Once
/// the budget is spent, a page may be empty and still have `more` set.
struct ScanBudget: Sendable {
    static let entriesMax = 100_000
    static let bytesMax = 32 << 20
    static var bytesPerEntry: Int { bytesMax / entriesMax }
    /// The most that a scan reads at a time.
    static let stepBytes = 4 << 20
    /// About 10 ms of a search for a text.
    static let searchStep = ScanBudget(entries: 16_000)

    private var entriesLeft: Int
    private(set) var bytesLeft: Int

    /// The bytes are in proportion to the entries.
    init(entries: Int = Self.entriesMax) {
        entriesLeft = entries
        bytesLeft = Self.bytesMax * entries / Self.entriesMax
    }

    var isSpent: Bool { entriesLeft <= 0 || bytesLeft <= 0 }

    mutating func spend(on read: [Entry]) {
        for entry in read { spend(onPayloadBytes: entry.payload.count) }
    }

    mutating func spend(onPayloadBytes count: Int) {
        entriesLeft -= 1
        bytesLeft -= count
    }

    /// For other work that takes as long as a scan of this many entries.
    mutating func spend(onEntries count: Int) { entriesLeft -= count }
}

extension SegmentedLog {
    /// Whether the range between these indexes exceeds the scan budget of one page.
    func isFar(from index: LogIndex, to last: LogIndex) -> Bool {
        guard index < last else { return false }
        return index.distance(to: last) > ScanBudget.entriesMax || bytes(of: index.next...last) > ScanBudget.bytesMax
    }
}
