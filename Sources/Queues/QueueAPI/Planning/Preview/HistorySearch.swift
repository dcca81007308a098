import TandemAPI
import TandemBroker
import TandemConsumers
import TandemHTTPServer
import TandemMessageQueries
import TandemSecurity
import TandemSharedAPI
import TandemThreads

/// Finds the queues whose default cleanup would reach a history. The command and the console then require a choice.
///
/// A message is history if it is older than the default, no rule covers it, and no existing or remembered queue with
/// at most that cleanup has had it.
struct HistorySearch {
    private typealias IDs = (after: UInt64, through: UInt64)

    /// A former filter has recipients about whose messages the caller must learn nothing.
    private struct HiddenRecipients: Error {}

    private static let timeLimit: Duration = .seconds(1)
    /// For each queue, these reads ignore the deadline, so that a small log gives no false alarm on a busy node.
    private static let readsMin: Int = 16
    private static let messagesPerRead: Int = 100

    private let before: Setup
    private let after: Setup
    private let queues: [Consumer]
    private let step: ConsumerAttempt
    private let deadline: MonotonicInstant
    private var reads: Int = 0

    init(_ difference: SetupDifference, _ step: ConsumerAttempt, began: MonotonicInstant) {
        before = difference.before
        after = difference.after
        queues = difference.queues.compactMap(\.new).filter {
            $0.hasDefaultCleanup && step.caller.mayUse(name: $0.name)
        }
        self.step = step
        deadline = max(.now + Self.timeLimit, began + (step.caller.isTenant ? .zero : step.wait))
    }

    mutating func notices() async throws -> [SetupPreview.Notice] {
        var notices: [SetupPreview.Notice] = []
        for queue in queues {
            reads = 0
            do {
                if try await reachesHistory(queue) { notices.append(Self.notice(about: queue, verb: "has")) }
            } catch is OutOfTime, is ReadFailure, is Problem, is HiddenRecipients {
                // An incomplete search does not show that there is none.
                notices.append(Self.notice(about: queue, verb: "may have"))
            }
        }
        return notices
    }

    /// Reads only the ids that the queue can gain, so that other changes cost nothing even with a large backlog.
    private mutating func reachesHistory(_ queue: Consumer) async throws -> Bool {
        for range in after.consumers.state.cleanupRanges(of: queue) where range.age <= DefaultCleanup.age {
            guard !after.rules.covers(range.filter) else { continue }
            let earlier = before.consumers.state.cleanupRanges(overlapping: range.filter).filter {
                $0.age <= DefaultCleanup.age
            }
            for ids in range.ids(outside: earlier) where ids.after < before.consumers.log.lastMessage {
                if try await hasHistory(in: ids, of: range, except: earlier) { return true }
            }
        }
        return false
    }

    private mutating func hasHistory(in ids: IDs, of range: CleanupRange, except earlier: [CleanupRange]) async throws
        -> Bool
    {
        guard step.caller.has(.admin) || step.caller.mayConsume(range.filter) else { throw HiddenRecipients() }
        let lastOld = try await step.reader.lastID(olderThan: DefaultCleanup.age, in: before.consumers)
        var query = MessageQuery.batch(range.filter, after: ids.after, through: min(ids.through, lastOld))
        query.limit = Self.messagesPerRead
        guard query.after < query.through else { return false }
        let memory = try await step.reserve(responseBytes: CandidateRead.bytesMax)
        defer { memory.correct(to: 0) }
        while query.after < query.through {
            reads += 1
            if reads > Self.readsMin, deadline <= .now { throw OutOfTime() }
            for message in try await step.replica.nextPage(of: &query) where range.covers(message) {
                let hasRule = after.rules.rule(for: message.recipient) != nil
                if !hasRule, !earlier.contains(where: { $0.covers(message) }) { return true }
            }
        }
        return false
    }

    private static func notice(about queue: Consumer, verb: String) -> SetupPreview.Notice {
        let detail =
            "The queue \(queue.name.text) \(verb) messages that are older than a day. "
            + "Its cleanup deletes them as soon as they are handled."
        return SetupPreview.Notice(SetupPreview.Notice.oldMessages, detail, consumer: queue.name.text)
    }
}

extension Consumer {
    fileprivate var hasDefaultCleanup: Bool {
        let recipients = settings.filter.recipientNames.map(\.text)
        return DefaultCleanup.isUsed(by: name.text, recipients: recipients, removeHandled: settings.removeHandled)
    }
}
