import Glibc
import TandemCommandSupport

/// Shows on a terminal how far a long search has come.
struct SearchProgress {
    private let isEnabled: Bool
    private let start = ContinuousClock.now

    private static let delay = Duration.milliseconds(500)
    private static let eraseLine = "\u{1b}[K"

    init(isSearch: Bool) { isEnabled = isSearch && isatty(STDERR_FILENO) == 1 }

    private var isShown: Bool { isEnabled && ContinuousClock.now - start >= Self.delay }

    /// Leaves the cursor at the start of the line, so that a notice or the shell's prompt overwrites the text.
    func show(_ text: String) {
        if isShown { StandardError.write(Self.eraseLine + text, ending: "\r") }
    }

    func clear() { show("") }
}
