import Glibc
import TandemCommandSupport

/// Reads standard input as lines of text, as soon as they arrive.
package struct StandardInput {
    private var lines = TextLines()
    private var isAtEnd = false

    /// The maximum size of a line: 64 MiB of content in escaped JSON.
    static let lineBytesMax = 6 * 64 << 20

    package static var isTerminal: Bool { isatty(STDIN_FILENO) == 1 }

    /// Whether a user can see a question and answer it. A background process would be stopped if it read the terminal.
    package static var isInteractive: Bool { tcgetpgrp(STDIN_FILENO) == getpgrp() && isatty(STDERR_FILENO) == 1 }

    /// Asks a question on standard error. Any answer but yes means no.
    package static func confirms(_ question: String) throws -> Bool {
        StandardError.write("\(question) [y/N] ", ending: "")
        let answer = String(decoding: try read(), as: UTF8.self).lowercased()
        return ["y", "yes"].contains(answer.filter { !$0.isWhitespace })
    }

    /// The lines that have arrived since the last call, after waiting for at least one; nil at the end.
    mutating func next() throws -> [TextLines.Line]? {
        while !isAtEnd {
            let bytes = try Self.read()
            isAtEnd = bytes.isEmpty
            let complete = isAtEnd ? lines.end() : lines.take(bytes)
            if lines.isUTF16 { throw complete[0].failure }
            guard lines.openBytes <= Self.lineBytesMax else {
                throw CommandFailure(status: .refused, message: "a line of standard input is too long; split it")
            }
            if !complete.isEmpty { return complete }
        }
        return nil
    }

    /// The first line that is not UTF-8. Checks only regular files, because they can be read twice.
    static func firstUnreadableLine() throws -> TextLines.Line? {
        var information = stat()
        guard fstat(STDIN_FILENO, &information) == 0, information.st_mode & S_IFMT == S_IFREG else { return nil }
        let start = lseek(STDIN_FILENO, 0, SEEK_CUR)
        guard start >= 0 else { return nil }
        defer { lseek(STDIN_FILENO, start, SEEK_SET) }
        var input = StandardInput()
        while let lines = try input.next() {
            if let line = lines.first(where: \.isUnreadable) { return line }
        }
        return nil
    }

    /// The bytes that have arrived, after waiting for some; empty at the end.
    package static func read(from source: Int32 = STDIN_FILENO, named name: String = "standard input") throws -> [UInt8]
    {
        var buffer = [UInt8](repeating: 0, count: 65_536)
        while true {
            let count = Glibc.read(source, &buffer, buffer.count)
            if count >= 0 { return Array(buffer[..<count]) }
            if errno == EAGAIN {
                var descriptor = pollfd(fd: source, events: Int16(POLLIN), revents: 0)
                _ = poll(&descriptor, 1, -1)
            } else if errno != EINTR {
                let reason = String(cString: strerror(errno))
                throw CommandFailure(status: .refused, message: "can't read \(name): \(reason)")
            }
        }
    }
}
