import TandemBroker
import TandemConsumers
import TandemSharedAPI

/// `POST /changes`: commits a list of changes as one batch of the log.
struct ChangesHandler: QueueRouteHandler {
    let queues: QueueContext

    private static let attemptsMax: Int = 3

    func commit(_ call: RoutedRequest) throws(Problem) {
        try queues.begin(call, isRepeatable: true) { commit(call, $0, attempt: 1) }
    }

    private func commit(_ call: RoutedRequest, _ step: ConsumerAttempt, attempt: Int) {
        step.respondAsync {
            let snapshot = try await step.snapshotOnPrimary()
            let body = try messages.fields(of: call, ["changes"], example: ChangeList.example)
            let list = try ChangeList(body, isAtomic: true, snapshot, step)
            let plan = try await CutoverPlan(list, step)
            let transaction = try await plan.rehearsedTransaction()
            // Retention frees full disks, so it must change below `--min-copies` too, as through its own routes.
            var writing = step
            let changesOnlyRetention = transaction.steps.isEmpty && !transaction.directives.isEmpty
            if changesOnlyRetention, try call.query.one("copies") == nil { writing.copies = 1 }
            let done = try await writing.commit(.setup(transaction)) { error in
                guard error == .outdatedRead else { throw Problem(error) }
                guard attempt < Self.attemptsMax else {
                    throw Problem(.overloaded, "Other requests keep changing the same definitions. Retry.")
                }
                commit(call, step, attempt: attempt + 1)
            }
            queues.activity.record(transaction, after: list.difference.before.consumers, at: step.now)
            step.queues.logSkippedJobs(of: plan.created, createdAfter: snapshot.log.applied)
            return .object { $0.add("draining", plan.draining.map(\.text)) }.stored(copies: done.copies)
        }
    }
}
