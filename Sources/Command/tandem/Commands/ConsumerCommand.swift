import ArgumentParser
import CommandSupport
import TandemClient

/// `tandem consumer`
struct ConsumerCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "consumer",
        abstract: "Manage mailboxes, work queues and webhooks.",
        subcommands: [List.self, Set.self, Show.self, Remove.self, Seek.self, Dead.self, Redrive.self],
        defaultSubcommand: List.self
    )

    /// The cluster and the consumer that a command acts on.
    struct Target: ParsableArguments {
        @OptionGroup(title: "Cluster") var cluster: ClientOptions

        @Argument(help: "The consumer's name.")
        var name: String

        func validate() throws {
            if let rule = Draft.partyViolation(name) { throw ValidationError("The consumer's name \(rule).") }
        }

        func withConsumer(_ body: (TandemConsumer) async throws -> Void) async throws {
            let word = PlainText.shellWord(name)
            try await cluster.withClient(look: "tandem consumer show \(word)") { client in
                do {
                    try await body(client.consumer(name))
                } catch let error as TandemError where error.problem?.name == "no-such-consumer" {
                    let advice = "To create it, run: tandem consumer set \(word) --to RECIPIENT"
                    throw CommandFailure(status: .refused, message: "\(error.message)\n\(advice)")
                }
            }
        }
    }

    /// The age of the oldest message in the backlog, if there is one.
    static func age(of status: TandemConsumer.Status) -> String? {
        guard status.backlog != 0 || status.unreadIsLowerBound == true else { return nil }
        return status.backlogAgeSeconds.map { StatusTable.duration(UInt64(clamping: $0)) }
    }

    /// The size of the backlog, with a plus sign if it may be larger.
    static func backlog(of status: TandemConsumer.Status) -> String? {
        status.backlog.map { "\($0)" + (status.unreadIsLowerBound == true ? "+" : "") }
    }

    static func recipients(of settings: TandemConsumer.Settings) -> String {
        let prefix = settings.recipientPrefix.map { "(prefix) \($0)" }
        return settings.recipient ?? settings.recipients?.joined(separator: ", ") ?? prefix ?? "(any)"
    }

    typealias Rows = KeyValuePairs<String, (any CustomStringConvertible)?>

    private static func summary(of attempt: TandemConsumer.PushAttempt) -> String {
        let result = attempt.reason ?? "HTTP \(attempt.status ?? 0)"
        return "\(attempt.time) \(result), after \(attempt.durationMilliseconds) ms"
            + (attempt.response.map { ": \($0)" } ?? "")
    }

    static func text(of status: TandemConsumer.Status) -> String {
        let settings = status.settings
        let match = settings.match?.sorted { $0.key < $1.key }
            .flatMap { name, values in values.map { "\(name)=\($0)" } }.joined(separator: " ")
        let state: Rows = [
            "name": status.name, "to": recipients(of: settings), "from": settings.sender ?? "(any)", "match": match,
            "after": status.after, "unread": status.unread, "backlog": backlog(of: status), "oldest": age(of: status),
            "leased": status.leased, "waiting": status.waiting, "dead": status.dead, "gap": status.gap,
            "last-success": settings.push?.lastSuccess.map(summary),
            "last-failure": settings.push?.lastFailure.map(summary),
        ]
        let rows = Array(state) + Array(Set.options(for: settings))
        return StatusTable.aligned(rows.compactMap { name, value in value.map { [name, PlainText.line("\($0)")] } })
    }
}

extension ConsumerCommand {
    struct List: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "List consumers by name.")

        @OptionGroup(title: "Cluster") var cluster: ClientOptions

        @Flag(help: "Print JSON, one object per line.")
        var json = false

        @Option("Only names that start with this text.", valueName: "text")
        var prefix: String?

        func run() async throws {
            try await cluster.withClient { client in
                var rows = [["NAME", "TO", "AFTER", "LEASED", "WAITING", "DEAD", "BACKLOG", "OLDEST", "MODE"]]
                for try await status in client.consumers(prefix: prefix) {
                    if json {
                        try StandardOutput.print(try JSONLine.text(of: status))
                    } else {
                        rows.append(row(for: status))
                    }
                }
                if !json { try StandardOutput.print(StatusTable.aligned(rows)) }
            }
        }

        private func row(for status: TandemConsumer.Status) -> [String] {
            let settings = status.settings
            let names = [status.name, ConsumerCommand.recipients(of: settings)].map(PlainText.line)
            let counts = ["\(status.after)", "\(status.leased)", "\(status.waiting)", "\(status.dead)"]
            let backlog = [ConsumerCommand.backlog(of: status) ?? "-", ConsumerCommand.age(of: status) ?? "-"]
            let mode = (settings.push == nil ? "pull" : "push") + (settings.paused ? ",paused" : "")
            return names + counts + backlog + [mode]
        }
    }

    struct Show: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "Print a consumer's settings and counts.")

        @OptionGroup var target: Target

        @Flag(help: "Print JSON, one object per line.")
        var json = false

        func run() async throws {
            try await target.withConsumer { consumer in
                let status = try await consumer.status()
                try StandardOutput.print(json ? try JSONLine.text(of: status) : text(of: status))
            }
        }
    }

    struct Remove: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "Remove a consumer, but not its messages.")

        @OptionGroup var target: Target

        func run() async throws { try await target.withConsumer { try await $0.remove() } }
    }

    struct Seek: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Move the position, and drop all leases, retries and dead letters."
        )

        @OptionGroup var target: Target

        @Argument(
            help: "The id to continue after, 0 for the beginning, or latest.",
            transform: Receive.Place.init(parsing:)
        )
        var after: Receive.Place

        func run() async throws { try await target.withConsumer { try await $0.seek(to: after.position) } }
    }

    struct Dead: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "Print the dead letters and why they failed.")

        @OptionGroup var target: Target

        @Flag(help: "Print JSON, one object per line.")
        var json = false

        func run() async throws {
            try await target.withConsumer { consumer in
                for try await dead in consumer.openMessages(.dead) {
                    let reason = "attempt \(dead.attempt): \(PlainText.line(dead.reason ?? "no reason given"))"
                    let line = json ? try JSONLine.text(of: dead) : "\(Receive.line(for: dead.message))  (\(reason))"
                    try StandardOutput.print(line)
                }
            }
        }
    }

    struct Redrive: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "Retry dead letters, and print their number.")

        @OptionGroup var target: Target

        @Argument(help: "The messages to retry. If omitted, all dead letters.")
        var ids: [UInt64] = []

        @Flag(help: "Mark the messages as handled instead.")
        var discard = false

        @Flag(help: "Act on the copies that --dead-to has moved. The ids are those of the copies.")
        var moved: Bool = false

        func run() async throws {
            try await target.withConsumer { consumer in
                let selected = ids.isEmpty ? nil : ids
                let count =
                    moved
                    ? try await consumer.redriveMoved(ids: selected, discard: discard)
                    : try await consumer.redrive(ids: selected, discard: discard)
                try StandardOutput.print("\(count)")
            }
        }
    }
}
