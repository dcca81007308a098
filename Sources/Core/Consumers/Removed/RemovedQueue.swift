package import TandemBroker
import TandemCoding
import TandemCollections

/// What the state remembers of a removed queue, so that no later queue repeats its jobs. Since format 8.
///
/// It protects no message from retention, and limits no sender. The queue's former filters continue its cleanup.
/// Cleanups spare the jobs that it has not handled. Once other queues continue it, its periods say that it drains.
package struct RemovedQueue: Sendable {
    /// When it was removed. No other one has this stamp.
    package let ended: HybridTimestamp
    /// Of its settings, only the filter and the cleanup remain.
    package var consumer: Consumer
    var lanes = LaneCursors()
    var open = OpenMessages()

    /// It has neither leased nor skipped any message after this id.
    package var lastPassed: UInt64 {
        let lastRewound = consumer.periods.stored.last { !$0.exceptions.isEmpty }?.through ?? 0
        return max(consumer.after, lanes.frontier, lastRewound)
    }

    /// Whether a message is one of its jobs, and is unread or open.
    func awaits(_ id: UInt64, _ envelope: Envelope) -> Bool {
        let isUnread = id > max(consumer.after, lanes.unreadAfter(in: envelope.lane))
        return (isUnread && consumer.filter.matches(envelope, id: id)) || open[id] != nil
    }

    package var hasOpen: Bool { !open.isEmpty }
    var hasRetries: Bool { open.counts.total > open.counts.dead }

    /// False if it has no unhandled job that the filter matches.
    package func mayHaveJobs(matching filter: MessageFilter) -> Bool {
        !open.isEmpty || consumer.mayGet(MessageSet(filter), after: consumer.after)
    }

    /// False if it has no open job, and has given up no message that it has left unread. A later queue with its name
    /// then takes over all of its jobs by getting its remaining route.
    var mayNeedRestoring: Bool {
        guard consumer.isDraining, open.isEmpty else { return true }
        guard let givenUp = MessageSet(consumer.settings.filter).subtracting(consumer.routed) else { return false }
        return consumer.mayGet(givenUp, after: consumer.after)
    }

    /// An upper bound, which includes the counts of the lists that the state's earlier versions add.
    var encodedSize: Int {
        var head: [UInt8] = []
        head.append(consumer: consumer)
        return 160 + head.count + consumer.periods.stored.encodedSize + lanes.byteCount + open.detailedBytes
            + open.packed.encodedSize
    }
}

extension [UInt8] {
    mutating func append(removed: RemovedQueue) {
        append(littleEndian: removed.ended.rawValue)
        append(consumer: removed.consumer)
        append(periods: removed.consumer.periods.stored)
        append(littleEndian: removed.lanes.frontier)
        append(cursors: removed.lanes.byPosition.lazy.map { $0.key })
        append(list: removed.open.detailed) { $0.append(open: $1.value) }
        removed.open.packed.encode(into: &self)
    }
}

extension ByteReader {
    mutating func removedQueue() throws(ByteCodingError) -> RemovedQueue {
        var removed = try RemovedQueue(ended: stamp(), consumer: consumer())
        removed.consumer.periods = Periods(stored: try periods())
        let frontier = try id()
        removed.lanes.move(try cursors(), frontier: frontier)
        for message in try openMessages() { removed.open.set(message) }
        removed.open.packed = try PackedMessages(from: &self)
        return removed
    }
}
