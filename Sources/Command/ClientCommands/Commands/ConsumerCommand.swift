import ArgumentParser
import TandemBroker
package import TandemClient
import TandemCommandSupport
import TandemSharedAPI

/// `tandem queue`, or `tandem consumer`
struct ConsumerCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "queue",
        abstract: "Manage work queues, mailboxes and webhooks.",
        subcommands: [
            List.self, Create.self, Set.self, Show.self, Remove.self, Seek.self, Job.self, Dead.self, Redrive.self,
            Jobs.self, Running.self, Cancel.self, Purge.self,
        ],
        defaultSubcommand: List.self,
        aliases: ["consumer"]
    )

    /// The cluster and the consumer that a command acts on.
    struct Target: ParsableArguments {
        @OptionGroup(title: "Cluster") var cluster: ClientOptions

        @Argument(help: "The queue's name.")
        var name: String

        func validate() throws {
            if let rule = Draft.partyViolation(name) { throw ValidationError("The queue's name \(rule).") }
        }

        func withConsumer(check: (any WriteCheck)? = nil, _ body: (TandemConsumer) async throws -> Void) async throws {
            let word = name.shellWord
            try await cluster.withClient(look: "tandem queue show \(word)", check: check) { client in
                do {
                    try await body(client.consumer(name))
                } catch let error as TandemError where error.problem?.name == "no-such-consumer" {
                    var advice = "To create it, run: tandem queue create \(word)"
                    if let other = await queueWithThisRecipient(using: client) {
                        advice = "The queue \(PlainText.line(other)) gets the jobs to \(word). Use that name."
                    }
                    throw CommandFailure(status: .refused, message: "\(error.message)\n\(advice)")
                }
            }
        }

        /// Creating a second queue for the recipient would run each job twice. The result only improves an error
        /// message, so this searches one page, and ignores a failure.
        private func queueWithThisRecipient(using client: TandemClient) async -> String? {
            let recipient = ExactText(name)
            let found = try? await client.consumers().prefix(1000).first { status in
                let recipients = status.settings.recipient.map { [$0] } ?? status.settings.recipients ?? []
                return status.draining != true && recipients.contains { ExactText($0) == recipient }
            }
            return found?.name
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

    static func attention(of status: TandemConsumer.Status) -> String? {
        status.attention.flatMap { $0.isEmpty ? nil : $0.joined(separator: ",") }
    }

    /// The totals that are not zero, as one word.
    static func totals(of status: TandemConsumer.Status) -> String? {
        guard let totals = status.totals else { return nil }
        let counts: KeyValuePairs<String, UInt64> = [
            "expired": totals.expired, "expiredDead": totals.expiredDead, "deleted": totals.deleted,
            "dropped": totals.dropped, "discarded": totals.discarded, "skipped": totals.skipped,
            "collapsed": totals.collapsed, "moved": totals.moved ?? 0, "movedLost": totals.movedLost ?? 0,
        ]
        let words = counts.filter { $0.value > 0 }.map { "\($0.key)=\($0.value)" }
        return words.isEmpty ? nil : words.joined(separator: ",")
    }

    typealias Rows = KeyValuePairs<String, (any CustomStringConvertible)?>

    /// A line for each row that has a value.
    static func table(of parts: Rows...) -> String {
        let rows = parts.joined().compactMap { name, value in value.map { [name, PlainText.line("\($0)")] } }
        return StatusTable.aligned(rows)
    }

    private static func summary(of attempt: TandemConsumer.PushAttempt) -> String {
        let result = attempt.reason ?? "HTTP \(attempt.status ?? 0)"
        return "\(attempt.time) \(result), after \(attempt.durationMilliseconds) ms"
            + (attempt.response.map { ": \($0)" } ?? "")
    }

    static func text(of status: TandemConsumer.Status) -> String {
        let settings = status.settings
        let state: Rows = [
            "after": status.after, "unread": status.unread, "backlog": backlog(of: status), "oldest": age(of: status),
            "leased": status.leased, "waiting": status.waiting, "dead": status.dead, "gap": status.gap,
            "draining": status.draining,
            "attention": attention(of: status), "totals": totals(of: status),
            "last-success": settings.push?.lastSuccess.map(summary),
            "last-failure": settings.push?.lastFailure.map(summary),
        ]
        let filter = ConsumerOptions.filterRows(for: settings)
        return table(of: ["name": status.name], filter, state, ConsumerOptions.rows(for: settings))
    }
}

extension ConsumerCommand {
    struct List: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "List queues by name.")

        @OptionGroup(title: "Cluster") var cluster: ClientOptions

        @Flag(help: "Print JSON, one object per line.")
        var json = false

        @Option("Only names that start with this text.", valueName: "text")
        var prefix: String?

        /// New columns go last, because scripts select them by position.
        private static let header: [String] = [
            "NAME", "TO", "AFTER", "LEASED", "WAITING", "DEAD", "BACKLOG", "OLDEST", "MODE", "ATTENTION", "TOTALS",
            "LIMIT",
        ]

        func run() async throws {
            try await cluster.withClient { client in
                var rows = [Self.header]
                for try await status in client.consumers(prefix: prefix) {
                    if json {
                        try StandardOutput.print(try JSONLine.text(of: status))
                    } else {
                        let size = await limit(of: status, using: client)
                        rows.append(row(for: status) + [size])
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
            let mode =
                (settings.push == nil ? "pull" : "push") + (settings.paused ? ",paused" : "")
                + (status.draining == true ? ",draining" : "")
            let reports = [ConsumerCommand.attention(of: status) ?? "-", ConsumerCommand.totals(of: status) ?? "-"]
            return names + counts + backlog + [mode] + reports
        }

        private func limit(of status: TandemConsumer.Status, using client: TandemClient) async -> String {
            let settings = status.settings
            let limits = [settings.maxMessages.map { "\($0)" }, settings.maxBytes.map { ByteCount(bytes: $0).text }]
            var words = limits.compactMap { $0 }
            guard !words.isEmpty else { return "-" }
            if status.unhandled >= settings.maxMessages ?? .max {
                words.append("full")
            } else if status.unhandled > 0 {
                // Only the primary knows the size of the jobs. A failure to ask it must not hide the list.
                let isFull = try? await client.isFull(queue: status.name)
                if isFull != false { words.append(isFull == nil ? "unknown" : "full") }
            }
            return words.joined(separator: ",")
        }
    }

    struct Show: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "Print a queue's settings and counts.")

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
        static let configuration = CommandConfiguration(
            abstract: "Remove a queue, and stop protecting its messages.",
            discussion: "A queue that is created again gets its backlog back. To drop the jobs, use tandem queue purge."
        )

        @OptionGroup var target: Target

        @OptionGroup var check: ChangeCheck

        func run() async throws { try await target.withConsumer(check: check) { try await $0.remove() } }
    }

    struct Purge: AsyncParsableCommand {
        private static let limits = "Scheduled jobs stay. To cancel them, use: tandem scheduled cancel --to RECIPIENT"

        static let configuration = CommandConfiguration(
            abstract: "Drop all jobs of a queue, including its dead letters.",
            discussion: "Other queues are not affected. \(limits)"
        )

        @OptionGroup var target: Target

        @OptionGroup var check: ChangeCheck

        func run() async throws {
            try await target.withConsumer(check: check) { try await $0.seek(to: .latest) }
            StandardError.write("Purged \(PlainText.line(target.name)). \(Self.limits)")
        }
    }

    struct Seek: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Move the position back to replay later jobs, or forward to drop earlier ones."
        )

        @OptionGroup var target: Target

        @Argument(
            help: "The id to continue after, 0 for the beginning, or latest.",
            transform: Receive.Place.init(parsing:)
        )
        var after: Receive.Place

        @Flag(inversion: .prefixedNo, help: "Drop the unhandled jobs up to the id, or keep them and replay later jobs.")
        var skip: Bool?

        @OptionGroup var check: ChangeCheck

        func run() async throws {
            try await target.withConsumer(check: check) { try await $0.seek(to: after.position, skip: skip) }
        }
    }
}

extension TandemConsumer.Status {
    /// The unread, leased, waiting and dead messages.
    package var unhandled: Int { (unread ?? 0) + leased + waiting + dead }
}
