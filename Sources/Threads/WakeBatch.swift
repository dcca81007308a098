import CThreads

/// A queue whose receiving thread may be asleep.
package protocol Wakeable: AnyObject {
    /// Wakes the receiver, unless it is awake by now.
    func wakeReceiver()
}

/// Postpones the wake-ups that one thread causes, so that each receiver wakes once and finds a whole batch of work.
/// Other threads can still wake those receivers in the meantime.
package final class WakeBatch {
    private var postponed: [any Wakeable] = []

    package init() {}

    /// Runs `body`, and then wakes the receivers of everything that it queued. `body` must not wait for them.
    package func collect(_ body: () -> Void) {
        precondition(cthreads_local() == nil, "wake batches can't be nested")
        cthreads_set_local(Unmanaged.passUnretained(self).toOpaque())
        body()
        cthreads_set_local(nil)
        for queue in postponed { queue.wakeReceiver() }
        if !postponed.isEmpty { postponed.removeAll(keepingCapacity: true) }
    }

    /// Wakes the receiver at the end of this thread's batch, or now if there is none.
    package static func wake(_ queue: any Wakeable) {
        guard let current = cthreads_local() else { return queue.wakeReceiver() }
        let batch = Unmanaged<WakeBatch>.fromOpaque(current).takeUnretainedValue()
        if !batch.postponed.contains(where: { $0 === queue }) { batch.postponed.append(queue) }
    }
}
