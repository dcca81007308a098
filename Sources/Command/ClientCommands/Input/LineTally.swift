import TandemCoding
import TandemCommandSupport

/// Tracks the outcome of the input lines, so that the user can resume without duplicates or gaps.
struct LineTally {
    /// Whether to continue after a line that can't be sent.
    let keepGoing: Bool
    private var lastSent: TextLines.Line?
    private var worst: ExitStatus?

    init(keepGoing: Bool) {
        self.keepGoing = keepGoing
    }

    mutating func sent(_ line: TextLines.Line) { lastSent = line }

    /// Reports a failed line, and ends the command unless `keepGoing` is set. It always ends if the cluster is
    /// unavailable, because the following lines would fail too.
    mutating func failed(_ failure: CommandFailure, _ line: TextLines.Line) throws(CommandFailure) {
        let message = "\(line.location): \(failure.message)"
        guard keepGoing, failure.status != .tryAgain else {
            throw CommandFailure(status: status(for: failure.status), message: message + before(failure))
        }
        StandardError.write("tandem: \(message)")
        worst = worst == .uncertain ? worst : failure.status
    }

    /// Returns the note to append to a fatal error, which says which input lines were already sent.
    private func before(_ failure: CommandFailure) -> String {
        if let lastSent {
            return "\nAlready sent: \(lastSent.range)" + (worst == nil ? "." : ", except those listed above.")
        }
        return failure.status == .uncertain || worst == .uncertain ? "" : "\nNothing was sent."
    }

    /// Ends the command with the status of its worst line.
    func finish() throws(CommandFailure) {
        if let worst { throw CommandFailure(status: worst, message: "not every message was sent") }
    }

    /// The exit status to use. After a partial send it must not invite a retry, which would duplicate lines.
    private func status(for status: ExitStatus) -> ExitStatus {
        status == .tryAgain && (lastSent != nil || worst == .uncertain) ? .uncertain : status
    }
}

extension TextLines.Line {
    var isUnreadable: Bool { text == nil }

    /// Why an unreadable line can't be sent.
    var failure: CommandFailure { CommandFailure(status: .refused, message: "the input \(UTF8Text.refusal)") }
}
