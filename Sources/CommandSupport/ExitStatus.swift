package import ArgumentParser
package import HTTPServer

/// What a command tells the shell when it ends.
package enum ExitStatus: Int32, Sendable {
    case done = 0
    /// The server, the disk or the system refused; the same command will fail again.
    case refused = 1
    /// The command line is wrong.
    case usage = 2
    /// The command was carried out in part, or perhaps: repeating it could do something twice.
    case uncertain = 3
    /// Not possible now, and nothing was done: the same command may work later (`EX_TEMPFAIL` of sysexits.h).
    case tryAgain = 75

    /// The status for an error that ends the command.
    package init(of error: any Error, parsedBy command: any ParsableCommand.Type) {
        if let failure = error as? CommandFailure {
            self = failure.status
            return
        }
        switch command.exitCode(for: error) {
        case .success: self = .done
        case .validationFailure: self = .usage
        default: self = .refused
        }
    }
}

/// A command that failed, with a message for people.
package struct CommandFailure: Error, CustomStringConvertible {
    package var status: ExitStatus
    package var message: String

    package init(status: ExitStatus, message: String) { (self.status, self.message) = (status, message) }

    package init(_ error: HTTPServerError) {
        self.init(status: error.isTemporary ? .tryAgain : .refused, message: "\(error)")
    }

    package var description: String { message }
}
