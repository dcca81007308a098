import ArgumentParser
import HTTPTypes
import TandemBroker
import TandemClient
import TandemCommandSupport

/// `tandem retention`
struct Retention: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Manage the cluster's retention limits and rules, and show what uses the disk.",
        subcommands: [Show.self, Set.self, Rule.self, Usage.self],
        defaultSubcommand: Show.self
    )

    /// A line for the limits, and one for each option that differs from its default.
    static func text(of retention: MessageRetention) -> String {
        let most = [retention.maxMessages.map { "\($0)" }, retention.maxBytes.map(text(ofLimit:))]
            .compactMap { $0.map { ", up to \($0)" } }
        let age = retention.maxAge.map { " for \($0.text)" } ?? (most.isEmpty ? " indefinitely" : "")
        var lines = ["messages are retained" + age + most.joined()]
        if case .within(let time) = retention.erasure { lines.append("removed content is erased within \(time.text)") }
        if retention.whenFull == .refuse { lines.append("a full recipient refuses its senders") }
        if retention.whenFull == .drop { lines.append("a full recipient loses its oldest unhandled messages") }
        if retention.keep == .log { lines.append("a consumer with keep holds the whole log") }
        return lines.joined(separator: "\n")
    }

    /// Names the queues for which the policy's age is untrue. The policy is already known or changed, so a failure is
    /// only a warning.
    static func printCleanups(under policy: MessageRetention, using client: TandemClient) async throws {
        do {
            let report = try await client.cleanups()
            let shorter = policy.maxAge == nil ? report.all : report.shorter
            if let shorter { try print(shorter, that: "remove handled messages sooner") }
            try print(report.longer, that: "keep handled messages longer")
        } catch let error as TandemError {
            StandardError.write("The queues with their own cleanup are not shown: \(error.message)")
        }
    }

    private static func print(_ list: CleanupReport.Queues, that effect: String) throws {
        guard !list.queues.isEmpty else { return }
        let names = list.queues.map { "\(PlainText.line($0.name)) (\(PlainText.line($0.removeHandled)))" }
        let rest = list.count > names.count ? " and \(list.count - names.count) more" : ""
        try StandardOutput.print("these queues \(effect): " + names.joined(separator: ", ") + rest)
    }

    static func text(ofLimit bytes: UInt64) -> String { ByteCount(bytes: Int(clamping: bytes)).text }
}

extension Retention {
    struct Show: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "Print the retention limits, options and rules.")

        @OptionGroup(title: "Cluster") var cluster: ClientOptions

        @Flag(help: "Print a JSON object.")
        var json = false

        /// The policy's object, with `rules` if there are any.
        private struct Report: Encodable {
            var policy: MessageRetention
            var rules: [MessageRetention.Rule]

            func encode(to encoder: any Encoder) throws {
                try policy.encode(to: encoder)
                var container = encoder.container(keyedBy: Key.self)
                if !rules.isEmpty { try container.encode(rules, forKey: .rules) }
            }

            private enum Key: CodingKey { case rules }
        }

        func run() async throws {
            try await cluster.withClient { client in
                let (policy, rules) = (try await client.retention(), try await rules(of: client))
                let report = Report(policy: policy, rules: rules ?? [])
                if json { return try StandardOutput.print(try JSONLine.text(of: report)) }
                try StandardOutput.print(Retention.text(of: policy))
                if rules != nil { try await Retention.printCleanups(under: policy, using: client) }
                if !report.rules.isEmpty { try StandardOutput.print("\n" + Rule.table(of: report.rules)) }
            }
        }

        /// Unlike the policy, rules need a primary and the scope `admin`, so a failure is only a warning.
        private func rules(of client: TandemClient) async throws -> [MessageRetention.Rule]? {
            do {
                return try await Rule.all(of: client)
            } catch let error as TandemError {
                StandardError.write("The rules are not shown: \(error.message)")
                return nil
            }
        }
    }

    struct Set: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Change the given retention limits and options.",
            discussion: """
                  tandem retention set --max-age 7d --max-bytes 20GiB
                  tandem retention set --max-age off
                  tandem retention set --erase-within 24h

                The limits cover the recipients without a rule. When any is exceeded, every node permanently deletes \
                the oldest messages. Omitted limits and options stay. The command also works when disks are full, so \
                you can use it to free space. It names the queues whose unhandled messages the limits can remove, \
                and those whose --remove-handled differs from --max-age.
                """
        )

        /// `--keep` is not read from the environment, because `TANDEM_KEEP` belongs to `tandem queue set`.
        static let commandLineOnly: [String] = ["keep"]

        @OptionGroup(title: "Cluster") var cluster: ClientOptions

        @OptionGroup var limits: Limits

        @Flag(help: "Remove all limits.")
        var unlimited = false

        @Option("Erase removed content from the disks within this time, or off.")
        var eraseWithin: MessageRetention.Erasure?

        @Option("If unhandled messages exceed half of --max-bytes, refuse their senders (default) or drop the oldest.")
        var whenFull: MessageRetention.WhenFull?

        @Option("What a queue with keep protects from the limits. With log, --max-bytes drops unhandled jobs.")
        var keep: MessageRetention.Keep?

        @OptionGroup var check: ChangeCheck

        func validate() throws {
            let hasOption = eraseWithin != nil || whenFull != nil || keep != nil
            if unlimited, !limits.isEmpty {
                throw ValidationError("Specify either limits (--max-age, --max-messages, --max-bytes) or --unlimited.")
            }
            if limits.isEmpty, !unlimited, !hasOption {
                throw ValidationError(
                    "Specify limits (--max-age, --max-messages, --max-bytes), --unlimited, or options (--erase-within, "
                        + "--when-full, --keep)."
                )
            }
            try limits.check(bytesMin: RetentionPolicy.bytesMin)
        }

        func run() async throws {
            try await cluster.withClient(look: "tandem retention show") { client in
                try await check.commit(using: client) {
                    let current = try await client.latestRetention()
                    return (try PlannedWrite(.put, "/retention", json: applied(to: current)), current)
                }
                let policy = try await client.latestRetention()
                try StandardOutput.print(Retention.text(of: policy))
                try await Retention.printCleanups(under: policy, using: client)
            }
        }

        /// Has every limit, but only the options that change.
        private func applied(to current: MessageRetention) -> MessageRetention {
            var policy = unlimited ? MessageRetention() : current
            limits.apply(to: &policy)
            let endsDropping = current.whenFull == .drop && current.limitsSize && !policy.limitsSize
            policy.erasure = eraseWithin
            policy.whenFull = whenFull ?? (endsDropping ? .refuse : nil)
            policy.keep = keep
            return policy
        }
    }

    struct Usage: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "Print which recipients use the disk, largest first.")

        @OptionGroup(title: "Cluster") var cluster: ClientOptions

        @Option("How many recipients to print, up to 1000.", valueName: "count")
        var limit: Int = 20

        @Flag(help: "Print a JSON object.")
        var json = false

        func validate() throws {
            if !(1...1000).contains(limit) { throw ValidationError("--limit must be from 1 to 1000.") }
        }

        func run() async throws {
            try await cluster.withClient { client in
                let usage = try await client.retentionUsage(limit: limit)
                try StandardOutput.print(json ? try JSONLine.text(of: usage) : Self.text(of: usage))
            }
        }

        static func text(of usage: RetentionUsage) -> String {
            func size(_ bytes: Int) -> String { StatusTable.bytes(UInt64(clamping: bytes)) }
            var rows = [["RECIPIENT", "MESSAGES", "SIZE", "UNHANDLED", "UNHANDLED-SIZE", "RULE", "HELD", "HELD-BY"]]
            for item in usage.recipients {
                let holders = item.heldBy.isEmpty ? "-" : item.heldBy.joined(separator: ",")
                rows.append([
                    PlainText.line(item.recipient), "\(item.messages)", size(item.bytes), "\(item.unhandledMessages)",
                    size(item.unhandledBytes), PlainText.line(item.rule ?? "-"), "\(item.heldMessages)",
                    PlainText.line(holders),
                ])
            }
            rows.append([
                "(all)", "\(usage.messages)", size(usage.bytes), "\(usage.unhandledMessages)",
                size(usage.unhandledBytes), "-", "\(usage.heldMessages)", "-",
            ])
            var notes = [
                "measured at \(usage.measuredAt); the log uses \(size(usage.storedBytes)), of which about "
                    + "\(size(usage.liveBytes)) is live"
            ]
            if usage.scheduledMessages > 0 {
                var columns = [["SCHEDULED", "SCHEDULED-SIZE"]]
                columns += usage.recipients.map { ["\($0.scheduledMessages)", size($0.scheduledBytes)] }
                columns.append(["\(usage.scheduledMessages)", size(usage.scheduledBytes)])
                rows = zip(rows, columns).map { $0 + $1 }
                notes.append(
                    "no limit removes scheduled messages; to free their space, run "
                        + "tandem scheduled cancel --to RECIPIENT"
                )
            }
            return StatusTable.aligned(rows) + "\n\n" + notes.joined(separator: "\n")
        }
    }
}

extension MessageRetention.WhenFull: OptionValue {}
extension MessageRetention.Keep: OptionValue {}

extension MessageRetention.Erasure: OptionValue {
    package static var valueName: String { "duration" }

    package init(parsing argument: String) throws {
        let least = TandemBroker.RetentionOptions.eraseWithinMin
        if argument == "off" {
            self = .off
        } else if let time = Duration(shortForm: argument), time >= least {
            self = .within(time)
        } else {
            throw ValidationError("Use off, or a duration of at least \(least.text), such as 24h or 30d.")
        }
    }
}
