package import TandemHTTPServer
import TandemReplica
package import TandemSharedAPI

/// Administrative requests: membership, leadership and revocations.
struct AdministrationHandler: RouteHandler {
    let node: NodeContext
    let queues: (any QueueFeature)?
}

/// An attempt that ignores `--min-copies`, which must not keep an operator from adding voters.
package struct AdministrativeAttempt: RequestAttempt {
    package let node: NodeContext
    package let pending: PendingRequest

    var request: Request { pending.exchange.request }
}

extension NodeContext {
    /// Calls `attempt` now, and again whenever the primary may have changed.
    func beginAdministration(_ call: RoutedRequest, attempt: @escaping @Sendable (AdministrativeAttempt) -> Void) {
        let pending = PendingRequest(call.exchange, configuration: configuration) { [self] in
            attempt(AdministrativeAttempt(node: self, pending: $0))
        }
        start(pending)
    }

    /// Like `beginAdministration`, for attempts that are written as `async` code.
    package func administer(
        _ call: RoutedRequest,
        attempt: @escaping @Sendable (AdministrativeAttempt) async throws -> Response
    ) {
        beginAdministration(call) { step in step.respondAsync { try await attempt(step) } }
    }
}
