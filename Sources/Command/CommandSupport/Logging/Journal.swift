import Glibc
import Logging

/// The systemd journal, which takes a line's priority from a prefix such as `<4>`, and removes that prefix.
enum Journal {
    /// The variable alone proves nothing, because a child whose standard error is redirected inherits it too.
    static let isStandardError: Bool = {
        var file = stat()
        guard let stream = getenv("JOURNAL_STREAM"), fstat(STDERR_FILENO, &file) == 0 else { return false }
        return String(cString: stream) == "\(file.st_dev):\(file.st_ino)"
    }()

    /// Begins each line with the level's priority if standard error is the journal.
    static func addingPriority(_ level: Logger.Level, to text: String) -> String {
        guard isStandardError else { return text }
        let lines = text.split(separator: "\n", omittingEmptySubsequences: false)
        return lines.map { "<\(priority(of: level))>\($0)" }.joined(separator: "\n")
    }

    /// The numbers of syslog(3).
    private static func priority(of level: Logger.Level) -> Int {
        switch level {
        case .critical: 2
        case .error: 3
        case .warning: 4
        case .notice: 5
        case .info: 6
        case .debug, .trace: 7
        }
    }
}
