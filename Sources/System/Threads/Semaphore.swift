import CTandemSystem
import TandemLibC

/// A counting semaphore whose timeouts use the monotonic clock. Unlike `DispatchSemaphore` on Linux, it is not affected
/// by changes to the wall clock.
///
/// Each signal releases one wait, either a current one or a future one.
// Sendable because the pointer never changes and the system's semaphore is thread-safe.
package final class Semaphore: @unchecked Sendable {
    private let semaphore: OpaquePointer

    package init() {
        guard let semaphore = cthreads_semaphore_create() else { preconditionFailure("no memory for a semaphore") }
        self.semaphore = semaphore
    }

    deinit { cthreads_semaphore_destroy(semaphore) }

    package func signal() { cthreads_semaphore_signal(semaphore) }

    package func wait() { cthreads_semaphore_wait(semaphore) }

    /// - Parameter nanoseconds: the deadline, on CLOCK_MONOTONIC.
    /// - Returns: false if the wait timed out.
    package func wait(until nanoseconds: UInt64) -> Bool {
        cthreads_semaphore_wait_until(semaphore, nanoseconds)
    }

    /// - Returns: false if the wait timed out.
    package func wait(atMost time: Duration) -> Bool {
        var now = timespec()
        clock_gettime(CLOCK_MONOTONIC, &now)
        let (seconds, attoseconds) = max(time, .zero).components
        // Clamp to a century, so that the sum cannot overflow.
        let whole = UInt64(now.tv_sec) + UInt64(min(seconds, 100 * 366 * 86_400))
        let nanoseconds = UInt64(now.tv_nsec) + UInt64(attoseconds / 1_000_000_000)
        return wait(until: whole * 1_000_000_000 + nanoseconds)
    }
}
