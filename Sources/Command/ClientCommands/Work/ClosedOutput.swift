import Glibc
import TandemCommandSupport

/// Detects that the worker's output has no reader. Every command that prints would then fail.
enum ClosedOutput {
    static let failure = CommandFailure(status: .refused, message: "stopped, because the output's reader has ended")

    /// Whether a pipeline has ended.
    static var hasEndedPipeline: Bool { closed.contains { fileType(of: $0) == S_IFIFO } }

    /// Whether a closed pipe or socket may be the reason why a command has failed.
    static var explainsFailure: Bool { StandardOutput.isAbandoned && !isTerminal(STDOUT_FILENO) }

    /// Whether a command that starts now writes to a terminal that has not hung up.
    static var hasTerminal: Bool { isatty(STDOUT_FILENO) == 1 }

    /// After a logout, redirects the output of the worker and of its later commands to /dev/null.
    static func leaveHungUpTerminal() throws(CommandFailure) {
        for descriptor in closed where isTerminal(descriptor) {
            let nowhere = open("/dev/null", O_WRONLY | O_CLOEXEC)
            defer { if nowhere >= 0 { close(nowhere) } }
            guard nowhere >= 0, dup2(nowhere, descriptor) >= 0 else { throw failure }
        }
    }

    private static var closed: [Int32] { [STDOUT_FILENO, STDERR_FILENO].filter(StandardOutput.isAbandoned) }

    /// Unlike `isatty`, this stays true after a hang-up.
    private static func isTerminal(_ descriptor: Int32) -> Bool { fileType(of: descriptor) == S_IFCHR }

    private static func fileType(of descriptor: Int32) -> mode_t? {
        var status = stat()
        return fstat(descriptor, &status) == 0 ? status.st_mode & S_IFMT : nil
    }
}
