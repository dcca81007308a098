import CTandemSystem

/// A queue whose receiving thread may be asleep.
package protocol Wakeable: AnyObject {
    /// Wakes the receiver, unless it is already awake.
    func wakeReceiver()
    /// Like `wakeReceiver`, but may do the receiver's work on the calling thread instead.
    func runReceiver()
}

extension Wakeable {
    package func runReceiver() { wakeReceiver() }
}

/// Postpones the wake-ups that one thread causes, so that each receiver wakes once and finds a whole batch of work.
/// Other threads can still wake those receivers in the meantime.
package final class WakeBatch {
    private var postponed: [any Wakeable] = []
    private let runsReceivers: Bool

    /// - Parameter runsReceivers: whether this thread may do a sleeping receiver's work, which saves a context switch.
    package init(runsReceivers: Bool = false) { self.runsReceivers = runsReceivers }

    /// Runs `body`, and then wakes the receivers of everything that it queued. `body` must not wait for them.
    package func collect<Result>(_ body: () -> Result) -> Result {
        precondition(cthreads_local() == nil, "wake batches can't be nested")
        cthreads_set_local(Unmanaged.passUnretained(self).toOpaque())
        let result = body()
        cthreads_set_local(nil)
        while let queue = postponed.popLast() {
            if runsReceivers { queue.runReceiver() } else { queue.wakeReceiver() }
        }
        return result
    }

    /// Wakes the receiver at the end of this thread's batch, or now if there is none.
    package static func wake(_ queue: any Wakeable) {
        guard let current = cthreads_local() else { return queue.wakeReceiver() }
        let batch = Unmanaged<WakeBatch>.fromOpaque(current).takeUnretainedValue()
        if !batch.postponed.contains(where: { $0 === queue }) { batch.postponed.insert(queue, at: 0) }
    }
}
