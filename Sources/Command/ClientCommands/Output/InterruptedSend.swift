import Glibc
import Synchronization
import TandemCommandSupport

/// Reports which lines were sent if a signal interrupts the command.
final class InterruptedSend: Sendable {
    /// The progress through the input.
    struct Lines {
        /// All lines up to this one are stored, except rejected ones.
        var sent: TextLines.Line?
        /// The last line of the in-flight request, if any.
        var inFlight: TextLines.Line?
        var hasRefused = false

        var report: String {
            let others = hasRefused ? ", except those listed above" : ""
            let known = sent.map { "Sent: \($0.range)\(others)" } ?? "No line was acknowledged"
            return inFlight.map { "\(known). Input up to \($0.location) may have been stored." } ?? "\(known)."
        }
    }

    private let lines = Mutex(Lines())

    func sends(through line: TextLines.Line) { lines.withLock { $0.inFlight = line } }

    func sent(through line: TextLines.Line) { lines.withLock { ($0.sent, $0.inFlight) = (line, nil) } }

    func refused() { lines.withLock { ($0.inFlight, $0.hasRefused) = (nil, true) } }

    func report() {
        // Start a new line on a terminal, because the progress indicator may occupy the current one.
        StandardError.write((isatty(STDERR_FILENO) == 1 ? "\n" : "") + lines.withLock { $0.report })
    }

    /// Terminates the process with the signal's default action.
    func end(by stop: StopSignals.Stop) -> Never {
        report()
        signal(stop.number, SIG_DFL)
        kill(getpid(), stop.number)
        // The signal arrives on another thread. It does not terminate PID 1 in a container, so exit explicitly.
        sleep(1)
        _exit(128 + stop.number)
    }
}
