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

    func requireNoSkippedJobs(by change: SettingsChange, to filter: MessageFilter) async throws {
        guard queue.settings.removeHandled != nil else { return }
        // The rehearsal checks the caller's scopes, before an error can depend on stored messages.
        let rehearsal = Rehearsal(on: snapshot, isAtomic: false, step)
        try rehearsal.set(change)
        var count = EffectCount(rehearsal.difference.withTakeovers, step, began: .now)
        let preview = try await count.run()
        if preview.undelivered > 0 {
            let jobs = "\(preview.undelivered) unhandled job\(preview.undelivered == 1 ? "" : "s")"
            throw refusal(of: filter, "would skip \(preview.isLowerBound ? "at least " : "")\(jobs)")
        }
        if preview.isLowerBound, queue.settings.filter.subtracting(filter) != nil {
            throw refusal(of: filter, "may skip unhandled jobs, because the node could not check all of them")
        }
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
