package import TandemHTTPServer
import TandemMessageQueries
import TandemReplica
import TandemSharedAPI

/// One attempt at a request that may need the primary.
///
/// Each step calls its continuation on success. Otherwise it responds with the error, or forwards the whole request to
/// the primary, and drops the continuation. An error that a continuation throws becomes the response.
package protocol RequestAttempt: Sendable {
    var node: NodeContext { get }
    var pending: PendingRequest { get }
}

extension RequestAttempt {
    package func run(_ step: () throws -> Void) {
        do { try step() } catch { fail(with: error) }
    }

    package func fail(with error: any Error) {
        if let reason = error as? NotAccepted { return node.relay.settle(pending, after: reason) }
        let exchange = pending.exchange
        guard let error = error as? any ResponseError else {
            return node.refuse(exchange, error as? ReadFailure ?? .storage("\(error)"))
        }
        // Report an unknown outcome if an earlier attempt may have succeeded, because that could cause this error.
        pending.isInDoubt ? pending.refuse(.timedOut) : exchange.respond { error.response(to: exchange.request) }
    }

    package func onPrimary(_ next: @escaping @Sendable () throws -> Void) {
        node.relay.onPrimary(pending) { run(next) }
    }

    package func requirePrimary() async throws { try await awaiting { done in onPrimary { done(()) } } }

    /// Runs `steps` in a task, which starts on this thread. An error that they throw becomes the response.
    package func runAsync(_ steps: @escaping @Sendable () async throws -> Void) {
        Task.immediate {
            do {
                try await steps()
            } catch {
                if !(error is CallbackDropped) { fail(with: error) }
            }
        }
    }

    package func respondAsync(_ steps: @escaping @Sendable () async throws -> Response) {
        runAsync { pending.exchange.respond(try await steps()) }
    }
}
