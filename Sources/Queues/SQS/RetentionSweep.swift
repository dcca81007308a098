import Logging
import TandemBroker
import TandemConsumers
import TandemQueueAPI

/// Deletes the SQS messages that are older than their queue's current `MessageRetentionPeriod`, on the primary.
///
/// A stored expiry can't change, so each message has the longest one. A queue is read only when its oldest message may
/// have reached the period.
struct RetentionSweep {
    private struct Progress {
        /// Whether the sweep has left the handled messages up to `after` alone.
        let skipsHandled: Bool
        /// No message up to this id is left to delete.
        var after: UInt64 = 0
        /// No remaining message is older.
        var oldest = Timestamp(millisecondsSinceEpoch: 0)
    }

    private let node: BackgroundAccess
    private let logger: Logger
    private var progress: [ExactText: Progress] = [:]

    private static let pause: Duration = .seconds(1)
    /// A round visits every queue, so it runs less often if there are thousands.
    private static let pausePerQueue: Duration = .microseconds(500)

    init(node: BackgroundAccess, logger: Logger) {
        self.node = node
        self.logger = logger
    }

    mutating func run() async {
        while !node.isStopping, !Task.isCancelled {
            let hasMore = await sweep()
            if !hasMore { try? await Task.sleep(for: Self.pause + Self.pausePerQueue * progress.count) }
        }
    }

    /// Handles one page of each queue that is due. Returns whether another round is due at once.
    private mutating func sweep() async -> Bool {
        let snapshot = node.recentConsumers
        let periods = node.isPrimary ? Self.periods(in: snapshot) : [:]
        progress = progress.filter { periods[$0.key] != nil }
        var hasMore = false
        for (name, period) in periods {
            let skipsHandled = Self.skipsHandled(of: name, in: snapshot)
            if progress[name]?.skipsHandled != skipsHandled { progress[name] = Progress(skipsHandled: skipsHandled) }
            guard let current = progress[name] else { continue }
            let isDue = Expiry.after(period).moment(since: current.oldest) <= node.now
            guard isDue, current.after < snapshot.log.lastMessage else { continue }
            do {
                if try await sweepPage(of: name, period: period, in: snapshot) { hasMore = true }
            } catch {
                logger.debug(
                    "can't apply the retention period of an SQS queue; retrying",
                    metadata: ["queue": "\(name.text)", "reason": "\(error)"]
                )
            }
        }
        return hasMore
    }

    /// A dead-letter queue keeps its messages at least as long as each of its sources would.
    private static func periods(in snapshot: ConsumerSnapshot) -> [ExactText: Duration] {
        let queues = snapshot.monitored().compactMap { Queue($0, snapshot[$0]?.settings) }
        var periods = Dictionary(uniqueKeysWithValues: queues.map { ($0.name, Duration.seconds($0[.retention])) })
        for source in queues {
            guard let target = source.settings.deadTo, let own = periods[target] else { continue }
            periods[target] = max(own, .seconds(source[.retention]))
        }
        return periods
    }

    /// A queue with a cleanup leaves its handled messages to compaction, because their deleted ids would fill the
    /// state. A quota replaces the cleanup, and without `untilHandled`, only a deletion frees their part of it.
    private static func skipsHandled(of name: ExactText, in snapshot: ConsumerSnapshot) -> Bool {
        if let rule = snapshot.log.contents.compaction.rules.rule(for: name.text), rule.isQuota, !rule.untilHandled {
            return false
        }
        return snapshot[name]?.settings.removeHandled != nil
    }

    /// Returns whether the next page is due too.
    private mutating func sweepPage(of name: ExactText, period: Duration, in snapshot: ConsumerSnapshot) async throws
        -> Bool
    {
        guard let queue = snapshot[name], let current = progress[name] else { return false }
        let (now, applied) = (node.now, snapshot.log.applied)
        let filter = MessageFilter(recipient: name.text, sender: Queue.sender)
        let skipsHandled = current.skipsHandled
        let after = max(current.after, skipsHandled ? snapshot.state.retentionHold(of: name) : 0)
        let page = try await node.page(of: filter, after: after, through: applied)
        func end(of message: Message) -> Timestamp { Expiry.after(period).moment(since: message.timestamp) }
        // A message without an expiry was sent through the native API.
        let messages = page.messages.filter {
            $0.expires != nil && !(skipsHandled && snapshot.isHandled($0, by: queue))
        }
        let due = messages.prefix { end(of: $0) <= now }.map { MessageDeletion($0, expires: end(of: $0)) }
        let count = due.isEmpty ? 0 : try await delete(due, of: name, period: period, readAt: applied)
        if count < messages.count {
            progress[name]?.after = messages[count].id - 1
            progress[name]?.oldest = messages[count].timestamp
            return count > 0 && count < due.count
        }
        progress[name]?.after = page.scannedThrough
        if !page.more { progress[name]?.oldest = now }
        return page.more && page.scannedThrough > after
    }

    /// Returns how many of the first messages are deleted. The next round retries the others.
    private func delete(_ due: [MessageDeletion], of name: ExactText, period: Duration, readAt: UInt64) async throws
        -> Int
    {
        // The period may just have been raised.
        guard let queue = Queue(name, try await node.currentConsumers()?[name]?.settings),
            .seconds(queue[.retention]) <= period
        else { return 0 }
        return try await node.delete(due, readAt: readAt)
    }
}
