import Glibc
import TandemCommandSupport

/// Detects that the reader of the worker's output has ended. Every command that prints would then fail.
enum ClosedOutput {
    static let failure = CommandFailure(status: .refused, message: "stopped, because the output's reader has ended")

    /// Whether a pipeline has ended. Commands that print nothing can outlive a terminal, so that does not count.
    static var hasEndedPipeline: Bool { closed.contains(where: isPipe) }

    /// Whether it may be the reason why a command has failed.
    static var explainsFailure: Bool { StandardOutput.isAbandoned }

    private static var closed: [Int32] { [STDOUT_FILENO, STDERR_FILENO].filter(StandardOutput.isAbandoned) }

    private static func isPipe(_ descriptor: Int32) -> Bool {
        var status = stat()
        return fstat(descriptor, &status) == 0 && status.st_mode & S_IFMT == S_IFIFO
    }
}
