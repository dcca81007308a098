import Glibc
import TandemCommandSupport
import TandemNodeRuntime

/// A progress bar on standard error, if that is a terminal.
struct BackupProgress {
    private let isTerminal = isatty(STDERR_FILENO) == 1
    private var lastShown: ContinuousClock.Instant?

    private static let width = 25
    private static let clearLine = "\r\u{1B}[K"

    mutating func show(_ parser: BackupParser) {
        guard isTerminal, let total = parser.header?.estimatedBytes else { return }
        if let lastShown, lastShown.duration(to: .now) < .milliseconds(100) { return }
        lastShown = .now
        // Cap the percentage, because the total is an estimate.
        let percent = min(99, parser.byteCount * 100 / max(1, Int(total)))
        let bar = (0..<Self.width).map { $0 < percent * Self.width / 100 ? "#" : "." }.joined()
        StandardError.write("\(Self.clearLine)[\(bar)] \(percent)% \(Self.size(parser.byteCount))", ending: "")
    }

    func clear() { if lastShown != nil { StandardError.write(Self.clearLine, ending: "") } }

    static func size(_ bytes: Int) -> String {
        for (unit, shift) in [("GiB", 30), ("MiB", 20), ("KiB", 10)] where bytes >> shift > 0 {
            return "\(bytes >> shift).\((bytes * 10) >> shift % 10) \(unit)"
        }
        return "\(bytes) bytes"
    }
}
