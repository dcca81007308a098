import Dispatch
import Synchronization
import TandemThreads

/// Starts the server's long-running threads.
enum PlainThread {
    /// Starts a thread and waits until its body calls `isReady`, or throws instead. The thread leaves `group` when the
    /// body returns.
    static func start(
        _ name: String,
        in group: DispatchGroup,
        body: @escaping @Sendable (_ isReady: () -> Void) throws(HTTPServerError) -> Void
    ) throws(HTTPServerError) {
        let failure = Mutex<HTTPServerError?>(nil)
        let reported = DispatchSemaphore(value: 0)
        group.enter()
        WorkerThread(name: name).start {
            do throws(HTTPServerError) {
                try body { reported.signal() }
            } catch {
                failure.withLock { $0 = error }
                reported.signal()
            }
            group.leave()
        }
        reported.wait()
        if let error = failure.withLock({ $0 }) { throw error }
    }
}
