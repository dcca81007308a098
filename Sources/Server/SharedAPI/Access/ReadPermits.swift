import Dispatch
import Synchronization

/// Limits how many disk reads of one subject run at once. A read is charged only once its size is known, so a burst of
/// large ones would otherwise queue ahead of everyone's reads.
///
/// The subject's rate bounds the queue.
final class ReadPermits: Sendable {
    private struct State {
        var running: Int = 0
        var waiting: [@Sendable () -> Void] = []
    }

    private let state = Mutex(State())

    /// Runs `read` now, or `delayed` later. Either must be followed by one call of `release`.
    func acquire(limit: Int, _ read: () -> Void, delayed: @escaping @Sendable () -> Void) {
        let mayRun = state.withLock { state in
            let isFree = state.running < limit
            if isFree { state.running += 1 } else { state.waiting.append(delayed) }
            return isFree
        }
        if mayRun { read() }
    }

    func release() {
        let next: (@Sendable () -> Void)? = state.withLock { state in
            guard state.waiting.isEmpty else { return state.waiting.removeFirst() }
            state.running -= 1
            return nil
        }
        // A read may complete at once, so a direct call could recurse through the whole queue.
        if let next { DispatchQueue.global().async(execute: next) }
    }
}
