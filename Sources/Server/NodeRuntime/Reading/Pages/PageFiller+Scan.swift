import TandemBroker
import TandemMessageQueries
import TandemRaft
import TandemStorage

// Both scans skip the entries that hold the snapshot's blocks, whose messages `readCarried` supplies. Compaction
// appends blocks faster than the index follows, and reading them would spend the budget without finding a message.
extension PageFiller {
    private static let scanStep: UInt64 = 1024

    /// Scans the log for the rest: the entries newer than the index, or all entries if there is no filter.
    mutating func scanLog(within budget: ScanBudget) throws {
        var budget = budget
        while page.mayRead, !budget.isSpent, let remaining = page.remaining {
            guard let ids = nextScanRange(in: remaining, within: &budget) else { continue }
            let first = ids.lowerBound
            var last = min(ids.upperBound, first + Self.scanStep - 1)
            if let block = snapshot.contents.directory.blocks(storedIn: first...last).first {
                guard block.index > first else {
                    skip(block, within: &budget)
                    continue
                }
                last = block.index - 1
            }
            while page.isSearch, exceeds(LogIndex(first)...LogIndex(last), bytes: page.searchBytesLeft) {
                last -= (last - first + 1) / 2
            }
            let read = try candidates(in: first...last, within: &budget)
            try take(read.entries, through: read.last)
        }
    }

    /// Reads entries from the newest down to the one after `floor`.
    mutating func scanLogBackwards(downTo floor: UInt64, within budget: ScanBudget) throws {
        var budget = budget
        // The log can only be read forwards, so each step reads only as much as the page is likely to need.
        var step = min(UInt64(page.query.limit) + 1, Self.scanStep)
        while page.mayRead, !budget.isSpent, let remaining = page.remaining, remaining.upperBound > floor {
            let unread = max(remaining.lowerBound, floor + 1)...remaining.upperBound
            guard let ids = nextScanRange(in: unread, within: &budget) else { continue }
            let last = ids.upperBound
            var first = max(ids.lowerBound, last - min(step, last) + 1)
            if let block = snapshot.contents.directory.blocks(storedIn: first...last).last {
                guard block.index < last else {
                    skip(block, within: &budget)
                    continue
                }
                first = block.index + 1
            }
            // A read that exceeds the byte limit lacks the newest entries, so it would spend the budget in vain.
            if exceeds(LogIndex(first)...LogIndex(last), bytes: min(ScanBudget.stepBytes, page.searchBytesLeft)) {
                step = (last - first + 1) / 2
                continue
            }
            let read = try candidates(in: first...last, within: &budget)
            guard read.last == last else {
                // The size was only an estimate, and these messages exceeded the byte limit after all.
                step = max(step / 2, 1)
                continue
            }
            step = min(step * 2, Self.scanStep)
            try take(read.entries.reversed(), through: first)
        }
    }

    /// Whether a range has several entries, and more than about this many bytes.
    func exceeds(_ range: ClosedRange<LogIndex>, bytes: Int) -> Bool {
        range.lowerBound < range.upperBound && log.bytes(of: range) > bytes
    }

    /// Reads the start of a range, up to `ScanBudget.stepBytes`.
    ///
    /// - Returns: the entries that may match, and the last id that was read.
    private mutating func candidates(in ids: ClosedRange<UInt64>, within budget: inout ScanBudget) throws
        -> (entries: [Entry], last: UInt64)
    {
        let first = LogIndex(ids.lowerBound)
        let last = LogIndex(ids.upperBound)
        guard page.screensPayloads else {
            let entries = try log.entries(from: first, through: last, bytesMax: ScanBudget.stepBytes)
            budget.spend(on: entries)
            return (entries, ids.lowerBound + UInt64(entries.count) - 1)
        }
        var entries: [Entry] = []
        let bytesBefore = budget.bytesLeft
        let lastRead = try log.scan(first...last, bytesMax: ScanBudget.stepBytes) { entry in
            budget.spend(onPayloadBytes: entry.payload.count)
            if entry.holdsCommand, try page.screen(entry.payload) { entries.append(entry) }
        }
        let count = first.distance(to: lastRead) + 1
        attributes?.recordRead(cost: AttributeFinder.cost(ofEntries: count, bytes: bytesBefore - budget.bytesLeft))
        return (entries, lastRead.rawValue)
    }

    /// Passes the entry that holds a block. It counts as an entry without bytes, which bounds the scan of a large log.
    private mutating func skip(_ block: Block, within budget: inout ScanBudget) {
        page.skip(to: block.index)
        budget.spend(onPayloadBytes: 0)
        attributes?.recordRead(cost: 1)
    }
}
