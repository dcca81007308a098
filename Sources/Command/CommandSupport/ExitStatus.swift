package import ArgumentParser
package import TandemHTTPServer

/// A command's exit status.
package enum ExitStatus: Int32, Sendable {
    case done = 0
    /// A permanent failure of the server, the disk or the system. A retry would fail too.
    case refused = 1
    /// The command line is wrong.
    case usage = 2
    /// The command partly succeeded, or its outcome is unknown. A retry could create duplicates.
    case uncertain = 3
    /// A temporary failure without any effect. A retry may succeed (`EX_TEMPFAIL` in sysexits.h).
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

/// A command's failure, with a human-readable message.
package struct CommandFailure: Error, CustomStringConvertible {
    package var status: ExitStatus
    package var message: String

    package init(status: ExitStatus, message: String) { (self.status, self.message) = (status, message) }

    package init(_ error: HTTPServerError) {
        self.init(status: error.isTemporary ? .tryAgain : .refused, message: "\(error)")
    }

    package var description: String { message }
}
