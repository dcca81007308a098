import HTTPAPI
import HTTPServer
import TandemAPI
import TandemThreads

/// `POST /preview`: counts what changes would do to messages. It works on a snapshot, outside the replica's turns.
struct PreviewHandler: RouteHandler {
    let node: NodeContext

    private static let changesMax: Int = 10_000
    private static let example: String = #"{"changes":[{"method":"DELETE","path":"/consumers/jobs"}]}"#

    func preview(_ call: RoutedRequest) throws(Problem) {
        try node.serve(call, isRepeatable: true) { step in
            let snapshot = try await step.snapshotOnPrimary()
            let began = MonotonicInstant.now
            let rehearsal = Rehearsal(from: Setup(snapshot, replica.status), step)
            let difference = try rehearsal.run(changes(in: call))
            let notices = rehearsal.notices + SetupNotices(difference: difference, caller: call.caller).all()
            var count = EffectCount(difference, step, began: began)
            var preview = try await count.run()
            preview.notices = notices + preview.notices
            return .json(preview)
        }
    }

    private func changes(in call: RoutedRequest) throws(Problem) -> [JSONFields] {
        let body = try messages.fields(of: call, ["changes"], example: Self.example)
        let changes = try body.objects("changes", names: ["method", "path", "body"], limit: Self.changesMax + 1)
        guard let changes, changes.count <= Self.changesMax else {
            throw .invalidField("changes", "must list up to \(Self.changesMax) requests, as in \(Self.example)")
        }
        return changes
    }
}
