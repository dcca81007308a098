import TandemBroker
import TandemConsumers
import TandemSharedAPI

/// Refuses a replay that would drop a job.
///
/// A replay closes the later open jobs, and reads them again with the current filter, which may reject some. Those
/// can't stay open either: ahead of the position, a job would be both open and unread if the filter changed back.
struct ReplayGuard {
    let queue: Consumer
    let snapshot: ConsumerSnapshot
    let step: ConsumerAttempt

    func requireNoDroppedJob(after target: UInt64) async throws {
        let formers = snapshot.state.formerFilters(of: queue.name)
        let uncovered = formers.filter { $0.filter.subtracting(queue.settings.filter) != nil }
        guard let last = uncovered.map(\.through).max() else { return }
        var replayed = queue
        replayed.periods = snapshot.state.periods(of: queue, afterSeekTo: target) ?? queue.periods
        let filter = replayed.filter
        var checked = target
        while true {
            let open = snapshot.open(queue.name, after: checked, limit: ConsumerLimits.batchMax)
            let ids = open.map(\.id).filter { $0 <= last }
            guard !ids.isEmpty else { return }
            let messages = try await step.reader.messages(ids)
            guard messages.allSatisfy({ $0.map { filter.matches($0) } ?? true }) else { throw Self.refusal }
            checked = ids[messages.count - 1]
        }
    }

    private static var refusal: Problem {
        let sentences = [
            "is followed by leased, waiting or dead jobs that only a former filter matches, which a replay would drop",
            "First let the workers finish them, and redrive or discard those that tandem queue dead lists",
        ]
        return .invalidField("after", sentences.joined(separator: ". "))
    }
}
