import CProcess
import Dispatch
import FoundationEssentials
import Glibc
import Synchronization
import TandemClient
import Threads

/// Runs the command of `tandem work` as a child process.
struct JobProcess {
    static let variables = ["ID", "ATTEMPT", "SENDER", "RECIPIENT", "ATTRIBUTES"].map { "TANDEM_MESSAGE_\($0)" }

    private let path: String
    private let arguments: [String]
    private let environment = ProcessInfo.processInfo.environment

    /// Finds the program now, so that a typo does not cost a message an attempt.
    init(_ arguments: [String]) throws(CommandFailure) {
        let name = arguments[0]
        let directories = (environment["PATH"] ?? "/usr/bin:/bin").split(separator: ":")
        let candidates = name.contains("/") ? [name] : directories.map { "\($0)/\(name)" }
        guard let path = candidates.first(where: { access($0, X_OK) == 0 && access("\($0)/.", F_OK) != 0 }) else {
            throw CommandFailure(
                status: .refused,
                message: "can't find an executable named \(PlainText.shellWord(name)). Check its path and "
                    + "permissions. For shell syntax, use: sh -c 'COMMAND'"
            )
        }
        (self.path, self.arguments) = (path, arguments)
    }

    /// Returns if the command succeeds. Cancelling the task terminates the command and its children.
    ///
    /// - Throws: `CommandFailure` if the command can't start.
    func run(_ delivery: TandemConsumer.Delivery) async throws {
        let message = delivery.message
        let attributes = try JSONLine.text(of: message.attributes)
        let values = ["\(message.id)", "\(delivery.attempt)", message.sender, message.recipient, attributes]
        let variables = environment.merging(zip(Self.variables, values)) { $1 }.map { "\($0)=\($1)" }
        let child = Child(try spawn(input: Array(message.content.utf8), environment: variables))
        let status = await withTaskCancellationHandler {
            await withCheckedContinuation { result in
                WorkerThread(name: "job").start { result.resume(returning: child.wait()) }
            }
        } onCancel: {
            child.signal(SIGTERM)
            DispatchQueue.global().asyncAfter(deadline: .now() + .seconds(5)) { child.signal(SIGKILL) }
        }
        // A command that handles SIGTERM may exit with 0 although it did not finish.
        try Task.checkCancellation()
        guard status != 0 else { return }
        let signal = status & 0x7F
        throw TandemConsumer.Failure(signal == 0 ? "exit status \(status >> 8)" : "terminated by signal \(signal)")
    }

    private func spawn(input: [UInt8], environment: [String]) throws(CommandFailure) -> pid_t {
        let (words, variables) = (arguments.map { strdup($0) }, environment.map { strdup($0) })
        defer { for string in words + variables { free(string) } }
        var id: pid_t = 0
        let code = cprocess_spawn(&id, path, words + [nil], variables + [nil], input, input.count)
        guard code != 0 else { return id }
        let advice = [ENOEXEC, ENOENT].contains(code) ? "; a script needs a valid first line, such as #!/bin/sh" : ""
        throw CommandFailure(
            status: .refused,
            message: "can't run \(path): \(String(cString: strerror(code)))\(advice)"
        )
    }

    private final class Child: Sendable {
        private let id: pid_t
        private let state = Mutex((isReaped: false, isSignalled: false))

        init(_ id: pid_t) { self.id = id }

        func signal(_ number: Int32) {
            state.withLock { state in
                state.isSignalled = true
                if !state.isReaped { kill(-id, number) }
            }
        }

        /// Reaps the child under the lock, so that `signal` never hits a reused id.
        func wait() -> Int32 {
            var information = siginfo_t()
            while waitid(P_PID, id_t(id), &information, WEXITED | WNOWAIT) != 0, errno == EINTR {}
            return state.withLock { state in
                // Children that ignore SIGTERM must not run beside the retry.
                if state.isSignalled { kill(-id, SIGKILL) }
                var status: Int32 = -1
                waitpid(id, &status, 0)
                state.isReaped = true
                return status
            }
        }
    }
}
