import HTTPAPI
import HTTPServer
import TandemAPI

/// `POST /preview`: counts what changes would do to messages. It works on a snapshot, outside the replica's turns.
struct PreviewHandler: RouteHandler {
    let node: NodeContext

    func preview(_ call: RoutedRequest) throws(Problem) {
        try node.serve(call, isRepeatable: true) { step in
            let isAtomic = try body(of: call).flag("atomic")
            let list = try await ChangeList.rehearse(isAtomic: isAtomic, step) { try body(of: call) }
            let plan = isAtomic ? try await CutoverPlan(list, step) : nil
            let difference = try plan?.difference() ?? list.difference
            let risks = SetupNotices(difference: difference, caller: call.caller).all()
            var count = EffectCount(difference, step, began: list.began)
            var preview = try await count.run()
            preview.notices = (plan?.notices ?? list.notices) + risks + preview.notices
            return .json(preview)
        }
    }

    private func body(of call: RoutedRequest) throws(Problem) -> JSONFields {
        try messages.fields(of: call, ["changes", "atomic"], example: ListedChange.example)
    }
}
