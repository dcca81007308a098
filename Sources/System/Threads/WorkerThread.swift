import CTandemSystem
import Dispatch
import Synchronization
import TandemLibC

/// A dedicated thread for work that may block indefinitely.
///
/// A dispatch queue is unsuitable: Dispatch counts long-running blocks as busy workers, and starts no more once a
/// process has a few dozen.
package final class WorkerThread: Sendable {
    private static let startTimeout = Duration.seconds(10)
    private static let retryMicroseconds: UInt32 = 50_000

    private let name: String
    private let finished = DispatchGroup()
    private let handle = Mutex<pthread_t?>(nil)

    /// - Parameter name: shown by `ps -L` and `perf`. Longer names are cut to 15 bytes.
    package init(name: String) {
        self.name = String(decoding: name.utf8.prefix(15), as: UTF8.self)
    }

    /// Starts a thread that the process can't work without. Blocks during a brief shortage of threads, and traps if
    /// the shortage lasts. Must be called at most once.
    package func start(_ body: @escaping @Sendable () -> Void) {
        let deadline = MonotonicInstant.now + Self.startTimeout
        while !tryStart(body) {
            precondition(.now < deadline, "can't start the thread \(name). Raise the limit on threads.")
            usleep(Self.retryMicroseconds)
        }
    }

    /// Starts the thread, or returns false if the system is out of threads. A node that is serving uses only this.
    package func tryStart(_ body: @escaping @Sendable () -> Void) -> Bool {
        finished.enter()
        let start = ThreadStart { [name, finished] in
            cthreads_name_current(name)
            body()
            finished.leave()
        }
        let hasStarted = handle.withLock { handle in
            precondition(handle == nil, "thread \(name) is already started")
            handle = start.run()
            return handle != nil
        }
        if !hasStarted { finished.leave() }
        return hasStarted
    }

    /// Waits until the body has returned. Returns immediately if the thread was never started.
    package func join() {
        finished.wait()
    }

    /// Whether the caller runs on this thread.
    package var isCurrent: Bool {
        handle.withLock { handle in handle.map { pthread_equal($0, pthread_self()) != 0 } ?? false }
    }
}
