import Glibc
import Synchronization
import TandemCommandSupport

/// Shows on a terminal how far a long search has come, and whether the token's rate limit slows it.
final class SearchProgress: Sendable {
    private struct State {
        var text = "Searching"
        var isSlowed = false
    }

    private let isTerminal = isatty(STDERR_FILENO) == 1
    private let start = ContinuousClock.now
    private let state = Mutex(State())

    private static let delay = Duration.milliseconds(500)
    private static let eraseLine = "\u{1b}[K"
    private static let slowed = "slowed by the token's rate limit"

    func show(_ text: String) {
        let isSlowed = state.withLock { state in
            state.text = text
            return state.isSlowed
        }
        replaceLine(with: isSlowed ? "\(text) (\(Self.slowed))" : text)
    }

    func clear() { replaceLine(with: "") }

    /// The remark stays for the rest of the search, because most of its further steps will wait too.
    func noteRateLimit() {
        let earlier = state.withLock { state in
            defer { state.isSlowed = true }
            return state
        }
        if isTerminal {
            show(earlier.text)
        } else if !earlier.isSlowed {
            StandardError.write("tandem: the search is \(Self.slowed)")
        }
    }

    /// Leaves the cursor at the start of the line, so that a notice or the shell's prompt overwrites the text.
    private func replaceLine(with text: String) {
        let isLong = ContinuousClock.now - start >= Self.delay || state.withLock { $0.isSlowed }
        if isTerminal, isLong { StandardError.write(Self.eraseLine + text, ending: "\r") }
    }
}
