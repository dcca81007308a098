import TandemRaft
import TandemStorage

/// Limits how much of the log is scanned for one page, in addition to index lookups, to bound the response time. Once
/// the budget is spent, a page may be empty and still have `more` set.
struct ScanBudget: Sendable {
    static let entriesMax = 100_000
    static let bytesMax = 32 << 20

    private var entries = 0
    private var bytes = 0

    var isSpent: Bool { entries >= Self.entriesMax || bytes >= Self.bytesMax }

    mutating func spend(on read: [Entry]) {
        entries += read.count
        for entry in read { bytes += entry.payload.count }
    }
}

extension SegmentedLog {
    /// Whether the range between these indexes exceeds the scan budget of one page.
    func isFar(from index: LogIndex, to last: LogIndex) -> Bool {
        guard index < last else { return false }
        return index.distance(to: last) > ScanBudget.entriesMax || bytes(of: index.next...last) > ScanBudget.bytesMax
    }
}
