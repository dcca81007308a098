import Glibc
import Synchronization

/// Says which lines were sent when somebody ends the command in the middle of its input.
final class InterruptedSend: Sendable {
    /// What is known of the lines.
    struct Lines {
        /// All up to here are stored, but for those that were refused.
        var sent: TextLines.Line?
        /// The last line of the request under way; nil if there is none.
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

    /// Ends the process, as the signal would have done by itself.
    func end(by stop: StopSignals.Stop) -> Never {
        // The progress may stand on this line.
        StandardError.write((isatty(STDERR_FILENO) == 1 ? "\n" : "") + lines.withLock { $0.report })
        signal(stop.number, SIG_DFL)
        kill(getpid(), stop.number)
        // It comes on another thread. The first process of a container is not ended by it.
        sleep(1)
        _exit(128 + stop.number)
    }
}
