import TandemThreads

/// A thread that runs work items serially.
final class WorkerQueue: Sendable {
    private let inbox = Inbox<(@Sendable () -> Void)?>()
    private let thread: WorkerThread

    init(name: String) { thread = WorkerThread(name: name) }

    func start() {
        thread.start { [inbox] in
            var work: [(@Sendable () -> Void)?] = []
            while true {
                inbox.receive(into: &work, until: nil)
                for item in work {
                    guard let item else { return }
                    item()
                }
                work.removeAll(keepingCapacity: true)
            }
        }
    }

    func async(_ work: @escaping @Sendable () -> Void) { inbox.send(work) }

    /// Stops the thread after the queued work.
    func stop() {
        inbox.send(nil)
        thread.join()
    }
}
