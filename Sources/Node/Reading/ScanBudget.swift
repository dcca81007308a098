import Raft
import Storage

/// How much of the log may still be read for one page, beyond what the index finds, so that the answer comes in time.
/// After that, a page may be empty and say that there is more.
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
    /// Whether more lies between these entries than may be read for one page.
    func isFar(from index: LogIndex, to last: LogIndex) -> Bool {
        guard index < last else { return false }
        return index.distance(to: last) > ScanBudget.entriesMax || bytes(of: index.next...last) > ScanBudget.bytesMax
    }
}
