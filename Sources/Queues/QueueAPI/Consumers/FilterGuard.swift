import TandemAPI
import TandemBroker
import TandemConsumers
import TandemSharedAPI
import TandemThreads

/// Refuses a new filter that would skip the jobs of a work queue. It judges like `POST /preview`, so that a user can
/// see the refusal coming. A mailbox has no `removeHandled`, and leaves a room without reading its messages.
struct FilterGuard {
    let queue: Consumer
    let snapshot: ConsumerSnapshot
    let step: ConsumerAttempt

    func requireNoSkippedJobs(changingTo settings: ConsumerSettings) async throws {
        guard queue.settings.removeHandled != nil else { return }
        var count = EffectCount(try difference(changingTo: settings), step, began: .now)
        let preview = try await count.run()
        if preview.undelivered > 0 {
            let jobs = "\(preview.undelivered) unhandled job\(preview.undelivered == 1 ? "" : "s")"
            throw refusal(of: settings.filter, "would skip \(preview.isLowerBound ? "at least " : "")\(jobs)")
        }
        if preview.isLowerBound, queue.settings.filter.subtracting(settings.filter) != nil {
            throw refusal(of: settings.filter, "may skip unhandled jobs, because the node could not check all of them")
        }
    }

    /// The rehearsal checks the caller's scopes, before an error can depend on stored messages.
    private func difference(changingTo settings: ConsumerSettings) throws -> SetupDifference {
        let request = step.access.updateRequest(for: queue.name, start: .after(0), skipping: Departures()) { _ in
            settings
        }
        let dispatcher = ConsumerDispatcher.rehearsing(on: snapshot, for: step)
        try dispatcher.rehearse([.request(request.untyped)])
        let before = Setup(snapshot, step.replica.status)
        var after = before
        after.consumers = ConsumerSnapshot(dispatcher.state, log: snapshot.log)
        let change = QueueChange(name: queue.name, old: queue, new: after.consumers[queue.name], isReset: false)
        return SetupDifference(before: before, after: after, queues: [change]).withTakeovers
    }

    private func refusal(of filter: MessageFilter, _ cause: String) -> Problem {
        let old = queue.settings.filter
        let field = filter.match != old.match ? "match" : filter.sender != old.sender ? "sender" : "recipient"
        let sentences = [
            cause,
            "Let the workers finish them, or move them to another queue with tandem apply",
            "To skip them, add ?skip=true to the URL, or --skip to tandem queue set",
        ]
        return .invalidField(field, sentences.joined(separator: ". "))
    }
}
