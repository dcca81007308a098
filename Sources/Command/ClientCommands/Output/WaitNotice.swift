import Synchronization
import TandemClient
import TandemCommandSupport

/// Reports on standard error when a command has been waiting for more than a second, and when it resumes.
package final class WaitNotice: Sendable {
    private struct State {
        /// When the current call began; nil once a node has responded.
        var start: ContinuousClock.Instant?
        var reason = ""
        var isPrinted = false
    }

    private static let noticeDelay = Duration.seconds(1)

    private let state = Mutex(State())
    private let search: SearchProgress?

    package init() { search = nil }

    /// - Parameter search: reports the waits for the token's rate limit instead, because a long search has many.
    init(search: SearchProgress?) { self.search = search }

    func note(_ progress: CallProgress) {
        if let search, case .waits(let reason) = progress, reason.problem?.name == "rate-limited" {
            state.withLock { $0.start = nil }
            return search.noteRateLimit()
        }
        let hasResumed = state.withLock { state in
            switch progress {
            case .began(let node):
                // After a timeout, the next call continues the same wait.
                if state.start == nil { (state.start, state.reason) = (.now, "no response from \(node) yet") }
                return false
            case .waits(let reason):
                // Start the wait here if necessary, because a long poll does not report `.began`.
                (state.start, state.reason) = (state.start ?? .now, reason.message)
                return false
            case .ended(let isDone):
                defer { state = State() }
                return isDone && state.isPrinted
            }
        }
        if hasResumed { StandardError.write("tandem: resumed") }
    }

    /// Runs until its task is cancelled.
    func watch() async {
        while (try? await Task.sleep(for: .milliseconds(200))) != nil {
            if let reason = overdue(at: .now) { StandardError.write("tandem: waiting: \(reason)") }
        }
    }

    /// The reason for the wait, if it is time to report it. Returned once per wait.
    func overdue(at now: ContinuousClock.Instant) -> String? {
        state.withLock { state in
            guard let start = state.start, !state.isPrinted, start.duration(to: now) >= Self.noticeDelay else {
                return nil
            }
            state.isPrinted = true
            return state.reason
        }
    }
}
