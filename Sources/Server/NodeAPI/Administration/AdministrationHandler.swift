import TandemHTTPServer
import TandemReplica
import TandemSharedAPI

/// Administrative requests: membership, leadership and revocations.
struct AdministrationHandler: RouteHandler {
    let node: NodeContext
    let pusher: (any PushWorker)?

    /// Like `NodeContext.begin`, but without `--min-copies`, which must not keep an operator from adding voters.
    func begin(_ call: RoutedRequest, attempt: @escaping @Sendable (ConsumerAttempt) -> Void) {
        let pending = PendingRequest(call.exchange, configuration: configuration) {
            attempt(ConsumerAttempt(node: node, pending: $0, caller: call.caller, copies: 1, wait: .zero))
        }
        guard !node.lifecycle.isStopping else { return node.relay.settle(pending, after: .stopping) }
        messages.park(call.exchange)
        pending.attempt(pending)
    }

    /// Like `begin`, for attempts that are written as `async` code.
    func serve(_ call: RoutedRequest, attempt: @escaping @Sendable (ConsumerAttempt) async throws -> Response) {
        begin(call) { step in step.respondAsync { try await attempt(step) } }
    }
}
