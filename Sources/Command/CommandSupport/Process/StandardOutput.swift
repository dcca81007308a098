import Glibc

/// A command's output. It is written at once, so that its reader can act on each line, and is never lost silently.
package enum StandardOutput {
    /// Why the output could not be written.
    package struct Failure: Error {
        /// The value of errno.
        package var code: Int32
    }

    /// Writes a line. If the pipe is closed, as with `| head`, the process exits with SIGPIPE.
    ///
    /// - Parameter beforeExit: called before that exit, if the process ignores SIGPIPE.
    /// - Throws: `CommandFailure` if the line can't be written.
    package static func print(_ text: String, beforeExit: () -> Void = {}) throws {
        do throws(Failure) {
            try write(text + "\n")
        } catch {
            if error.code == EPIPE { beforeExit() }
            throw commandFailure(for: error)
        }
    }

    /// Writes all of the text. Nothing is buffered.
    package static func write(_ text: String) throws(Failure) { try write(Array(text.utf8)) }

    /// Writes all bytes, to standard output or to a blocking descriptor.
    package static func write(_ bytes: [UInt8], to descriptor: Int32 = STDOUT_FILENO) throws(Failure) {
        var written = 0
        while written < bytes.count {
            // A pipe may accept only part of the data, so limit the size of each copy.
            let part = Array(bytes[written..<min(written + 65_536, bytes.count)])
            let count = Glibc.write(descriptor, part, part.count)
            if count >= 0 {
                written += count
            } else if errno == EAGAIN {
                // Wait until it is writable. Another process that shares the terminal or pipe made it non-blocking.
                _ = happened(POLLOUT, on: descriptor, within: -1)
            } else if errno != EINTR {
                throw Failure(code: errno)
            }
        }
    }

    /// Closes the output. Some file systems report a full disk only at this point.
    package static func close() throws {
        // If standard output was already closed, no data was lost.
        guard Glibc.close(STDOUT_FILENO) != 0, errno != EBADF, errno != EINTR else { return }
        throw commandFailure(for: Failure(code: errno))
    }

    /// Whether the reader has gone: the other end of the pipe or the terminal is closed.
    package static var isAbandoned: Bool { isAbandoned(STDOUT_FILENO) }

    package static func isAbandoned(_ descriptor: Int32) -> Bool {
        happened(0, on: descriptor, within: 0) & (POLLERR | POLLHUP) != 0
    }

    /// Terminates the process with SIGPIPE.
    package static func endAbandoned() -> Never {
        signal(SIGPIPE, SIG_DFL)
        raise(SIGPIPE)
        // Exit explicitly, because the signal does not terminate PID 1 in a container.
        exit(128 + SIGPIPE)
    }

    private static func happened(_ events: Int32, on descriptor: Int32, within milliseconds: Int32) -> Int32 {
        var request = pollfd(fd: descriptor, events: Int16(events), revents: 0)
        return poll(&request, 1, milliseconds) > 0 ? Int32(request.revents) : 0
    }

    private static func commandFailure(for failure: Failure) -> CommandFailure {
        if failure.code == EPIPE { endAbandoned() }
        return CommandFailure(
            status: .refused,
            message: "can't write to standard output: \(String(cString: strerror(failure.code)))"
        )
    }
}
