package import ArgumentParser
import Glibc
import TandemSecurity

extension ParsableCommand {
    /// Reports an error, or prints the help or the version, and exits with the matching status.
    ///
    /// - Parameters:
    ///   - variables: the environment variables that were used.
    ///   - warnings: further lines for a usage error.
    package static func end(with error: any Error, variables: [String], warnings: () -> [String]) -> Never {
        let error = (error as? SecurityError).map { CommandFailure(status: .refused, message: $0.description) } ?? error
        let status = ExitStatus(of: error, parsedBy: self)
        let text = (error as? CommandFailure).map { "\(_commandName): \($0.message)" } ?? fullMessage(for: error)
        if status == .done {
            do {
                if !text.isEmpty { try StandardOutput.print(text) }
                try StandardOutput.close()
            } catch {
                end(with: error, variables: [], warnings: warnings)
            }
        } else {
            StandardError.writeError(text.withoutCredentials)
            if status == .usage {
                for warning in warnings() { StandardError.writeError("\(warning).") }
                if !variables.isEmpty {
                    StandardError.writeError("Read from the environment: \(variables.joined(separator: ", ")).")
                }
            }
        }
        Glibc.exit(status.rawValue)
    }
}

extension String {
    /// Hides JWTs, PEM blocks and the user part of URLs. Errors quote invalid arguments, which may be any of these.
    package var withoutCredentials: String {
        JWT.redacting(self).replacing(/-----BEGIN [\s\S]*-----END [\w ]+-----/, with: "[redacted]")
            // An invalid URL may lack its scheme, and its password may have any character.
            .replacing(/The value '.*@(?=.*' is invalid for ')/, with: "The value '[redacted]@")
            .replacing(/(nats|tls):\/\/\S*@/) { "\($0.1)://[redacted]@" }
            // A password may have a slash, but an @ after `HOST:PORT/` is in a path. The doctor's `--stopped` line has
            // no user part either, but lists members: `url=http://a:1,voter=b@http://b:1`.
            .replacing(/(https?):\/\/(?![^\s\/@]*:\d+\/)(?:[^\s\/:]*:\S*|[^\s\/]*)@(?!https?:\/\/)/) {
                "\($0.1)://[redacted]@"
            }
            // An unexpected argument of the form `USER:PASSWORD@HOST:PORT`.
            .replacing(/'[^\s':]+:(?!\/\/)\S*@(?=[\w.:\[\]-]+:\d+\/?')/, with: "'[redacted]@")
    }
}
