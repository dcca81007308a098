import TandemAPI
import TandemConsumers
import TandemSharedAPI

/// `POST /preview`: counts what changes would do to messages. It works on a snapshot, outside the replica's turns.
struct PreviewHandler: QueueRouteHandler {
    let queues: QueueContext

    func preview(_ call: RoutedRequest) throws(Problem) {
        try queues.serve(call, isRepeatable: true) { step in
            var (list, plan) = try await rehearse(call, step)
            var watch = WorkerWatch(step)
            let forgotten = (plan?.unreplaced ?? list.difference.removed).filter(list.difference.before.mayForget)
            try await watch.run(on: forgotten, staying: plan?.idleDraining ?? [])
            if watch.hasWaited { (list, plan) = try await rehearse(call, step) }
            let difference = try (plan?.difference() ?? list.difference).withTakeovers
            try await list.requireNoSkippedJobs(in: difference.after.consumers, except: plan?.cutOver ?? [], step)
            try await list.requireNoJobDroppedByReplay(step)
            let risks = SetupNotices(difference: difference, caller: call.caller).all()
            var count = EffectCount(difference, step, began: list.began)
            var preview = try await count.run()
            let routes = try await RouteNotices(difference: difference, step: step).all()
            var history = HistorySearch(difference, step, began: list.began)
            let histories = try await history.notices()
            let listed = try await plan?.notices() ?? list.rehearsal.notices
            preview.notices = listed + risks + preview.notices + routes + histories + watch.notices
            preview.lastMessage = difference.before.consumers.log.lastMessage
            return .json(preview)
        }
    }

    /// The plan is nil unless the list is atomic.
    private func rehearse(_ call: RoutedRequest, _ step: ConsumerAttempt) async throws -> (ChangeList, CutoverPlan?) {
        let snapshot = try await step.snapshotOnPrimary()
        let body = try messages.fields(of: call, ["changes", "atomic"], example: ChangeList.example)
        let isAtomic = try body.flag("atomic")
        let list = try ChangeList(body, isAtomic: isAtomic, snapshot, step)
        return (list, isAtomic ? try await CutoverPlan(list, step) : nil)
    }
}
