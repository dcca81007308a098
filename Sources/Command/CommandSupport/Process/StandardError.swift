import Glibc
import Logging

/// A command's diagnostic output.
package enum StandardError {
    package static func write(_ line: String, ending: String = "\n") {
        Array((line + ending).utf8).withUnsafeBytes { write(bytes: $0) }
    }

    package static func writeWarning(_ text: String) { write(text, level: .warning) }

    static func writeError(_ text: String) { write(text, level: .error) }

    private static func write(_ text: String, level: Logger.Level) {
        // The journal reads a priority only at the start of a line, and a job may have left one unfinished on either of
        // its outputs. The journal drops empty lines.
        let lineBreak = Journal.isStandardError ? "\n" : ""
        write(lineBreak + Journal.addingPriority(level, to: text))
    }

    package static func write(bytes: UnsafeRawBufferPointer) {
        var rest = bytes
        while !rest.isEmpty {
            let count = Glibc.write(STDERR_FILENO, rest.baseAddress, rest.count)
            // If standard error is gone, there is nowhere left to report that.
            guard count >= 0 || errno == EINTR else { return }
            rest = UnsafeRawBufferPointer(rebasing: rest.dropFirst(max(count, 0)))
        }
    }
}
