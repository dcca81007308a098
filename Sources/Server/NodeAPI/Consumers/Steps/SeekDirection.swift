import TandemBroker
import TandemConsumers
import TandemHTTPAPI
import TandemMessageQueries
import TandemThreads

/// Tells a seek forward from a seek back in a queue with groups or priorities. Such a queue reads ahead of its workers,
/// so only the messages show whether it has started a job after the target.
struct SeekDirection {
    let consumer: Consumer
    let snapshot: ConsumerSnapshot
    let step: ConsumerAttempt

    /// Whether the queue has read beyond the target, but has certainly started no job after it. In doubt, the seek
    /// counts as backward, which drops nothing.
    func skipsBacklog(to target: UInt64) async throws -> Bool {
        let frontier = snapshot.lanes(of: consumer).frontier
        guard consumer.after <= target, target < frontier, step.caller.mayConsume(consumer.settings.filter),
            snapshot.open(consumer.name, after: target, limit: 1).isEmpty,
            snapshot.log.contents.lastRemoved(matching: consumer.filter) <= target
        else { return false }
        let deadline = MonotonicInstant.now + (step.pending.answerBy - .now) / 4
        var after = target
        while .now < deadline {
            let page = try await step.reader.page(of: consumer.filter, after: after, in: snapshot)
            guard page.messages.allSatisfy({ snapshot.isUnread($0, by: consumer) }) else { return false }
            guard page.more, page.scannedThrough < frontier else { return true }
            after = page.scannedThrough
        }
        return false
    }
}
