import Synchronization
import TandemClient

/// Says on standard error what a command waits for, once that takes longer than a second, and when it continues.
final class WaitNotice: Sendable {
    private struct State {
        /// When the current call began, while no node has answered.
        var start: ContinuousClock.Instant?
        var reason = ""
        var isSaid = false
    }

    private static let patience = Duration.seconds(1)

    private let state = Mutex(State())

    func note(_ progress: CallProgress) {
        let goesOn = state.withLock { state in
            switch progress {
            case .began(let node):
                // If a call ran out of time, the next one waits for the same thing.
                if state.start == nil { (state.start, state.reason) = (.now, "no response from \(node) yet") }
                return false
            case .waits(let reason):
                // A long poll reports no beginning, because its silence is normal.
                (state.start, state.reason) = (state.start ?? .now, reason.message)
                return false
            case .ended(let isDone):
                defer { state = State() }
                return isDone && state.isSaid
            }
        }
        if goesOn { StandardError.write("tandem: resumed") }
    }

    /// Runs until its task is cancelled.
    func watch() async {
        while (try? await Task.sleep(for: .milliseconds(200))) != nil {
            if let reason = overdue(at: .now) { StandardError.write("tandem: waiting: \(reason)") }
        }
    }

    /// What is waited for, if that must be said now. Returned once for each wait.
    func overdue(at now: ContinuousClock.Instant) -> String? {
        state.withLock { state in
            guard let start = state.start, !state.isSaid, start.duration(to: now) >= Self.patience else { return nil }
            state.isSaid = true
            return state.reason
        }
    }
}
