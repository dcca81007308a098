import TandemLibC

/// Passes a Swift closure to a new thread through `pthread_create`.
final class ThreadStart: Sendable {
    private let body: @Sendable () -> Void

    init(_ body: @escaping @Sendable () -> Void) { self.body = body }

    /// Runs the body on a new, detached thread, which owns this object until it starts.
    ///
    /// - Returns: nil if the system is out of threads or memory.
    func run() -> pthread_t? {
        var thread = pthread_t()
        let context = Unmanaged.passRetained(self)
        let failure = pthread_create(
            &thread,
            nil,
            { context in
                guard let context else { preconditionFailure("a thread was started without its closure") }
                Unmanaged<ThreadStart>.fromOpaque(context).takeRetainedValue().body()
                return nil
            },
            context.toOpaque()
        )
        guard failure == 0 else {
            context.release()
            return nil
        }
        pthread_detach(thread)
        return thread
    }
}
