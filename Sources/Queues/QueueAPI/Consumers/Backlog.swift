import TandemBroker
import TandemConsumers
import TandemMessageQueries
import TandemThreads

/// The messages of a consumer that wait for a worker.
struct Backlog: Sendable {
    static let unreadMax = 100_000

    var consumer: Consumer
    /// The messages that were never leased, counted up to `unreadMax`.
    var unread = 0
    /// Whether the count of unread messages ran out of time, or reached `unreadMax`.
    var isLowerBound = false
    /// How long the oldest message has been available: since it was stored, or since its retry became due. If the
    /// search for it ran out of time, the first message that was not checked stands in for it.
    var ageSeconds: UInt64 = 0
    /// The stored total of expired messages, plus the unread ones that have expired but are still stored. Zero if there
    /// are none of the latter.
    var expired: UInt64 = 0

    var count: Int { unread + consumer.counts.waiting }
    /// Whether the consumer certainly has no backlog.
    var isEmpty: Bool { count == 0 && !isLowerBound }
}

/// Measures backlogs with the message index, so that the result does not depend on any worker or primary.
struct BacklogReader: Sendable {
    let replica: any QueueReplica
    let snapshot: ConsumerSnapshot
    /// Until then, a count that stops early is continued. All consumers of a request share this time.
    var patienceEnd: MonotonicInstant = .now + .seconds(1)
    /// Whether to omit the messages beyond a limit even for a queue.
    var hidesExcess: Bool = false

    /// The maximum number of empty pages to read. A page can be empty if many messages have expired.
    private static let emptyPagesMax = 4
    /// Each lane takes one search of the index.
    static let lanesCountedMax: Int = 200

    /// Measures one consumer at a time, so that clients' reads never queue behind many of them.
    ///
    /// - Parameter deadline: ends the list early, but not before its first consumer.
    func backlogs(of consumers: [Consumer], until deadline: MonotonicInstant? = nil) async throws -> [Backlog] {
        var backlogs: [Backlog] = []
        for consumer in consumers {
            guard snapshot.mayHaveUnread(consumer) else {
                backlogs.append(aged(Backlog(consumer: consumer), oldestUnread: nil))
                continue
            }
            if let deadline, deadline <= .now, !backlogs.isEmpty { break }
            let (counted, oldest) = try await countUnread(of: consumer)
            var backlog = counted
            backlog.expired = try await countExpired(besides: counted)
            if try await hasHidden(besides: counted) { backlog.consumer.gap = true }
            backlogs.append(aged(backlog, oldestUnread: try await findOldest(oldest)))
        }
        return backlogs
    }

    /// Whether a limit hides unread messages of a consumer that has no totals to count them in.
    private func hasHidden(besides backlog: Backlog) async throws -> Bool {
        let consumer = backlog.consumer
        guard !consumer.isWatched, snapshot.isLimited(consumer) else { return false }
        guard !backlog.isLowerBound else { return false }
        let stored = try await countUnread(of: consumer) { query in
            var all = query
            all.excess = .included
            all.limit = backlog.unread + 1
            return all
        }
        return stored.backlog.unread > backlog.unread
    }

    private func countExpired(besides backlog: Backlog) async throws -> UInt64 {
        let consumer = backlog.consumer
        guard consumer.isWatched, !backlog.isLowerBound else { return 0 }
        let stored = try await countUnread(of: consumer) { $0.includingExpired }.backlog.unread
        guard stored > backlog.unread else { return 0 }
        return snapshot.departures(of: consumer.name).expired + UInt64(stored - backlog.unread)
    }

    /// Exact for up to `lanesCountedMax` lanes. Beyond that, it extrapolates from a sample of the younger lanes.
    ///
    /// - Returns: also the query for the oldest message, unless there certainly is none.
    func countUnread(of consumer: Consumer, adjusting adjust: (MessageQuery) -> MessageQuery = { $0 })
        async throws
        -> (backlog: Backlog, oldest: MessageQuery?)
    {
        let (frontier, cursors) = snapshot.lanes(of: consumer)
        let oldest = cursors.prefix(Self.lanesCountedMax / 2)
        let others = cursors.dropFirst(oldest.count)
        let step = (others.count - 1) / (Self.lanesCountedMax / 2) + 1
        let sample = stride(from: others.startIndex, to: others.endIndex, by: step).map { others[$0] }
        let queries =
            [query(for: consumer, after: frontier)]
            + (oldest + sample).map { query(for: consumer, in: $0, through: frontier) }
        var counts: [MessageCount] = []
        for query in queries { counts.append(try await count(adjust(query))) }
        let exact = counts.dropLast(sample.count).reduce(0) { $0 + $1.count }
        let sampled = counts.suffix(sample.count).reduce(0) { $0 + $1.count }
        var backlog = Backlog(consumer: consumer)
        backlog.unread = min(exact + sampled * others.count / max(sample.count, 1), Backlog.unreadMax)
        backlog.isLowerBound = backlog.unread == Backlog.unreadMax || counts.contains { $0.stoppedAt != nil }
        return (backlog, Self.queryForOldest(among: queries, counts))
    }

    private static func queryForOldest(among queries: [MessageQuery], _ counts: [MessageCount]) -> MessageQuery? {
        let candidates = zip(queries, counts).filter { $1.count > 0 || $1.stoppedAt != nil }
        guard let (counted, found) = candidates.min(by: { $0.1.emptyThrough < $1.1.emptyThrough }) else { return nil }
        var query = found.count > 0 ? counted : MessageQuery(after: 0, through: counted.through, limit: 1)
        query.after = found.emptyThrough
        query.limit = 1
        return query
    }

    /// Counts in bounded steps, between which other reads get the thread.
    func count(_ query: MessageQuery) async throws -> MessageCount {
        var rest = query
        var earlier: MessageCount?
        while true {
            let step = try await awaiting { replica.count(rest, completion: $0) }.get()
            var total = step
            if let earlier, earlier.count > 0 {
                total.count += earlier.count
                total.emptyThrough = earlier.emptyThrough
            }
            guard let stop = step.stoppedAt, stop > rest.after, .now < patienceEnd else { return total }
            rest.after = stop
            rest.limit -= step.count
            earlier = total
        }
    }

    private func findOldest(_ query: MessageQuery?) async throws -> Timestamp? {
        guard var query else { return nil }
        do {
            var page = try await replica.page(query)
            for number in 1...Self.emptyPagesMax where page.messages.isEmpty && page.more {
                // The last page settles for the first message that was not checked.
                if number == Self.emptyPagesMax { query = MessageQuery(after: 0, through: query.through, limit: 1) }
                query.after = page.scannedThrough
                page = try await replica.page(query)
            }
            return page.messages.first?.timestamp
        } catch ReadFailure.indexing {
            // Don't fail while the index is rebuilt. The age, like the count, is then too low.
            return nil
        }
    }

    func query(for consumer: Consumer, after: UInt64) -> MessageQuery {
        let filter = consumer.filter
        var query = MessageQuery(filter, after: after, through: snapshot.log.applied, limit: Backlog.unreadMax)
        // A queue's job stays in its backlog until it is counted as dropped.
        query.excess = hidesExcess || !consumer.isWatched ? .hidden : .included
        return query
    }

    func query(for consumer: Consumer, in cursor: LaneCursor, through: UInt64 = .max) -> MessageQuery {
        var query = query(for: consumer, after: cursor.after)
        query.through = min(query.through, through)
        query.lane = cursor.lane
        return query
    }

    private func aged(_ backlog: Backlog, oldestUnread: Timestamp?) -> Backlog {
        let times = [oldestUnread, snapshot.earliestRetry(of: backlog.consumer)]
        guard let oldest = times.compactMap({ $0 }).min() else { return backlog }
        let now = max(replica.time, oldest)
        var backlog = backlog
        backlog.ageSeconds = (now.millisecondsSinceEpoch - oldest.millisecondsSinceEpoch) / 1000
        return backlog
    }
}

extension MessageQuery {
    /// Unlike with `withExpired`, deleted messages stay hidden.
    var includingExpired: MessageQuery {
        var query = self
        query.time = Timestamp(millisecondsSinceEpoch: 0)
        return query
    }
}
