import CTandemSystem
import Glibc
import Synchronization
import TandemClient
import TandemCommandSupport
import TandemThreads

/// Copies a command's standard error to that of the worker, and remembers its end.
///
/// It continues until every writer has closed the pipe, because a command may leave background processes behind.
final class ErrorRelay: Sendable {
    private struct State {
        /// The pipe's read end; nil once it is closed.
        var descriptor: Int32?
        var tail: [UInt8] = []
    }

    private static let tailBytes: Int = TandemConsumer.Failure.detailBytesMax
    /// The capacity of a pipe, so that one read empties it.
    private static let bufferBytes: Int = 64 << 10

    /// The pipe's write end. The caller closes it once the command has started.
    let input: Int32
    private let state: Mutex<State>

    init() throws(CommandFailure) {
        var ends: [Int32] = [-1, -1]
        let code = cprocess_pipe(&ends)
        guard code == 0 else {
            throw CommandFailure(
                status: .refused,
                message: "can't create a pipe: \(String(cString: strerror(code))). Check the limit on open files."
            )
        }
        input = ends[1]
        state = Mutex(State(descriptor: ends[0]))
        WorkerThread(name: "job-errors").start { [self, output = ends[0]] in
            var event = pollfd(fd: output, events: Int16(POLLIN), revents: 0)
            repeat { poll(&event, 1, -1) } while state.withLock({ Self.copy(&$0) })
            state.withLock { $0.descriptor = nil }
            close(output)
        }
    }

    /// Copies what is still in the pipe, and returns the end of all output. Call it once the command has exited.
    func finish() -> String {
        state.withLock { state in
            _ = Self.copy(&state)
            return String(decoding: state.tail, as: UTF8.self)
        }
    }

    /// Copies the available bytes. Returns whether more may follow.
    private static func copy(_ state: inout State) -> Bool {
        guard let descriptor = state.descriptor else { return false }
        return withUnsafeTemporaryAllocation(of: UInt8.self, capacity: bufferBytes) { buffer in
            let count = read(descriptor, buffer.baseAddress, buffer.count)
            guard count > 0 else { return count < 0 && [EAGAIN, EINTR].contains(errno) }
            state.tail = Array((state.tail + buffer[..<count].suffix(tailBytes)).suffix(tailBytes))
            StandardError.write(bytes: UnsafeRawBufferPointer(UnsafeMutableBufferPointer(rebasing: buffer[..<count])))
            return true
        }
    }
}
