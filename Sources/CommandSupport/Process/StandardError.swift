import Glibc

/// Messages beside a command's output.
package enum StandardError {
    /// Writes a line.
    package static func write(_ line: String, ending: String = "\n") {
        let bytes = Array((line + ending).utf8)
        // If standard error is gone, there is nowhere left to report that.
        _ = Glibc.write(STDERR_FILENO, bytes, bytes.count)
    }
}
