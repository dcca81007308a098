import Synchronization
import TandemHTTPTransport
import TandemNodeRuntime
import TandemReplica

/// Finds out whether this node can connect to the primary. Heartbeats don't show that, because the primary opens
/// their connections.
///
/// After a forwarded request has failed, each readiness check starts a probe, until one succeeds. A node therefore
/// becomes ready again although its load balancer sends it no requests.
final class PrimaryProbe: Sendable {
    private struct State {
        /// The term in which a forwarded request has failed.
        var suspectedTerm: UInt64?
        /// The term in which the latest probe has failed.
        var failedTerm: UInt64?
        var isProbing = false
    }

    private let state = Mutex(State())
    private let sender: any RequestSending
    private let timeout: Duration

    init(sender: any RequestSending, timeout: Duration) {
        self.sender = sender
        self.timeout = timeout
    }

    func note(_ error: HTTPClientError, in term: UInt64) {
        if error.isLinkFailure { state.withLock { $0.suspectedTerm = term } }
    }

    /// Returns false if the latest probe of the current primary has failed. It does not wait for the next one.
    func checkLink(knowing status: ReplicaStatus) -> Bool {
        guard let primary = status.leader, primary.id != status.nodeID else { return true }
        let term = status.term
        let isDue = state.withLock { state in
            guard state.suspectedTerm == term, !state.isProbing else { return false }
            state.isProbing = true
            return true
        }
        if isDue { probe(primary, in: term) }
        return state.withLock { $0.failedTerm != term }
    }

    private func probe(_ primary: Primary, in term: UInt64) {
        _ = sender.start(HTTPClientRequest(url: primary.url + "/livez", timeout: timeout)) { [self] result in
            let hasFailed = if case .failure(let error) = result { error.isLinkFailure } else { false }
            state.withLock { $0 = hasFailed ? State(suspectedTerm: term, failedTerm: term) : State() }
        }
    }
}

extension HTTPClientError {
    fileprivate var isLinkFailure: Bool { [.refused, .couldNotConnect, .connectionLost, .timedOut].contains(code) }
}
