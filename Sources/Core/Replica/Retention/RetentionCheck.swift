package import Messaging
import TandemCoding
import TandemConsumers
package import TandemRaft
package import TandemStorage

/// Finds the prefix of the log that `PrefixRetention` may remove. Runs on the primary's disk thread.
package struct RetentionCheck: Sendable {
    let log: SegmentedLog
    /// The state after the applied entries; all of them are in the log.
    let broker: Broker
    let policy: RetentionPolicy
    /// The current time; nil if the clock may be wrong, which disables time-based deletion.
    let now: Timestamp?
    /// How long expired messages stay in the log.
    var expiredGracePeriod = Duration.zero
    /// Set if the policy has limits. Finding the retention hold visits every `keep` consumer, so the check does that.
    var consumers: ConsumerState?
    /// Set if `maxBytes` may delete messages that a `keep` consumer still needs.
    var unhandledScan: UnhandledScan?

    /// Finds the messages to delete, and counts those that a `keep` consumer has not handled.
    func run() throws -> DiskWork.Outcome {
        let heldAfter = consumers?.retentionHold?.after ?? .max
        let last = try excess(heldAfter: heldAfter)
        guard let last, var scan = unhandledScan else { return .excess(last) }
        scan.after = max(scan.after, heldAfter)
        let unhandled = try UnhandledMessages(scan, in: log, through: last)
        return .excess(unhandled.stoppedAt ?? last, unhandled: unhandled)
    }

    /// The last entry to delete; nil if there is none. Reads a few entries of the log.
    ///
    /// - Parameter heldAfter: consumers with `keep` need the messages after this entry. Only `maxBytes` and expiry may
    ///   delete those.
    /// - Throws: `StorageError` if an entry can't be read.
    func excess(heldAfter: UInt64 = .max) throws -> UInt64? {
        let cutoff = try PolicyCutoff(broker: broker, log: log).last(under: policy, now: now)
        var last = max(broker.floor, min(heldAfter, cutoff))
        if let most = policy.maxBytes { last = max(last, excess(overBytes: most)) }
        if let now {
            let stay = UInt64(expiredGracePeriod / .milliseconds(1))
            let milliseconds = now.millisecondsSinceEpoch
            last = try endOfExpired(
                after: last,
                at: Timestamp(millisecondsSinceEpoch: milliseconds - min(milliseconds, stay))
            )
        }
        last = try log.endOfBatch(atOrBefore: LogIndex(last), after: kept.lowerBound).rawValue
        if let first = broker.firstID, last >= first { return last }
        // Delete non-message entries only if that frees a segment, because each deletion itself adds such an entry.
        return (log.possibleBeginning(through: LogIndex(last))?.rawValue ?? 0) > broker.floor ? last : nil
    }

    /// One check examines at most this many entries and bytes for expiry, plus the rest of the current batch. The next
    /// check continues from there.
    private static let (expiredMax, expiredBytesMax) = (1 << 16, 128 << 20)
    /// The first read is small, because usually nothing has expired. Each further read is larger.
    private static let (bytesMin, bytesMax) = (4 << 10, 4 << 20)

    /// The end of the expired prefix of the log. Later expired messages stay until all earlier ones are deleted.
    private func endOfExpired(after first: UInt64, at now: Timestamp) throws(StorageError) -> UInt64 {
        var end = first
        // Start at the first message, because any number of records may precede it.
        guard var next = broker.nextID(after: first).map({ LogIndex($0) }) else { return end }
        var checked = 0
        var checkedBytes = 0
        var bytes = Self.bytesMin
        var isInBatch = false
        while next.rawValue <= broker.appliedIndex {
            // The first message has usually not expired, so the first read ends there.
            let through = min(broker.appliedIndex, checked == 0 ? max(next.rawValue, broker.firstID ?? 0) : .max)
            let entries = try log.entries(from: next, through: LogIndex(through), bytesMax: bytes)
            guard let last = entries.last else { return end }
            for entry in entries {
                if checked >= Self.expiredMax || checkedBytes >= Self.expiredBytesMax, !isInBatch { return end }
                checked = checked + 1
                checkedBytes = checkedBytes + entry.payload.count
                if isInBatch, entry.kind == .record, entry.index.rawValue == end + 1 { end += 1 }
                isInBatch = entry.continues
                guard entry.kind == .command else { continue }
                guard let expires = try? Command.expiry(of: entry.payload), expires <= now else { return end }
                end = entry.index.rawValue
            }
            next = last.index.next
            bytes = min(bytes * 4, Self.bytesMax)
        }
        return end
    }

    /// The entries to examine. The range starts at the last deleted entry.
    private var kept: ClosedRange<LogIndex> {
        let applied = LogIndex(broker.appliedIndex)
        return min(max(LogIndex(broker.floor), log.summary.base.index), applied)...applied
    }

    private func excess(overBytes most: UInt64) -> UInt64 {
        let first = kept.lowerBound.rawValue
        let last = kept.upperBound.rawValue
        let offset = partitionPoint(Int(last - first)) {
            log.bytes(after: first + UInt64($0), through: last) <= most
        }
        return first + UInt64(offset)
    }
}

extension SegmentedLog {
    /// The messages of a batch are deleted together, because they share an idempotency key.
    func endOfBatch(atOrBefore index: LogIndex, after first: LogIndex) throws(StorageError) -> LogIndex {
        var index = index
        while index > first, try entry(at: index).continues { index = index.previous }
        return index
    }

    /// Finds the last entry before the first message at or after `moment`. Timestamps never decrease along the log.
    ///
    /// - Parameter range: begins with the entry before the first one to check; all others are in the log.
    package func place(before moment: Timestamp, in range: ClosedRange<LogIndex>) throws(StorageError) -> LogIndex {
        let stamp = HybridTimestamp(millisecondsSinceEpoch: moment.millisecondsSinceEpoch)
        var earlier = range.lowerBound
        var later = range.upperBound.next
        while earlier.next < later {
            let middle = LogIndex(earlier.rawValue + (later.rawValue - earlier.rawValue) / 2)
            switch try lastStamp(after: earlier, through: middle) {
            // Other entries have no timestamp, so they are grouped with the preceding message.
            case nil: earlier = middle
            case (_, let found)? where found < stamp: earlier = middle
            case (let place, _)?: later = place
            }
        }
        return earlier
    }

    /// The last message or record in a part of the log, and its clock reading.
    package func lastStamp(
        after first: LogIndex,
        through last: LogIndex
    ) throws(StorageError) -> (LogIndex, HybridTimestamp)? {
        var index = last
        while index > first {
            let entry = try entry(at: index)
            if entry.kind.holdsClientData, let stamp = Command.stamp(of: entry.payload) { return (index, stamp) }
            index = index.previous
        }
        return nil
    }
}
