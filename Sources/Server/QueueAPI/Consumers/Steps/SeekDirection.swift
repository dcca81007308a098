import TandemAPI
import TandemBroker
import TandemConsumers
import TandemMessageQueries
import TandemSharedAPI
import TandemThreads

/// What a seek does to the unhandled jobs up to its target. The route and the preview both ask here.
///
/// A seek goes back, and keeps those jobs, if it repeats a job. Otherwise it goes forward, and drops them. A queue with
/// groups or priorities reads ahead of its workers, so only its messages show which of the two applies.
enum SeekDirection {
    /// The replica can tell from the queue's position.
    case byPosition
    /// The seek repeats a job, and keeps earlier ones that are still unread.
    case backOverBacklog
    /// The queue has read as far as the target, but the seek repeats no job.
    case intoBacklog

    /// - Throws: a problem if the seek could be meant either way.
    init(
        of name: ExactText,
        to position: ConsumerOperation.Position,
        in snapshot: ConsumerSnapshot,
        _ step: ConsumerAttempt
    ) async throws {
        guard case .after(let target) = position, let consumer = try? step.caller.consumer(name, in: snapshot) else {
            self = .byPosition
            return
        }
        try step.caller.require(.seek(position), on: consumer.settings)
        self = try await SeekSearch(of: consumer, to: target, in: snapshot, step).direction()
    }

    func notices(for name: ExactText) -> [SetupPreview.Notice] {
        guard self == .backOverBacklog else { return [] }
        let detail = "The seek repeats jobs of \(name.text), so it skips no earlier job. \(SeekSearch.remedy)."
        return [SetupPreview.Notice("backlog-kept", detail, consumer: name.text)]
    }
}

/// Reads the jobs on both sides of a seek's target.
private struct SeekSearch {
    static let remedy: String = "To drop the jobs up to the id, ack with through set to it"

    private let consumer: Consumer
    private let target: UInt64
    private let snapshot: ConsumerSnapshot
    private let step: ConsumerAttempt
    private let deadline: MonotonicInstant

    init(of consumer: Consumer, to target: UInt64, in snapshot: ConsumerSnapshot, _ step: ConsumerAttempt) {
        self.consumer = consumer
        self.target = target
        self.snapshot = snapshot
        self.step = step
        deadline = .now + (step.pending.answerBy - .now) / 2
    }

    func direction() async throws -> SeekDirection {
        let (frontier, cursors) = snapshot.lanes(of: consumer)
        guard snapshot.state.retentionHold(of: consumer.name) < target, target <= frontier else { return .byPosition }
        let earlier = query(consumer.filter, after: cursors.first?.after ?? frontier, through: target)
        let passesUnread = try await contains(earlier) { snapshot.isUnread($0, by: consumer) }
        let passesOpen = snapshot.open(consumer.name, limit: 1).contains { $0.id <= target }
        guard passesUnread || passesOpen else { return .byPosition }

        var replayed = consumer
        replayed.periods = snapshot.state.periods(of: consumer, afterSeekTo: target) ?? consumer.periods
        var later = query(replayed.filter, after: target, through: frontier)
        later.withExpired = true
        // The caller may want to repeat a job that is gone. Compaction leaves no trace of a handled one.
        var mayBeGone = snapshot.log.contents.floor > target
        let now = step.now
        let repeats = try await contains(later) { job in
            guard !snapshot.isUnread(job, by: consumer) else { return false }
            guard job.hasExpired(at: now) || snapshot.state.deleted.contains(job.id) else { return true }
            mayBeGone = true
            return false
        }
        if repeats { return passesUnread ? .backOverBacklog : .byPosition }

        guard !mayBeGone else { throw refusal("is followed by no job to repeat, perhaps because it was removed") }
        guard passesUnread, try await !mayRepeatSeekBack(over: earlier) else {
            throw refusal("may be the target of an earlier seek back, and there is no job to repeat")
        }
        return .intoBacklog
    }

    /// Sending a seek back twice must drop nothing, but the job that the first one replays looks like any unread job.
    /// Since that job has run once, no job of its lane up to the target is unread.
    private func mayRepeatSeekBack(over earlier: MessageQuery) async throws -> Bool {
        var unreadLanes: Set<LaneKey> = []
        _ = try await contains(earlier) { job in
            if snapshot.isUnread(job, by: consumer) { unreadLanes.insert(job.lane) }
            return false
        }
        let later = query(consumer.filter, after: target, through: .max)
        return try await contains(later) { !unreadLanes.contains($0.lane) }
    }

    private func query(_ filter: MessageFilter, after: UInt64, through: UInt64) -> MessageQuery {
        let last = min(through, snapshot.log.applied)
        var query = MessageQuery(filter, after: after, through: last, limit: ConsumerLimits.batchMax)
        query.bytesMax = CandidateRead.bytesMax
        return query
    }

    private func contains(_ range: MessageQuery, where isWanted: (Message) -> Bool) async throws -> Bool {
        var query = range
        while query.after < query.through {
            guard .now < deadline else { throw refusal("is in a backlog that is too long to search in time") }
            let page = try await step.replica.page(query)
            if page.messages.contains(where: isWanted) { return true }
            query.after = page.more ? page.scannedThrough : query.through
        }
        return false
    }

    private func refusal(_ cause: String) -> Problem {
        .invalidField("after", "\(cause). The queue keeps its earlier unhandled jobs. \(Self.remedy)")
    }
}
