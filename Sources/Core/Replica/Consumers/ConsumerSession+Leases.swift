import TandemConsumers
import TandemRaft

// Changes to leases that no request causes directly.
extension ConsumerSession {
    /// The most entries that `leaseProposed` examines. It does so again in each turn that has a write.
    private static let unappliedMax: UInt64 = 64

    /// Proposes the leases of unapplied messages to waiting workers. See `EarlyLeases`.
    func leaseProposed() {
        guard !calls.isEmpty, !wasRejected, !isOver, !requests.isLeaving else { return }
        let applied = applier.appliedIndex
        guard (applied + 1...applied + Self.unappliedMax).contains(node.lastIndex.rawValue),
            let entries = node.entries(in: LogIndex(applied + 1)...node.lastIndex)
        else { return }
        // A directive may revoke the worker's token or hide the message, so it must be applied first.
        guard entries.allSatisfy(\.kind.holdsClientData), obstacleToWork == nil else { return }
        updateDispatcher()
        dispatcher.offer(proposed: entries.filter { $0.kind == .command }.map { ($0.index.rawValue, $0.payload) })
        propose()
    }

    /// Restarts the leases of late replies, and sends them. Returns false if some must wait for the cluster.
    ///
    /// A reply does not wait for its restart to commit, which could be late again. Only a failover can lose the
    /// restart, and the next primary then does not count the attempt.
    func sendLateReplies() -> Bool {
        while replies.leases.hasLateReply {
            guard !wasRejected, obstacleToWork == nil else { return false }
            guard let (reply, copies) = replies.leases.takeLateReply() else { break }
            let result = dispatcher.restartLeases(in: reply.result, of: reply.call.request)
            propose()
            guard !wasRejected else { return false }
            recordRoute(of: result, for: reply.call)
            replies.leases.send(.success(result, copies: copies), for: reply.call.id)
        }
        return true
    }

    /// Releases leases that this or an earlier primary has withdrawn. Returns whether their end is already committed.
    func release(_ report: [WithdrawnLeases]) -> Bool {
        guard !isOver else { return false }
        for withdrawn in report {
            guard !wasRejected, obstacleToWork == nil else { return false }
            updateDispatcher()
            guard dispatcher.release(withdrawn) else { continue }
            propose()
            lastRelease = lastProposed
        }
        return !wasRejected && observed >= lastRelease
    }
}
