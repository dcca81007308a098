import Synchronization
import TandemBroker
import TandemConsumers
import TandemNodeRuntime
import TandemReplica
import TandemSharedAPI

/// Attributes a consumer's copies to `deadTo` to the limited caller that last leased from it. The primary makes them on
/// its own, also when a lease expires, so they belong to no request.
final class CopyMeter: Sendable {
    private struct State {
        var payers: [ExactText: Caller] = [:]
        var charged = CopiedBytes()
        var pruneAbove = 1024
    }

    private let state = Mutex(State())

    /// Returns the copies since the last call. Later ones of the consumer `name` go to `caller`.
    func collect(from replica: any QueueReplica, leasing name: ExactText, by caller: Caller)
        -> [(payer: Caller, bytes: Int)]
    {
        state.withLock { state in
            // Read it under the lock, because an older value would look like a restart of the counts.
            let copied = replica.status.metrics.copiedBytes
            var due: [(payer: Caller, bytes: Int)] = []
            for (consumer, bytes) in copied.increase(since: state.charged) {
                if let payer = state.payers[consumer] { due.append((payer: payer, bytes: bytes)) }
            }
            state.charged = copied
            state.payers[name] = caller
            if state.payers.count > state.pruneAbove {
                let snapshot = replica.recentConsumers
                state.payers = state.payers.filter { snapshot[$0.key] != nil }
                state.pruneAbove = max(1024, 2 * state.payers.count)
            }
            return due
        }
    }
}
