import Dispatch
import Synchronization
import TandemLibC

private let signalCount = Atomic(0)
/// The uptime in nanoseconds at the first signal since the handlers were installed; 0 before it.
private let firstSignalTime = Atomic<UInt64>(0)

/// It must not lock or allocate, because it runs as a signal handler.
private func handleStopSignal(_ number: Int32) {
    // A supervisor that signals a whole process group, and a parent that forwards the signal, repeat it within
    // milliseconds. A signal after this interval is a deliberate request to exit immediately.
    let repeatNanoseconds: UInt64 = 1_000_000_000
    let now = DispatchTime.now().uptimeNanoseconds
    let (isFirst, first) = firstSignalTime.compareExchange(expected: 0, desired: now, ordering: .relaxed)
    if isFirst || now < first + repeatNanoseconds {
        signalCount.add(1, ordering: .relaxed)
    } else {
        signal(number, SIG_DFL)
        kill(getpid(), number)
    }
}

/// Calls a function after SIGTERM or SIGINT. Signals within a second count as one, and a later one ends the process.
///
/// The last watch to end restores the program's own handlers, which a dispatch source can't do on Linux.
package struct SignalWatch {
    private struct Installation {
        var watchCount = 0
        var replaced: [Int32: sigaction] = [:]
    }

    private static let installation = Mutex(Installation())
    private let polling: Task<Void, Never>

    package init(onSignal: @escaping @Sendable () -> Void) {
        let earlier = signalCount.load(ordering: .relaxed)
        Self.installation.withLock { installation in
            installation.watchCount += 1
            guard installation.watchCount == 1 else { return }
            firstSignalTime.store(0, ordering: .relaxed)
            for number in [SIGTERM, SIGINT] {
                sigaction(number, nil, &installation.replaced[number, default: sigaction()])
                signal(number, handleStopSignal)
            }
        }
        // A signal handler must not lock or allocate, so it can't resume a task.
        let executor = WorkerExecutor()
        polling = executor.start {
            while await executor.sleep(for: .milliseconds(100)) {
                if signalCount.load(ordering: .relaxed) != earlier { return onSignal() }
            }
        }
    }

    package func cancel() {
        polling.cancel()
        Self.installation.withLock { installation in
            installation.watchCount -= 1
            guard installation.watchCount == 0 else { return }
            for (number, var action) in installation.replaced { sigaction(number, &action, nil) }
        }
    }
}
