import Glibc
import TandemCommandSupport

/// Shows on a terminal how many messages are sent, if their ids are written elsewhere.
struct SendProgress {
    private let isShown = isatty(STDERR_FILENO) == 1 && isatty(STDOUT_FILENO) == 0
    private var count = 0
    private var lastShown = ContinuousClock.now

    private static let interval = Duration.milliseconds(200)

    mutating func add(_ count: Int) {
        self.count += count
        guard isShown, ContinuousClock.now - lastShown >= Self.interval else { return }
        lastShown = .now
        StandardError.write("\r\(self.count) messages sent", ending: "")
    }

    func finish() {
        if isShown, count > 0 { StandardError.write("\r\(count) messages sent") }
    }
}
