import Consumers
import HTTPAPI
import Logging
import MessageQueries
import Messaging
import Synchronization
import Threads

/// Measures the consumers' backlogs for `/metrics` and `/backlogs`, at a cost that does not grow with their number.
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
        /// The last consumer that the current pass has visited, and the totals up to there.
        var cursor: ExactText?
        var partialTotals = BacklogMetrics.Totals()
        var metrics = BacklogMetrics()
        /// `metrics` as text, so that an HTTP thread only copies it.
        var rendered = MetricsText()
    }

    /// Rounds may use at most 1/`timeShare` of the time.
    private static let timeShare = 50
    private static let creditMax = Duration.seconds(2)
    /// Limits the debt, so that a round delayed by a stalled disk suspends the survey for less than a minute.
    private static let creditMin = Duration.seconds(-1)
    private static let pageSize = 250

    private let replica: any ReplicaService
    private let activity: ConsumerActivity
    private let logger: Logger
    private let state = Mutex(State())
    private let measurements = Mutex(BacklogTable())

    init(replica: any ReplicaService, activity: ConsumerActivity, logger: Logger) {
        self.replica = replica
        self.activity = activity
        self.logger = logger
    }

    /// The results of the latest round.
    var latest: MetricsText { state.withLock { $0.rendered } }

    var table: BacklogTable { measurements.withLock { $0 } }

    /// Updates `table` with backlogs that a request has measured.
    func record(_ backlogs: [Backlog]) { measurements.withLock { $0.record(backlogs, at: replica.time) } }

    /// Starts a round, and calls `completion` once the series are current. If a round is running or the survey has used
    /// its share of the time, calls it at once.
    func refresh(completion: @escaping @Sendable () -> Void) {
        guard let deadline = beginRound() else { return completion() }
        replica.consumerSnapshot { [self] snapshot in
            let snapshot = snapshot ?? ConsumerSnapshot()
            let workQueues = activity.workQueues(in: snapshot)
            let names = workQueues.union(state.withLock { $0.metrics.backlogs.keys })
            let consumers = snapshot.monitored + names.compactMap { snapshot[$0] }.filter { !$0.isMonitored }
            BacklogReader(replica: replica, snapshot: snapshot).backlogs(of: consumers[...]) { [self] result in
                // If reads fail, reuse the last backlogs. A consumer's other metrics need no read, so they stay
                // current.
                let backlogs = value(of: result) ?? state.withLock { $0.metrics.lastKnown(of: consumers) }
                state.withLock { $0.metrics.replace(with: backlogs, workQueues: workQueues) }
                measurements.withLock { $0.record(backlogs, at: replica.time, ignoringLimit: true) }
                continuePass(in: snapshot, until: deadline, afterPage: completion)
            }
        }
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

    /// - Parameter afterPage: called after the first page of a round. A scrape waits for this call.
    private func continuePass(
        in snapshot: ConsumerSnapshot,
        until deadline: MonotonicInstant,
        afterPage: (@Sendable () -> Void)? = nil
    ) {
        let (cursor, known) = state.withLock { ($0.cursor, $0.metrics.backlogs) }
        let page = snapshot.consumers(after: cursor, limit: Self.pageSize)
        let unknown = page.filter { known[$0.name] == nil }
        BacklogReader(replica: replica, snapshot: snapshot).backlogs(of: unknown[...]) { [self] result in
            let measured = value(of: result)
            let isLastPage = page.count < Self.pageSize
            if let measured {
                add(measured + page.compactMap { known[$0.name] }, nextAfter: isLastPage ? nil : page.last?.name)
            }
            let endsRound = measured == nil || isLastPage || deadline <= .now
            if endsRound || afterPage != nil { render() }
            if endsRound { endRound(deadline: deadline) }
            afterPage?()
            guard !endsRound else { return }
            // Taking a new snapshot also moves the work off the index reader's thread.
            replica.consumerSnapshot { [self] in continuePass(in: $0 ?? ConsumerSnapshot(), until: deadline) }
        }
    }

    /// - Parameter cursor: nil if the pass is complete.
    private func add(_ page: [Backlog], nextAfter cursor: ExactText?) {
        record(page)
        if cursor == nil { measurements.withLock { $0.endPass() } }
        // Rank without holding the lock, which is safe because only the running round changes the metrics.
        var metrics = state.withLock { $0.metrics }
        metrics.consider(page)
        state.withLock { state in
            for backlog in page { state.partialTotals.add(backlog) }
            state.metrics = metrics
            state.cursor = cursor
            guard cursor == nil else { return }
            state.metrics.totals = state.partialTotals
            state.partialTotals = BacklogMetrics.Totals()
        }
    }

    private func render() {
        var text = MetricsText()
        state.withLock { $0.metrics }.write(to: &text)
        state.withLock { $0.rendered = text }
    }

    private func endRound(deadline: MonotonicInstant) {
        state.withLock { state in
            state.credit = max(deadline - .now, Self.creditMin)
            state.creditedAt = .now
            state.isRunning = false
        }
    }

    private func value(of result: Result<[Backlog], ReadFailure>) -> [Backlog]? {
        switch result {
        case .success(let backlogs): return backlogs
        case .failure(let failure):
            logger.info("failed to measure backlogs; the next scrape retries", metadata: ["reason": "\(failure)"])
            return nil
        }
    }
}
