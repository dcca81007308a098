import Glibc
import TandemCoding
import TandemCommandSupport

/// Reads all of a file or a pipe as UTF-8 text.
package enum TextFile {
    package static let bytesMax: Int = 64 << 20

    /// Returns the text without its byte order mark.
    ///
    /// - Parameter path: `-` for standard input.
    package static func read(at path: String) throws -> String {
        func failure(_ cause: String) -> CommandFailure {
            CommandFailure(status: .refused, message: "can't read \(PlainText.line(path)): \(cause)")
        }
        let descriptor = path == "-" ? dup(STDIN_FILENO) : open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { throw failure(String(cString: strerror(errno))) }
        defer { close(descriptor) }
        var bytes: [UInt8] = []
        while case let part = try StandardInput.read(from: descriptor, named: path), !part.isEmpty {
            bytes += part
            guard bytes.count <= bytesMax else { throw failure("it is larger than \(bytesMax >> 20) MiB. Split it") }
        }
        guard let text = String(validating: bytes[...].withoutByteOrderMark, as: UTF8.self) else {
            throw failure("it \(UTF8Text.refusal)")
        }
        return text
    }
}
