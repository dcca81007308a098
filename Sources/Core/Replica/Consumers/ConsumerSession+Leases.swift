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

    /// Restarts the leases of late replies, and sends those whose restart is committed. Returns false if some must
    /// wait for the cluster.
    ///
    /// A failover could lose an uncommitted restart, and the next primary would give the job to a second worker.
    func sendLateReplies() -> Bool {
        replies.leases.completeRestarts(through: observed)
        while replies.leases.hasLateReply {
            guard !wasRejected, obstacleToWork == nil else { return false }
            guard let (reply, late) = replies.leases.takeLateReply() else { break }
            let result = dispatcher.restartLeases(in: reply.result, of: reply.call.request, margin: late.margin)
            propose()
            guard !wasRejected else { return false }
            recordRoute(of: result, for: reply.call)
            replies.leases.awaitRestart(of: late, as: result, at: lastProposed)
        }
        // A restart writes no record if its leases already last long enough.
        replies.leases.completeRestarts(through: observed)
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
