import ArgumentParser
import Glibc
import TandemClient

/// `tandem work`
struct Work: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Run a command for each message of a consumer.",
        discussion: """
              tandem consumer set thumbnails --to thumbnails
              tandem work thumbnails --jobs 4 -- ./resize.sh

            The command runs without a shell, and reads the content from standard input. Exit status 0 acknowledges \
            the message; any other status retries it after the consumer's backoff. The lease is extended while the \
            command runs. Its environment has \(JobProcess.variables.joined(separator: ", ")).
            """
    )

    @OptionGroup var target: ConsumerCommand.Target

    @Option(help: ArgumentHelp("How many commands run at the same time.", valueName: "count"))
    var jobs = 1

    @Flag(help: "Exit once no message is unread, leased or waiting for a retry.")
    var untilEmpty = false

    @Option(
        help: ArgumentHelp(
            "How long running commands may continue after SIGTERM or Ctrl-C.",
            valueName: "duration",
            default: "20s"
        ),
        transform: Duration.init(parsing:)
    )
    var grace = Duration.seconds(20)

    @Argument(parsing: .postTerminator, help: "The program and its arguments.")
    var command: [String] = []

    func validate() throws {
        if command.isEmpty { throw ValidationError("Put the command after two dashes: tandem work NAME -- COMMAND") }
        guard 1...256 ~= jobs else { throw ValidationError("--jobs must be from 1 to 256.") }
    }

    func run() async throws {
        let job = try JobProcess(command)
        // An inherited SIG_IGN would discard the commands' exit statuses.
        signal(SIGCHLD, SIG_DFL)
        let options = TandemConsumer.WorkOptions(concurrency: jobs, untilEmpty: untilEmpty, gracePeriod: grace) {
            let subject = $1.map { "message \($0.message.id), attempt \($0.attempt): " } ?? ""
            StandardError.write("tandem: \(subject)\(PlainText.line("\($0)"))")
        }
        let stop = AsyncThrowingStream<Void, any Error>.makeStream()
        let signals = StopSignals(leavingIgnored: true) { _ in stop.continuation.finish() }
        defer { withExtendedLifetime(signals) {} }
        try await target.withConsumer { consumer in
            let worker = Task {
                defer { stop.continuation.finish() }
                try await consumer.work(options) { delivery in
                    do {
                        try await job.run(delivery)
                    } catch let failure as CommandFailure {
                        // If the command can't start, continuing would turn the whole queue into dead letters.
                        stop.continuation.finish(throwing: failure)
                        throw failure
                    }
                }
            }
            let reason = await Task { for try await _ in stop.stream {} }.result
            worker.cancel()
            try await worker.value
            try reason.get()
        }
    }
}
