import Synchronization
import TandemLibC

private let signalCount = Atomic(0)

/// Calls a function after SIGTERM or SIGINT. The last watch to end restores the program's own handlers, which a
/// dispatch source can't do on Linux.
struct SignalWatch {
    private struct Installation {
        var watchCount = 0
        var replaced: [Int32: sigaction] = [:]
    }

    private static let installation = Mutex(Installation())
    private let polling: Task<Void, Never>

    init(onSignal: @escaping @Sendable () -> Void) {
        let earlier = signalCount.load(ordering: .relaxed)
        Self.installation.withLock { installation in
            installation.watchCount += 1
            guard installation.watchCount == 1 else { return }
            for number in [SIGTERM, SIGINT] {
                sigaction(number, nil, &installation.replaced[number, default: sigaction()])
                signal(number) { number in
                    signal(number, SIG_DFL)
                    signalCount.add(1, ordering: .relaxed)
                }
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

    func cancel() {
        polling.cancel()
        Self.installation.withLock { installation in
            installation.watchCount -= 1
            guard installation.watchCount == 0 else { return }
            for (number, var action) in installation.replaced { sigaction(number, &action, nil) }
        }
    }
}
