import TandemAPI
import TandemHTTPAPI
import TandemHTTPServer

/// `POST /preview`: counts what changes would do to messages. It works on a snapshot, outside the replica's turns.
struct PreviewHandler: RouteHandler {
    let node: NodeContext

    func preview(_ call: RoutedRequest) throws(Problem) {
        try node.serve(call, isRepeatable: true) { step in
            let snapshot = try await step.snapshotOnPrimary()
            let body = try messages.fields(of: call, ["changes", "atomic"], example: ListedChange.example)
            let isAtomic = try body.flag("atomic")
            let list = try ChangeList(body, isAtomic: isAtomic, snapshot, step)
            let plan = isAtomic ? try await CutoverPlan(list, step) : nil
            let difference = try (plan?.difference() ?? list.difference).withTakeovers
            let risks = SetupNotices(difference: difference, caller: call.caller).all()
            var count = EffectCount(difference, step, began: list.began)
            var preview = try await count.run()
            preview.notices = (plan?.notices ?? list.notices) + risks + preview.notices
            return .json(preview)
        }
    }
}
