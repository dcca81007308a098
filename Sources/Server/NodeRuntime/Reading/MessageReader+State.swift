import Synchronization
import TandemConsumers
import TandemRaft
import TandemRetention

// A linearizable read takes its last id, its deletions and its limits from one applied state. With later deletions or
// limits, it would hide a value but lack the one that has replaced it.
//
// The reader thread chooses that state. One from before the wait for a thread would rarely outlast a compaction.
extension MessageReader {
    struct VisibleState {
        var index: UInt64 = 0
        var deleted = IDSet()
        var limits: RuleLimits?
    }

    /// One attempt to read a state.
    final class Attempt {
        let state: VisibleState
        /// Whether the attempt has seen a later compaction, which may have removed messages of its state.
        var isOutdated = false

        init(_ state: VisibleState) { self.state = state }
    }

    /// Reports that the published deletions and limits are those of this applied index.
    func advance(to index: UInt64) {
        let state = VisibleState(index: index, deleted: deleted.withLock { $0 }, limits: limits)
        visible.withLock { $0 = state }
    }

    /// Reads the latest state, and begins again if compaction overtakes the read.
    ///
    /// - Parameter limit: a later attempt is final, because a long scan may never fit between two compactions. Its page
    ///   ends where compaction has overtaken it. Without any progress, it fails with `overloaded`.
    func readLatestState<Value>(within limit: Duration = .seconds(1), _ read: (Attempt) throws -> Value) throws -> Value
    {
        let deadline = Clocks.monotonic() + limit
        while true {
            let attempt = Attempt(visible.withLock { $0 })
            let result = Result { try read(attempt) }
            guard attempt.isOutdated, Clocks.monotonic() < deadline else { return try result.get() }
        }
    }
}
