import Logging
import TandemBroker
import TandemConsumers
import TandemMessageQueries
import TandemSharedAPI

/// The stored jobs that a new queue does not get, because it continues removed queues with other names. That is right
/// after a rename or a split, but not after an audit queue, and only the operator can tell those apart.
struct SkippedJobs {
    let predecessors: [ExactText]
    private let name: ExactText
    /// Nil if the node could not count them.
    private let count: Int?
    private let needsTwoSeeks: Bool

    /// Nil if the queue skips none.
    ///
    /// - Parameter index: an index of the log from shortly before the queue's creation.
    init?(of queue: Consumer, createdAfter index: UInt64, _ reader: BacklogReader) async throws {
        let state = reader.snapshot.state
        let names = state.predecessors(of: queue, since: index)
        guard !names.isEmpty else { return nil }
        let skipped = try await Self.countSkipped(by: queue, reader)
        guard skipped != 0 else { return nil }
        // A seek replays only the periods that the queue has passed.
        var replayed = queue
        replayed.periods = state.periods(of: queue, afterSeekTo: 0) ?? queue.periods
        let last = reader.snapshot.log.lastMessage
        let whole = replayed.filter.segments(through: last).filter { queue.route?.subtracting($0.filter) == nil }
        let replayedIDs: UInt64 = whole.reduce(0) { $0 + ($1.through - $1.after) }
        predecessors = names
        name = queue.name
        count = skipped
        needsTwoSeeks = replayedIDs < last
    }

    /// Completes a sentence that begins with the queue.
    var summary: String {
        count.map { "skips \($0) stored job\($0 == 1 ? "" : "s")" } ?? "may skip stored jobs"
    }

    var remedy: String {
        let seek = "tandem queue seek \(name.text.shellWord)"
        return needsTwoSeeks ? "\(seek) latest, and then \(seek) 0" : "\(seek) 0"
    }

    /// Refuses a new name that would skip jobs because of a removed queue with a wider filter.
    ///
    /// - Parameter rehearsal: returns the consumers after the creation.
    static func refuse(
        forNew name: ExactText,
        with settings: ConsumerSettings,
        in before: ConsumerSnapshot,
        _ step: ConsumerAttempt,
        rehearsal: () throws -> ConsumerSnapshot
    ) async throws {
        guard let wider = before.state.widerQueue(continuedBy: name, with: settings) else { return }
        let reader = BacklogReader(replica: step.replica, snapshot: try rehearsal())
        guard let queue = reader.snapshot[name],
            let skipped = try await SkippedJobs(of: queue, createdAfter: before.log.applied, reader)
        else { return }
        let removed = step.caller.mayUse(name: wider) ? "the removed queue \(wider.text)" : "a removed queue"
        let sentences = [
            "is needed, because the new queue \(name.text) would continue \(removed), which had a wider filter",
            "It then \(skipped.summary)",
            "To split the removed queue without repeating a job, create it again with its former settings",
            "Then apply a file that has the new queues, and lists that one under removed",
            "To run all stored jobs instead, create the new queue with after set to 1, or add --after 1 to "
                + "tandem queue create",
            "That repeats the jobs that the removed queue has handled",
        ]
        throw Problem.invalidField("after", sentences.joined(separator: ". "))
    }

    private static func countSkipped(by queue: Consumer, _ reader: BacklogReader) async throws -> Int? {
        guard let route = queue.route else { return 0 }
        guard reader.snapshot.lanes(of: queue).cursors.count <= BacklogReader.lanesCountedMax else { return nil }
        var query = reader.query(for: queue, after: 0)
        query.filter = route
        do {
            // In this order, a message that expires between the two counts is not taken for a skipped one.
            let backlog = try await reader.countUnread(of: queue).backlog
            let stored = try await reader.count(query)
            let isExact = stored.stoppedAt == nil && stored.count < Backlog.unreadMax && !backlog.isLowerBound
            return isExact ? max(0, stored.count - backlog.unread - queue.counts.total) : nil
        } catch is ReadFailure {
            return nil
        }
    }
}

extension QueueContext {
    /// Logs the `SkippedJobs` of new queues, because a worker that creates its queue asks for no preview.
    /// It reads the state at once, and counts in the background.
    func logSkippedJobs(of names: [ExactText], createdAfter index: UInt64) {
        guard !names.isEmpty else { return }
        replica.consumerSnapshot { [self] snapshot in
            guard let snapshot else { return }
            let reader = BacklogReader(replica: replica, snapshot: snapshot)
            Task {
                for queue in names.compactMap({ snapshot[$0] }) { await logSkippedJobs(of: queue, index, reader) }
            }
        }
    }

    private func logSkippedJobs(of queue: Consumer, _ index: UInt64, _ reader: BacklogReader) async {
        do {
            guard let skipped = try await SkippedJobs(of: queue, createdAfter: index, reader) else { return }
            let removed = skipped.predecessors.map(\.text).joined(separator: ",")
            node.logger.warning(
                "a new queue continues a removed one, and \(skipped.summary); to run them, use \(skipped.remedy)",
                metadata: ["queue": "\(queue.name.text)", "removed": "\(removed)"]
            )
        } catch {
            node.logger.info("failed to count the jobs that a new queue skips", metadata: ["reason": "\(error)"])
        }
    }
}
