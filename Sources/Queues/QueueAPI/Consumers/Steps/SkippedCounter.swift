import Logging
package import TandemBroker
package import TandemConsumers
import TandemMessageQueries
import TandemNodeRuntime
import TandemSharedAPI
import TandemThreads

/// Counts the unread messages that a request will skip.
package struct SkippedCounter: AttemptPart {
    let step: ConsumerAttempt

    /// Counts the unread messages that a seek, a purge or a new filter will skip, because the replica can't.
    ///
    /// A count must never prevent the change. If a read fails, or half of the request's time is used, it is too low.
    ///
    /// - Parameters:
    ///   - last: later messages are not skipped.
    ///   - settings: the new settings. The messages that match their filter are not skipped.
    package func countSkipped(
        of name: ExactText,
        in snapshot: ConsumerSnapshot,
        through last: UInt64 = .max,
        changingTo settings: ConsumerSettings? = nil
    ) async -> Departures {
        guard let consumer = snapshot[name], consumer.isWatched || settings?.isMonitored == true else {
            return Departures()
        }
        // A new filter applies to no message of a draining consumer, not even to those that it has taken back.
        if settings != nil, consumer.isDraining { return Departures() }
        return await count(consumer, in: snapshot, through: last, except: settings?.filter).departures
    }

    /// Lists the unread jobs up to an id that lie before the frontier. Like a count, it may end early.
    func listUnread(of consumer: Consumer, in snapshot: ConsumerSnapshot, through last: UInt64) async -> UnreadJobs {
        let deadline = MonotonicInstant.now + (pending.answerBy - .now) / 2
        let end = min(last, snapshot.lanes(of: consumer).frontier, snapshot.log.applied)
        var list = UnreadJobs()
        list.through = snapshot.position(of: consumer)
        while list.through < end, list.jobs.count < UnreadJobs.countMax, .now < deadline {
            var query = MessageQuery.batch(consumer.filter, after: list.through, through: end)
            guard let page = try? await replica.nextPage(of: &query) else { break }
            list.jobs += page.filter { snapshot.isUnread($0, by: consumer) }.map { ($0.id, $0.lane) }
            list.through = query.after
        }
        return list
    }

    private func count(
        _ consumer: Consumer,
        in snapshot: ConsumerSnapshot,
        through last: UInt64,
        except filter: MessageFilter? = nil,
        hidesExcess: Bool = false
    ) async -> (departures: Departures, isExact: Bool) {
        guard caller.mayConsume(consumer.settings.filter), snapshot.mayHaveUnread(consumer) else {
            return (Departures(), true)
        }
        let deadline = MonotonicInstant.now + (pending.answerBy - .now) / 2
        let reader = BacklogReader(
            replica: replica,
            snapshot: snapshot,
            patienceEnd: deadline,
            hidesExcess: hidesExcess
        )
        var count = SkippedCount(reader: reader, consumer: consumer, last: last, newFilter: filter)
        do {
            try await count.run()
            return (count.departures, true)
        } catch {
            node.logger.warning(
                "failed to count all skipped messages, so the consumer's totals are too low",
                metadata: ["consumer": "\(consumer.name.text)", "reason": "\(error)"]
            )
            return (count.departures, false)
        }
    }

    /// Adds the expired and hidden messages that an ack with `through` will pass to the totals. Other acks continue at
    /// once.
    func countLost(of name: ExactText, through: UInt64?, then next: @escaping @Sendable (Departures) -> Void) {
        guard let through else { return next(Departures()) }
        step.onPrimary {
            step.settings(of: name) { settings in
                let isWatched = settings?.keep == true || replica.recentConsumers[name]?.isWatched == true
                guard isWatched else { return next(Departures()) }
                step.runAsync { next(await countLost(of: name, in: try await step.snapshot(), through: through)) }
            }
        }
    }

    private func countLost(of name: ExactText, in snapshot: ConsumerSnapshot, through last: UInt64) async -> Departures
    {
        guard let consumer = snapshot[name], consumer.isWatched else { return Departures() }
        // Count the visible ones first, so that a message that expires in between is not taken for a hidden one.
        let visible =
            snapshot.isLimited(consumer) ? await count(consumer, in: snapshot, through: last, hidesExcess: true) : nil
        let stored = await count(consumer, in: snapshot, through: last).departures
        let totals = snapshot.departures(of: name)
        var lost = Departures(expired: totals.expired + stored.expired)
        if let visible, visible.isExact {
            let replays = await HiddenJobs(of: consumer, in: snapshot, step).countReplays(through: last)
            lost.dropped = totals.dropped + stored.skipped - min(stored.skipped, visible.departures.skipped + replays)
        }
        return lost
    }
}

/// One count of skipped messages. After an error, `departures` is a lower bound.
private struct SkippedCount {
    /// With more lanes, one scan of the messages is faster than a search of the index for each lane.
    private static let searchedLanesMax: Int = 5000
    /// One search of the index returns at most this many ids.
    private static let stepMax: Int = 500_000

    let reader: BacklogReader
    let consumer: Consumer
    let last: UInt64
    let newFilter: MessageFilter?
    var departures = Departures()

    /// A new filter does not apply to the messages before a cutover.
    private var unaffectedThrough: UInt64 { newFilter == nil ? 0 : consumer.lastCutover }

    mutating func run() async throws {
        let (frontier, cursors) = reader.snapshot.lanes(of: consumer)
        let filter = consumer.settings.filter
        let isIndexed = consumer.filter.needsOnlyNames && newFilter?.needsOnlyNames != false
        guard isIndexed, cursors.count <= Self.searchedLanesMax else {
            return try await scan(after: max(unaffectedThrough, min(frontier, cursors.first?.after ?? frontier)))
        }
        let shared = newFilter.flatMap(filter.intersection)
        let lanes = cursors.map { reader.query(for: consumer, in: $0, through: frontier) }
        for var query in [reader.query(for: consumer, after: frontier)] + lanes {
            query.through = min(query.through, last)
            query.after = max(query.after, unaffectedThrough)
            if query.after < query.through { try await search(query, except: shared) }
        }
    }

    private func requireTimeLeft() throws { if reader.patienceEnd <= .now { throw OutOfTime() } }

    private mutating func scan(after: UInt64) async throws {
        let now = reader.replica.time
        var query = reader.query(for: consumer, after: after).includingExpired
        query.through = min(query.through, last)
        query.limit = ConsumerLimits.batchMax
        query.bytesMax = CandidateRead.bytesMax
        while query.after < query.through {
            try requireTimeLeft()
            for message in try await reader.replica.nextPage(of: &query) where newFilter?.matches(message) != true {
                guard reader.snapshot.isUnread(message, by: consumer) else { continue }
                if message.hasExpired(at: now) { departures.expired += 1 } else { departures.skipped += 1 }
            }
        }
    }

    /// Splits the range if it has too many messages for one search.
    private mutating func search(_ range: MessageQuery, except shared: MessageFilter?) async throws {
        var query = range
        query.limit = Self.stepMax
        guard try await !add(query, except: shared) else { return }
        // A step of this many ids can't reach the limit.
        let safeStep = UInt64(Self.stepMax - 1)
        var step = safeStep
        while query.after < range.through {
            let before = departures
            query.through = min(query.after + step, range.through)
            guard try await add(query, except: shared) else {
                step = max(step / 2, safeStep)
                continue
            }
            query.after = query.through
            // Speed up across the ids that a recovery has skipped.
            step = departures == before ? 2 * step : safeStep
        }
    }

    /// Adds nothing and returns false if the query reaches its limit.
    private mutating func add(_ query: MessageQuery, except shared: MessageFilter?) async throws -> Bool {
        var query = query
        // Counts that are subtracted must agree on which messages have expired.
        if shared != nil { query.time = reader.replica.time }
        var stored = try await count(query.includingExpired)
        guard stored < query.limit else { return false }
        guard stored > 0 else { return true }
        // Count what is subtracted first, so that a deletion between two counts can't make a total too high.
        var kept = (stored: 0, live: 0)
        if let shared {
            var remaining = query
            remaining.filter = shared
            kept.stored = try await count(remaining.includingExpired)
            kept.live = try await count(remaining)
        }
        var live = try await count(query)
        // What compaction has removed between the two counts has not expired.
        if live < stored { stored = try await count(query.includingExpired) }
        stored -= kept.stored
        live -= kept.live
        // A message can be deleted between two counts.
        departures.skipped += UInt64(clamping: min(live, stored))
        departures.expired += UInt64(clamping: stored - live)
        return true
    }

    private func count(_ query: MessageQuery) async throws -> Int {
        try requireTimeLeft()
        let result = try await reader.count(query)
        guard result.stoppedAt == nil else { throw OutOfTime() }
        return result.count
    }
}
