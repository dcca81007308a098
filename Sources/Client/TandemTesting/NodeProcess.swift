import Foundation
import Synchronization
package import TandemLibC

/// A running `tandem serve` or other test process. It is killed when this process exits for any reason.
package final class NodeProcess: Sendable {
    /// How a process exited.
    package enum End: Hashable, Sendable {
        case exited(Int32)
        case killed(signal: Int32)
    }

    package let processID: pid_t
    private let end: Mutex<End?>

    private init(processID: pid_t) {
        self.processID = processID
        end = Mutex(nil)
    }

    /// Nil while the process runs.
    package var ended: End? { end.withLock { $0 } }

    /// Starts a program, and appends its output to the file at `log`.
    ///
    /// One thread starts the process and then waits for it, because Linux sends the parent-death signal when the
    /// *thread* that started the process exits.
    package static func start(_ arguments: [String], log: String) async throws -> NodeProcess {
        try await withCheckedThrowingContinuation { continuation in
            Thread.detachNewThread {
                do {
                    let process = NodeProcess(processID: try spawn(arguments, log: log))
                    continuation.resume(returning: process)
                    process.waitForEnd()
                } catch {
                    continuation.resume(throwing: error)
                }
            }
        }
    }

    /// Sends a signal, unless the process has exited and its id may have been reused.
    package func send(_ signal: Int32) {
        end.withLock { end in
            if end == nil { kill(processID, signal) }
        }
    }

    /// Whether all of its threads are stopped by SIGSTOP or have exited.
    package var isStopped: Bool {
        let tasks = "/proc/\(processID)/task"
        guard let threads = try? FileManager.default.contentsOfDirectory(atPath: tasks) else { return true }
        return threads.allSatisfy { thread in
            // The format is "ID (NAME) STATE …". The file is missing if the thread has exited.
            guard let line = try? String(contentsOfFile: "\(tasks)/\(thread)/stat", encoding: .utf8),
                let name = line.lastIndex(of: ")")
            else { return true }
            return line[name...].dropFirst(2).first == "T"
        }
    }

    #if os(Linux)
        private func waitForEnd() {
            // Wait without reaping the process, so that its id can't be reused before the lock is held.
            var information = siginfo_t()
            while waitid(P_PID, id_t(processID), &information, WEXITED | WNOWAIT) != 0 && errno == EINTR {}
            end.withLock { end in
                var status: Int32 = 0
                while waitpid(processID, &status, 0) < 0 && errno == EINTR {}
                let signal = status & 0x7F
                end = signal == 0 ? .exited((status >> 8) & 0xFF) : .killed(signal: signal)
            }
        }

        private static func spawn(_ arguments: [String], log: String) throws -> pid_t {
            // setpriv (util-linux) sets the parent-death signal and execs the program, keeping the process id.
            let words = ["setpriv", "--pdeathsig", "KILL", "--"] + arguments
            var actions = posix_spawn_file_actions_t()
            posix_spawn_file_actions_init(&actions)
            defer { posix_spawn_file_actions_destroy(&actions) }
            posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0)
            posix_spawn_file_actions_addopen(&actions, STDOUT_FILENO, log, O_WRONLY | O_CREAT | O_APPEND, 0o600)
            posix_spawn_file_actions_adddup2(&actions, STDOUT_FILENO, STDERR_FILENO)
            // No other descriptor is inherited: a node must not keep this program's sockets and locks open.
            for name in try FileManager.default.contentsOfDirectory(atPath: "/proc/self/fd") {
                if let descriptor = Int32(name), descriptor > STDERR_FILENO {
                    posix_spawn_file_actions_addclose(&actions, descriptor)
                }
            }

            var attributes = posix_spawnattr_t()
            posix_spawnattr_init(&attributes)
            defer { posix_spawnattr_destroy(&attributes) }
            // A separate process group keeps Ctrl-C from reaching the node before the test run exits.
            posix_spawnattr_setflags(&attributes, Int16(POSIX_SPAWN_SETPGROUP | POSIX_SPAWN_SETSIGMASK))
            posix_spawnattr_setpgroup(&attributes, 0)
            var noSignals = sigset_t()
            sigemptyset(&noSignals)
            posix_spawnattr_setsigmask(&attributes, &noSignals)

            var pointers = words.map { strdup($0) } + [nil]
            // Drop the security settings of the developer's own cluster, which would lock the test out.
            let excluded = [
                "TANDEM_SECRET", "TANDEM_TLS_CERT", "TANDEM_TLS_KEY", "TANDEM_PROXY",
                // Variables that only the tests use. A node would report them as unknown.
                "TANDEM_BINARY", "TANDEM_LONG_TESTS", "TANDEM_SYSTEM_TESTS", "TANDEM_URL",
            ]
            let inherited = ProcessInfo.processInfo.environment.filter { !excluded.contains($0.key) }
            var environment = inherited.map { strdup("\($0.key)=\($0.value)") } + [nil]
            defer { (pointers + environment).forEach { free($0) } }
            var processID: pid_t = 0
            let result = posix_spawnp(&processID, "setpriv", &actions, &attributes, &pointers, &environment)
            guard result == 0 else {
                throw ThrowawayClusterError(
                    .couldNotStart,
                    "\(words.joined(separator: " ")): \(String(cString: strerror(result))). "
                        + "setpriv is in Debian's package util-linux."
                )
            }
            return processID
        }
    #else
        private func waitForEnd() {}

        private static func spawn(_ arguments: [String], log: String) throws -> pid_t {
            throw ThrowawayClusterError(.couldNotStart, "Only Linux can run \(arguments.joined(separator: " ")).")
        }
    #endif
}
