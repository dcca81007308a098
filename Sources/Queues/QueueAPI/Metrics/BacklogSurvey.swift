import Logging
import Synchronization
import TandemBroker
import TandemConsumers
import TandemSharedAPI
import TandemThreads

/// Keeps the `BacklogTable` current, at a cost that does not grow with the number of consumers.
///
/// A request starts a round in the background. A round measures the consumers that have their own time series, and then
/// continues a pass over all consumers, which computes the totals and updates that selection.
final class BacklogSurvey: Sendable {
    private struct State {
        var isRunning = false
        /// The remaining time budget for rounds. It refills over time, and is negative after a round that took too
        /// long.
        var credit = BacklogSurvey.creditMax
        var creditedAt = MonotonicInstant.now
        /// The table's metrics as text, so that an HTTP thread only copies it.
        var rendered = MetricsText()
        var recipients: Set<ExactText> = []
    }

    /// Rounds may use at most 1/`timeShare` of the time.
    private static let timeShare = 50
    private static let creditMax = Duration.seconds(2)
    /// Limits the debt, so that a round delayed by a stalled disk suspends the survey for less than a minute.
    private static let creditMin = Duration.seconds(-1)
    private static let pageSize = 250

    private let replica: any QueueReplica
    private let activity: ConsumerActivity
    private let logger: Logger
    private let state = Mutex(State())
    private let measurements = Mutex(BacklogTable())

    init(replica: any QueueReplica, activity: ConsumerActivity, logger: Logger) {
        self.replica = replica
        self.activity = activity
        self.logger = logger
    }

    /// The results of the latest round.
    var latest: MetricsText { state.withLock { $0.rendered } }

    /// The recipients that the queues in `latest` name exactly. Metrics name no others, which may be people.
    var recipients: Set<ExactText> { state.withLock { $0.recipients } }

    var table: BacklogTable { measurements.withLock { $0 } }

    /// Updates `table` with backlogs that a request has measured.
    func record(_ backlogs: [Backlog]) { measurements.withLock { $0.record(backlogs, at: replica.time) } }

    /// Starts a round, and calls `completion` once the series are current. If a round is running or the survey has used
    /// its share of the time, calls it at once.
    func refresh(completion: @escaping @Sendable () -> Void) {
        guard let deadline = beginRound() else { return completion() }
        Task.immediate { [self] in
            let snapshot = await snapshot()
            let permanent = activity.histories.workQueues.union(monitored(in: snapshot))
            measurements.withLock { $0.series.setPermanent(permanent) }
            let names = measurements.withLock { $0.series.names }
            // If a read fails, the series keep their last measurement.
            record(await measure(names.compactMap { snapshot[$0] }, in: snapshot) ?? [])
            var hasEnded = await continuePass(in: snapshot, until: deadline, isFirstPage: true)
            completion()
            while !hasEnded { hasEnded = await continuePass(in: self.snapshot(), until: deadline, isFirstPage: false) }
        }
    }

    /// The consumers with `keep` or `push`, and then the job queues with a recent loss.
    private func monitored(in snapshot: ConsumerSnapshot) -> Set<ExactText> {
        var names = Set(snapshot.monitored().prefix(BacklogSeries.monitoredMax))
        let now = replica.time
        for name in snapshot.withDepartures where names.count < BacklogSeries.monitoredMax {
            guard snapshot[name]?.isJobQueue == true else { continue }
            if !snapshot.departures(of: name).attention(at: now).isEmpty { names.insert(name) }
        }
        return names
    }

    private func snapshot() async -> ConsumerSnapshot {
        (try? await awaiting { replica.consumerSnapshot(completion: $0) }) ?? ConsumerSnapshot()
    }

    /// Returns the time by which the round should end, or nil if none may start.
    private func beginRound() -> MonotonicInstant? {
        state.withLock { state in
            guard !state.isRunning else { return nil }
            let now = MonotonicInstant.now
            state.credit = min(state.credit + (now - state.creditedAt) / Self.timeShare, Self.creditMax)
            state.creditedAt = now
            state.isRunning = state.credit > .zero
            return state.isRunning ? now + state.credit : nil
        }
    }

    /// Measures one page, and returns whether the round has ended.
    ///
    /// - Parameter isFirstPage: a scrape waits for the first page of a round, so its results are rendered at once.
    private func continuePass(in snapshot: ConsumerSnapshot, until deadline: MonotonicInstant, isFirstPage: Bool) async
        -> Bool
    {
        let (cursor, series) = measurements.withLock { ($0.cursor, $0.series) }
        let page = snapshot.consumers(after: cursor, limit: Self.pageSize)
        let isLastPage = page.count < Self.pageSize
        // The round has already measured the consumers with series.
        let known = page.map(\.name).filter(series.contains)
        let measured = await measure(page.filter { !series.contains($0.name) }, in: snapshot)
        let now = replica.time
        measurements.withLock { table in
            let ranked = table.backlogs(of: series.ranked, in: snapshot)
            table.series.rank(ranked + (measured ?? []))
            guard let measured else { return }
            let backlogs = measured + table.backlogs(of: known, in: snapshot)
            table.addToPass(backlogs, nextAfter: isLastPage ? nil : page.last?.name, at: now)
        }
        let endsRound = measured == nil || isLastPage || deadline <= .now
        if endsRound || isFirstPage {
            let table = table
            let text = MetricsText(table, in: snapshot, at: replica.time)
            let recipients = Set(table.series.names.flatMap { snapshot[$0]?.settings.filter.recipientNames ?? [] })
            state.withLock { ($0.rendered, $0.recipients) = (text, recipients) }
        }
        if endsRound { endRound(deadline: deadline) }
        return endsRound
    }

    private func endRound(deadline: MonotonicInstant) {
        state.withLock { state in
            state.credit = max(deadline - .now, Self.creditMin)
            state.creditedAt = .now
            state.isRunning = false
        }
    }

    /// Returns nil if a read fails.
    private func measure(_ consumers: [Consumer], in snapshot: ConsumerSnapshot) async -> [Backlog]? {
        do {
            return try await BacklogReader(replica: replica, snapshot: snapshot).backlogs(of: consumers)
        } catch {
            logger.info("failed to measure backlogs; the next scrape retries", metadata: ["reason": "\(error)"])
            return nil
        }
    }
}
