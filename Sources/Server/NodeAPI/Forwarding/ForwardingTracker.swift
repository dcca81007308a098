import Synchronization
import TandemHTTPTransport
import TandemRaft
import TandemReplica

/// Tracks forwarded requests that are safe to retry.
///
/// When a new primary is known, they are cancelled and retried there, instead of timing out on a primary that is hung
/// or partitioned.
final class ForwardingTracker: Sendable {
    private struct State {
        var inFlight: [ObjectIdentifier: (primary: NodeID, token: CancellationToken)] = [:]
        /// The primary that is being watched for a successor, and when that watch ends.
        var watched: (primary: NodeID, until: ContinuousClock.Instant)?
    }

    private let replica: any ReplicaService
    private let state = Mutex(State())

    init(replica: any ReplicaService) { self.replica = replica }

    /// - Parameter time: how long the request may take.
    func begin(to primary: NodeID, within time: Duration) -> CancellationToken {
        let token = CancellationToken()
        let end = ContinuousClock.now + time
        let isWatched = state.withLock { state in
            state.inFlight[ObjectIdentifier(token)] = (primary, token)
            if let watched = state.watched, watched.primary == primary, watched.until >= end { return true }
            // Watch for twice the timeout, so that one `awaitPrimary` call also covers later requests.
            state.watched = (primary, end + time)
            return false
        }
        if !isWatched {
            replica.awaitPrimary(otherThan: primary, within: time * 2) { [weak self] next in
                if let next { self?.cancelAll(besidesThoseTo: next.id) }
            }
        }
        return token
    }

    func end(_ token: CancellationToken) {
        state.withLock { _ = $0.inFlight.removeValue(forKey: ObjectIdentifier(token)) }
    }

    private func cancelAll(besidesThoseTo primary: NodeID) {
        let lost = state.withLock { state in
            state.watched = nil
            return state.inFlight.values.filter { $0.primary != primary }
        }
        for request in lost { request.token.cancel() }
    }
}
