import CTandemSystem
import Dispatch
import FoundationEssentials
import Glibc
import Synchronization
import TandemClient
import TandemCommandSupport
import TandemSharedAPI
import TandemThreads

/// Runs the command of `tandem work` as a child process.
struct JobProcess {
    /// How a command ended, if it did not succeed.
    struct Exit: Error, CustomStringConvertible {
        /// The status that `waitpid` returned.
        fileprivate let status: Int32
        /// The end of the command's standard error.
        let errors: String

        /// The size of a reason that the cluster stores without cutting it.
        private static let reasonBytesMax: Int = 256

        /// The exit status; nil if a signal ended the command.
        var code: Int? { signal == nil ? Int(status >> 8) : nil }

        /// The description, and as much of the end of the standard error as fits, on one line.
        var reason: String {
            var text = errors.split(whereSeparator: \.isWhitespace).joined(separator: " ").unicodeScalars[...]
            guard !text.isEmpty else { return description }
            let start = "\(description): "
            var excess = start.utf8.count + Substring(text).utf8.count - Self.reasonBytesMax
            guard excess > 0 else { return start + Substring(text) }
            excess += "…".utf8.count
            while excess > 0, let scalar = text.popFirst() { excess -= UTF8.width(scalar) }
            return start + "…" + Substring(text)
        }

        private var signal: Int32? { status & 0x7F == 0 ? nil : status & 0x7F }

        var description: String { signal.map { "terminated by signal \($0)" } ?? "exit status \(status >> 8)" }

        /// Whether the command was ended by one of the worker's stop signals. Shells report signal N as status 128 + N.
        var isByStopSignal: Bool { [SIGTERM, SIGINT, SIGHUP].contains(signal ?? (status >> 8) - 128) }
    }

    static let variables = ["ID", "ATTEMPT", "SENDER", "RECIPIENT", "ATTRIBUTES", "GROUP", "PRIORITY", "DUE"].map {
        "TANDEM_MESSAGE_\($0)"
    }
    static let credentialVariables = ["TANDEM_TOKEN", "TANDEM_TOKEN_FILE", "TANDEM_SECRET"]
    static let countMax = Int(CPROCESS_COMMANDS_MAX)

    private let path: String
    private let arguments: [String]
    private let environment: [String: String]

    /// Finds the program now, so that a typo is reported before any message is leased.
    init(_ arguments: [String], hidesCredentials: Bool) throws(CommandFailure) {
        let hidden = hidesCredentials ? Self.credentialVariables : []
        let environment = ProcessInfo.processInfo.environment.filter { !hidden.contains($0.key) }
        let name = arguments[0]
        let directories = (environment["PATH"] ?? "/usr/bin:/bin").split(separator: ":")
        let candidates = name.contains("/") ? [name] : directories.map { "\($0)/\(name)" }
        guard let path = candidates.first(where: { access($0, X_OK) == 0 && access("\($0)/.", F_OK) != 0 }) else {
            throw CommandFailure(
                status: .refused,
                message: "can't find an executable named \(name.shellWord). Check its path and "
                    + "permissions. For shell syntax, use: sh -c 'COMMAND'"
            )
        }
        self.path = path
        self.arguments = arguments
        self.environment = environment
    }

    /// Makes commands exit when this process does, and reaps inherited orphan processes. Call it once, before `run`.
    static func startSupervision() throws(CommandFailure) {
        // Restore the default, because an inherited SIG_IGN would discard the commands' exit statuses.
        signal(SIGCHLD, SIG_DFL)
        let code = cprocess_start_guard()
        guard code == 0 else {
            throw CommandFailure(
                status: .refused,
                message: "can't start a process: \(String(cString: strerror(code))). Check the limits on processes, "
                    + "memory and open files."
            )
        }
        WorkerThread(name: "reaper").start { cprocess_reap_orphans() }
    }

    /// Kills all running commands and their children.
    static func killAll() { cprocess_kill_all() }

    /// Returns if the command succeeds. Cancelling the task terminates the command and its children.
    ///
    /// - Throws: `Exit` if the command fails, and `CommandFailure` if it can't start.
    func run(_ delivery: TandemConsumer.Delivery) async throws {
        let message = delivery.message
        let attributes = try JSONLine.text(of: message.attributes)
        let values = [
            "\(message.id)", "\(delivery.attempt)", message.sender, message.recipient, attributes,
            message.lane.group.text, "\(message.lane.priority)", message.recurring?.due.description ?? "",
        ]
        let variables = environment.merging(zip(Self.variables, values)) { $1 }.map { "\($0)=\($1)" }
        let child = Child()
        let errors = try ErrorRelay()
        let exit = try await withTaskCancellationHandler {
            try await withCheckedThrowingContinuation { continuation in
                // One thread starts the command and waits for it, because the command is killed when that thread ends.
                WorkerThread(name: "job").start {
                    let content = Array(message.content.utf8)
                    let id = Result { try spawn(input: content, errors: errors.input, environment: variables) }
                    close(errors.input)
                    continuation.resume(with: id.map { Exit(status: child.wait(for: $0), errors: errors.finish()) })
                }
            }
        } onCancel: {
            child.signal(SIGTERM)
            DispatchQueue.global().asyncAfter(deadline: .now() + .seconds(5)) { child.signal(SIGKILL) }
        }
        // Check for cancellation, because a command that handles SIGTERM may exit with 0 without having finished.
        try Task.checkCancellation()
        guard exit.status == 0 else { throw exit }
    }

    private func spawn(input: [UInt8], errors: Int32, environment: [String]) throws(CommandFailure) -> pid_t {
        let (words, variables) = (arguments.map { strdup($0) }, environment.map { strdup($0) })
        defer { for string in words + variables { free(string) } }
        var id: pid_t = 0
        let code = cprocess_spawn(&id, path, words + [nil], variables + [nil], input, input.count, errors)
        guard code != 0 else { return id }
        let advice = [ENOEXEC, ENOENT].contains(code) ? "; a script needs a valid first line, such as #!/bin/sh" : ""
        throw CommandFailure(
            status: .refused,
            message: "can't run \(path): \(String(cString: strerror(code)))\(advice)"
        )
    }

    private final class Child: Sendable {
        private struct State {
            /// Nil before the command starts and after it is reaped.
            var id: pid_t?
            var lastSignal: Int32?
        }

        private let state = Mutex(State())

        func signal(_ number: Int32) {
            state.withLock { state in
                state.lastSignal = number
                if let id = state.id { kill(-id, number) }
            }
        }

        /// Reaps the child under the lock, so that `signal` never hits a reused id.
        func wait(for id: pid_t) -> Int32 {
            state.withLock { state in
                state.id = id
                // Send any signal that was requested while the command was starting.
                if let number = state.lastSignal { kill(-id, number) }
            }
            var information = siginfo_t()
            while waitid(P_PID, id_t(id), &information, WEXITED | WNOWAIT) != 0, errno == EINTR {}
            return state.withLock { state in
                // After a cancellation, kill children that ignored SIGTERM, so that they don't run alongside the retry.
                if state.lastSignal != nil { kill(-id, SIGKILL) }
                state.id = nil
                return cprocess_reap(id)
            }
        }
    }
}
