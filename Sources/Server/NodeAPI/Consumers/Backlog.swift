import Consumers
import HTTPAPI
import MessageQueries
import Messaging
import Synchronization
import Threads

/// The messages of a consumer that wait for a worker.
struct Backlog: Sendable {
    static let unreadMax = 100_000

    var consumer: Consumer
    /// The messages that were never leased, counted up to `unreadMax`.
    var unread = 0
    /// Whether the count of unread messages ran out of time.
    var isLowerBound = false
    /// How long the oldest message has been available: since it was stored, or since its retry became due. If the
    /// search for it ran out of time, the first message that was not checked stands in for it.
    var ageSeconds: UInt64 = 0

    var count: Int { unread + consumer.counts.waiting }
    /// Whether the consumer certainly has no backlog.
    var isEmpty: Bool { count == 0 && !isLowerBound }
}

/// Measures backlogs with the message index, so that the result does not depend on any worker or primary.
final class BacklogReader: Sendable {
    typealias Completion<Value> = @Sendable (Result<Value, ReadFailure>) -> Void

    /// Collects backlogs across threads without copying the list at each step.
    private final class Results: Sendable {
        private let backlogs = Mutex<[Backlog]>([])

        var all: [Backlog] { backlogs.withLock { $0 } }

        func append(_ more: [Backlog]) { backlogs.withLock { $0 += more } }
    }

    let replica: any ReplicaService
    let snapshot: ConsumerSnapshot
    /// Until then, a count that stops early is continued. All consumers of a request share this time.
    private let patienceEnd = MonotonicInstant.now + .seconds(1)

    init(replica: any ReplicaService, snapshot: ConsumerSnapshot) {
        self.replica = replica
        self.snapshot = snapshot
    }

    /// The maximum number of empty pages to read. A page can be empty if many messages have expired.
    private static let emptyPagesMax = 4
    /// Each lane takes one search of the index.
    static let lanesCountedMax: Int = 200

    /// Measures one consumer at a time, so that clients' reads never queue behind many of them.
    ///
    /// - Parameter deadline: ends the list early, but not before its first consumer.
    func backlogs(
        of consumers: ArraySlice<Consumer>,
        until deadline: MonotonicInstant? = nil,
        completion: @escaping Completion<[Backlog]>
    ) {
        append(consumers, to: Results(), until: deadline, completion: completion)
    }

    private func append(
        _ consumers: ArraySlice<Consumer>,
        to results: Results,
        until deadline: MonotonicInstant?,
        completion: @escaping Completion<[Backlog]>
    ) {
        var remaining = consumers
        while true {
            let upToDate = remaining.prefix { !snapshot.mayHaveUnread($0) }
            results.append(upToDate.map { aged(Backlog(consumer: $0), oldestUnread: nil) })
            remaining = remaining.dropFirst(upToDate.count)
            let isLate = deadline.map { $0 <= .now } == true && !results.all.isEmpty
            guard let next = remaining.popFirst(), !isLate else { return completion(.success(results.all)) }
            // Of this loop and the completion, the later one continues. The stack then stays flat if reads end at once.
            let hasOtherEnded = Atomic(false)
            measure(next) { [self, remaining] result in
                switch result {
                case .failure(let failure): completion(.failure(failure))
                case .success(let backlog):
                    results.append([backlog])
                    guard hasOtherEnded.exchange(true, ordering: .acquiringAndReleasing) else { return }
                    append(remaining, to: results, until: deadline, completion: completion)
                }
            }
            guard hasOtherEnded.exchange(true, ordering: .acquiringAndReleasing) else { return }
        }
    }

    /// Exact for up to `lanesCountedMax` lanes. Beyond that, it extrapolates from a sample of the younger lanes.
    ///
    /// - Parameter completion: also gets the query for the oldest message, unless there certainly is none.
    func countUnread(of consumer: Consumer, completion: @escaping Completion<(backlog: Backlog, oldest: MessageQuery?)>)
    {
        let (frontier, cursors) = snapshot.lanes(of: consumer)
        let oldest: ArraySlice<LaneCursor> = cursors.prefix(Self.lanesCountedMax / 2)
        let others: ArraySlice<LaneCursor> = cursors.dropFirst(oldest.count)
        let step: Int = (others.count - 1) / (Self.lanesCountedMax / 2) + 1
        let sample: [LaneCursor] = stride(from: others.startIndex, to: others.endIndex, by: step).map { others[$0] }
        let queries: [MessageQuery] =
            [query(for: consumer, after: frontier)]
            + (oldest + sample).map { query(for: consumer, in: $0, through: frontier) }
        count(queries[...]) { result in
            completion(
                result.map { counts in
                    let exact = counts.dropLast(sample.count).reduce(0) { $0 + $1.count }
                    let sampled = counts.suffix(sample.count).reduce(0) { $0 + $1.count }
                    var backlog = Backlog(consumer: consumer)
                    backlog.unread = min(exact + sampled * others.count / max(sample.count, 1), Backlog.unreadMax)
                    backlog.isLowerBound = counts.contains { $0.stoppedAt != nil }
                    return (backlog, Self.queryForOldest(among: queries, counts))
                }
            )
        }
    }

    private static func queryForOldest(among queries: [MessageQuery], _ counts: [MessageCount]) -> MessageQuery? {
        let candidates = zip(queries, counts).filter { $1.count > 0 || $1.stoppedAt != nil }
        guard let (counted, found) = candidates.min(by: { $0.1.emptyThrough < $1.1.emptyThrough }) else { return nil }
        var query = found.count > 0 ? counted : MessageQuery(after: 0, through: counted.through, limit: 1)
        query.after = found.emptyThrough
        query.limit = 1
        return query
    }

    /// Runs the counts one at a time.
    func count(
        _ queries: ArraySlice<MessageQuery>,
        after counts: [MessageCount] = [],
        completion: @escaping Completion<[MessageCount]>
    ) {
        guard let next = queries.first else { return completion(.success(counts)) }
        count(next) { [self] result in
            switch result {
            case .success(let found): count(queries.dropFirst(), after: counts + [found], completion: completion)
            case .failure(let failure): completion(.failure(failure))
            }
        }
    }

    /// Counts in bounded steps, between which other reads get the thread.
    func count(
        _ query: MessageQuery,
        adding earlier: MessageCount? = nil,
        completion: @escaping Completion<MessageCount>
    ) {
        replica.count(query) { [self] result in
            guard case .success(let step) = result else { return completion(result) }
            var total = step
            if let earlier, earlier.count > 0 {
                total.count += earlier.count
                total.emptyThrough = earlier.emptyThrough
            }
            guard let stop = step.stoppedAt, stop > query.after, .now < patienceEnd else {
                return completion(.success(total))
            }
            var rest = query
            rest.after = stop
            rest.limit -= step.count
            count(rest, adding: total, completion: completion)
        }
    }

    private func measure(_ consumer: Consumer, completion: @escaping Completion<Backlog>) {
        countUnread(of: consumer) { [self] result in
            guard case .success(let counted) = result, let oldest = counted.oldest else {
                return completion(result.map { aged($0.backlog, oldestUnread: nil) })
            }
            findOldest(oldest, pagesLeft: Self.emptyPagesMax) { [self] result in
                completion(result.map { aged(counted.backlog, oldestUnread: $0) })
            }
        }
    }

    private func findOldest(_ query: MessageQuery, pagesLeft: Int, completion: @escaping Completion<Timestamp?>) {
        replica.page(query) { [self] result in
            switch result {
            case .success(let page) where page.messages.isEmpty && page.more && pagesLeft > 0:
                // The last page settles for the first message that was not checked.
                var next = pagesLeft > 1 ? query : MessageQuery(after: 0, through: query.through, limit: 1)
                next.after = page.scannedThrough
                findOldest(next, pagesLeft: pagesLeft - 1, completion: completion)
            case .success(let page): completion(.success(page.messages.first?.timestamp))
            // Don't fail while the index is rebuilt. The age, like the count, is then too low.
            case .failure(.indexing): completion(.success(nil))
            case .failure(let failure): completion(.failure(failure))
            }
        }
    }

    func query(for consumer: Consumer, after: UInt64) -> MessageQuery {
        MessageQuery(consumer.settings.filter, after: after, through: snapshot.log.applied, limit: Backlog.unreadMax)
    }

    func query(for consumer: Consumer, in cursor: LaneCursor, through: UInt64 = .max) -> MessageQuery {
        var query: MessageQuery = query(for: consumer, after: cursor.after)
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
