import Logging
import TandemBroker
import TandemConsumers
import TandemMessageQueries
import TandemSharedAPI
import TandemThreads

/// Finds the jobs of a queue that a rule's limit hides, so that each one counts as dropped only once.
///
/// A search never prevents its request. It ends early if a read fails, or after half of the request's time.
struct HiddenJobs {
    private let step: ConsumerAttempt
    private let snapshot: ConsumerSnapshot
    private let consumer: Consumer
    private let deadline: MonotonicInstant

    init(of consumer: Consumer, in snapshot: ConsumerSnapshot, _ step: ConsumerAttempt) {
        self.step = step
        self.snapshot = snapshot
        self.consumer = consumer
        deadline = .now + (step.pending.answerBy - .now) / 2
    }

    /// Ends a seek back at the oldest readable job, as after compaction, and lists the `HiddenReplays` after that.
    func seek(to target: UInt64) async -> (after: UInt64, hidden: [UInt64]) {
        var replayed = consumer
        replayed.periods = snapshot.state.periods(of: consumer, afterSeekTo: target) ?? consumer.periods
        let mayDrop = consumer.isWatched && snapshot.isLimited(replayed)
        guard mayDrop, step.caller.mayConsume(consumer.settings.filter) else { return (target, []) }
        let position = min(snapshot.position(of: consumer), snapshot.log.applied)
        let earlier = snapshot.state.hiddenReplays
        let last = max(position, snapshot.lanes(of: consumer).frontier, earlier.last(of: consumer.name))
        var after = target
        var hidden: [UInt64] = []
        await loggingFailure {
            after = try await endOfHiddenStart(matching: replayed.filter, after: target, through: position)
            try await forEach(matching: replayed.filter, after: after, through: last) { job in
                let isSettled = snapshot.isHandled(job, by: consumer) || earlier.contains(job.id, of: consumer.name)
                if isSettled, hidden.count < HiddenReplays.countMax { hidden.append(job.id) }
            }
        }
        return (after, hidden)
    }

    /// The number of `HiddenReplays` up to an id that are still unread and hidden.
    func countReplays(through id: UInt64) async -> UInt64 {
        let replays = snapshot.state.hiddenReplays
        let last = min(id, replays.last(of: consumer.name))
        var count: UInt64 = 0
        await loggingFailure {
            try await forEach(matching: consumer.filter, after: snapshot.position(of: consumer), through: last) { job in
                if snapshot.isUnread(job, by: consumer), replays.contains(job.id, of: consumer.name) { count += 1 }
            }
        }
        return count
    }

    /// The last hidden message before the first readable one; `after` if there is none.
    private func endOfHiddenStart(matching filter: MessageFilter, after: UInt64, through: UInt64) async throws -> UInt64
    {
        var visible = MessageQuery(filter, after: after, through: through, limit: 1)
        visible.excess = .hidden
        while visible.after < visible.through {
            if let first = try await nextPage(of: &visible).first { visible.through = first.id - 1 }
        }
        guard visible.through > after else { return after }
        let hidden = MessageQuery(filter, after: after, through: visible.through, order: .descending, limit: 1)
        return try await step.replica.page(hidden).messages.first?.id ?? after
    }

    private func forEach(matching filter: MessageFilter, after: UInt64, through: UInt64, _ body: (Message) -> Void)
        async throws
    {
        var query = MessageQuery.batch(filter, after: after, through: min(through, snapshot.log.applied))
        query.excess = .only
        while query.after < query.through { try await nextPage(of: &query).forEach(body) }
    }

    private func nextPage(of query: inout MessageQuery) async throws -> [Message] {
        guard .now < deadline else { throw OutOfTime() }
        return try await step.replica.nextPage(of: &query)
    }

    private func loggingFailure(_ search: () async throws -> Void) async {
        do {
            try await search()
        } catch {
            step.node.logger.warning(
                "failed to find all hidden jobs of a replay, so the queue may count them as dropped",
                metadata: ["consumer": "\(consumer.name.text)", "reason": "\(error)"]
            )
        }
    }
}
