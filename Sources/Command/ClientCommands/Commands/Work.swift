import ArgumentParser
import Dispatch
import Glibc
import Synchronization
import TandemClient
import TandemCommandSupport

/// `tandem work`
struct Work: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Run a command for each job of a queue.",
        discussion: """
              tandem queue create thumbnails
              tandem work thumbnails --jobs 4 -- ./resize.sh

            The command runs without a shell, and reads the content from standard input. Exit status 0 acknowledges \
            the message; any other status retries it after the queue's backoff, and stores the end of standard \
            error as the reason. The lease is extended while the command runs. The command is terminated after \
            the queue's --job-timeout, or by tandem queue cancel. \
            It inherits the worker's environment, including any token, and also gets \
            \(JobProcess.variables.joined(separator: ", ")).
            """
    )

    @OptionGroup var target: ConsumerCommand.Target

    @Option("How many commands run at the same time.", valueName: "count")
    var jobs = 1

    @Flag(help: "Exit once no message is unread, leased or waiting for a retry.")
    var untilEmpty = false

    @Option("How long running commands may continue after SIGTERM or Ctrl-C.", default: "20s")
    var grace = Duration.seconds(20)

    @Option("An exit status that makes the message a dead letter at once; repeatable.", valueName: "status")
    var deadStatus: [Int] = []

    @Flag(help: "Remove \(JobProcess.credentialVariables.joined(separator: ", ")) from the command's environment.")
    var hideCredentials = false

    @Argument(parsing: .postTerminator, help: "The program and its arguments.")
    var command: [String] = []

    func validate() throws {
        if command.isEmpty { throw ValidationError("Put the command after two dashes: tandem work NAME -- COMMAND") }
        guard 1...JobProcess.countMax ~= jobs else {
            throw ValidationError("--jobs must be from 1 to \(JobProcess.countMax).")
        }
        guard deadStatus.allSatisfy((1...255).contains) else {
            throw ValidationError("--dead-status must be from 1 to 255.")
        }
    }

    func run() async throws {
        let job = try JobProcess(command, hidesCredentials: hideCredentials)
        try JobProcess.startSupervision()
        // The worker must outlive the reader of its output, to return its jobs.
        signal(SIGPIPE, SIG_IGN)
        var options = TandemConsumer.WorkOptions(concurrency: jobs, untilEmpty: untilEmpty, gracePeriod: grace) {
            Self.report($0, of: $1)
        }
        options.jobsShareProcess = false
        options.logger = nil
        let stop = Stop()
        let signals = StopSignals(leavingIgnored: true) { _ in
            stop.request()
        } repeated: {
            stop.request(failure: CommandFailure(status: .refused, message: "stopped by a second signal"))
            JobProcess.killAll()
            // Force an exit after a delay. The worker normally exits sooner, once it has released its messages.
            DispatchQueue.global().asyncAfter(deadline: .now() + .seconds(3)) { StopSignals.exitAtOnce() }
        }
        defer { withExtendedLifetime(signals) {} }
        try await target.withConsumer { [options] consumer in
            let worker = Task {
                defer { stop.request() }
                try await consumer.work(options) { try await handle($0, with: job, stop: stop) }
            }
            await stop.wait()
            worker.cancel()
            try await worker.value
            if let failure = stop.failure { throw failure }
        }
    }

    /// Runs the command, and decides whether its end counts as a failed attempt.
    private func handle(_ delivery: TandemConsumer.Delivery, with job: JobProcess, stop: Stop) async throws {
        if ClosedOutput.hasEndedPipeline {
            stop.request(failure: ClosedOutput.failure)
            throw TandemConsumer.Release("the output is closed")
        }
        let hadTerminal = ClosedOutput.hasTerminal
        do {
            try ClosedOutput.leaveHungUpTerminal()
            try await job.run(delivery)
        } catch let failure as CommandFailure {
            // Stop the worker, because the command would fail the same way for every message.
            stop.request(failure: failure)
            throw TandemConsumer.Release("the command can't start")
        } catch let exit as JobProcess.Exit {
            if ClosedOutput.explainsFailure { stop.request(failure: ClosedOutput.failure) }
            // systemd signals the worker and its commands together. Wait briefly, in case the command reacted first.
            if exit.isByStopSignal, !stop.isRequested { try await Task.sleep(for: .seconds(1)) }
            // A command that asks for no retry has judged its message, even if the worker is stopping.
            let isDead = exit.code.map(deadStatus.contains) ?? false
            if hadTerminal, !ClosedOutput.hasTerminal, !isDead {
                // The command may only have failed to print.
                throw TandemConsumer.Interruption("the terminal hung up while the command ran (\(exit.reason))")
            }
            let detail = exit.errors.isEmpty ? nil : exit.errors
            guard stop.isRequested, !isDead else {
                throw TandemConsumer.Failure(exit.reason, detail: detail, dead: isDead)
            }
            throw TandemConsumer.Interruption("the command ended while the worker was stopping (\(exit))")
        }
    }

    private static func report(_ error: any Error, of delivery: TandemConsumer.Delivery?) {
        let subject = delivery.map { "message \($0.message.id), attempt \($0.attempt): " } ?? ""
        let text = (error as? TandemError)?.message ?? "\(error)"
        let isDead = (error as? TandemConsumer.Failure)?.dead ?? false
        let consequence = error is TandemConsumer.Release ? "; releasing the message" : isDead ? "; not retrying" : ""
        StandardError.writeWarning("tandem: \(subject)\(PlainText.line(text))\(consequence)")
    }

    /// Whether and why the worker must stop.
    private final class Stop: Sendable {
        private let state = Mutex<(isRequested: Bool, failure: CommandFailure?)>((false, nil))
        private let requests = AsyncStream<Void>.makeStream()

        var isRequested: Bool { state.withLock { $0.isRequested } }

        /// The first failure, with which the worker exits.
        var failure: CommandFailure? { state.withLock { $0.failure } }

        func request(failure: CommandFailure? = nil) {
            state.withLock { $0 = (true, $0.failure ?? failure) }
            requests.continuation.finish()
        }

        func wait() async {
            for await _ in requests.stream {}
        }
    }
}
