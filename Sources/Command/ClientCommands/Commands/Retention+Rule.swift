import ArgumentParser
import HTTPTypes
import TandemBroker
import TandemClient
import TandemCommandSupport

extension Retention {
    /// `tandem retention rule`
    struct Rule: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Manage the retention rules of recipients.",
            subcommands: [List.self, Set.self, Pause.self, Resume.self, Remove.self],
            defaultSubcommand: List.self
        )

        static let look: String = "tandem retention rule list"

        static func all(of client: TandemClient) async throws -> [MessageRetention.Rule] {
            try await client.retentionRules().reduce(into: []) { $0.append($1) }
        }

        static func table(of rules: [MessageRetention.Rule]) -> String {
            let header: [String] = [
                "RULE", "MATCH", "RECIPIENT", "UNTIL-HANDLED", "MAX-AGE", "MAX-MESSAGES", "MAX-BYTES", "WHEN-FULL",
                "STATE",
            ]
            return StatusTable.aligned([header] + rules.map(row(for:)))
        }

        private static func row(for rule: MessageRetention.Rule) -> [String] {
            let scope =
                switch rule.scope {
                case .recipient(let name): ["exact", PlainText.line(name)]
                case .prefix(let prefix): ["prefix", prefix.isEmpty ? "(any)" : PlainText.line(prefix)]
                }
            let state = rule.state ?? (rule.paused ? .paused : .active)
            let settings: [String?] = [
                rule.untilHandled ? "yes" : "no", rule.maxAge?.text, rule.maxMessages?.description,
                rule.maxBytes.map(Retention.text(ofLimit:)), rule.whenFull?.rawValue, state.rawValue,
            ]
            return [PlainText.line(rule.name)] + scope + settings.map { $0 ?? "-" }
        }

        fileprivate static func name(parsing argument: String) throws -> String {
            if let rule = Draft.partyViolation(argument) { throw ValidationError("The rule's name \(rule).") }
            return argument
        }
    }
}

extension Retention.Rule {
    struct List: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "List the rules by name.")

        @OptionGroup(title: "Cluster") var cluster: ClientOptions

        @Flag(help: "Print JSON, one object per line.")
        var json = false

        func run() async throws {
            try await cluster.withClient { client in
                let rules = try await all(of: client)
                guard json else { return try StandardOutput.print(table(of: rules)) }
                for rule in rules { try StandardOutput.print(try JSONLine.text(of: rule)) }
            }
        }
    }

    struct Set: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Create a rule, or change the given settings of an existing one.",
            discussion: """
                  tandem retention rule set rooms --prefix room. --max-messages 100
                  tandem retention rule set audit --recipient audit --max-age 365d
                  tandem retention rule set rooms --max-messages off --max-age 90d

                A rule replaces the cluster's limits for its recipients, and applies to each of them separately. An \
                exact name wins over a prefix, and a longer prefix over a shorter one. A new rule without limits \
                keeps messages indefinitely. An existing rule keeps the limits that you omit, so use off to lift one.
                """
        )

        /// Options that are never read from the environment, so that a variable meant for another command can't make a
        /// rule remove messages.
        static let commandLineOnly: [String] = [
            "recipient", "prefix", "to", "to-prefix", "until-handled", "max-age", "max-messages", "max-bytes",
            "when-full", "paused", "no-until-handled",
        ]

        @OptionGroup(title: "Cluster") var cluster: ClientOptions

        @Argument(help: "The rule's name.", transform: Retention.Rule.name(parsing:))
        var name: String

        @Option("The rule covers exactly this recipient.", valueName: "name")
        var recipient: String?

        @Option("The rule covers the recipients that start with this text.", valueName: "text")
        var prefix: String?

        @Option("The same as --recipient.", valueName: "name")
        var to: String?

        @Option("The same as --prefix.", valueName: "text")
        var toPrefix: String?

        @Flag(
            inversion: .prefixedNo,
            help: "Remove a message once all of its queues have handled it. One of them needs keep."
        )
        var untilHandled: Bool?

        @OptionGroup var limits: Retention.Limits

        @Option(
            "At a size limit, refuse senders, or drop even unhandled messages. By default or with off, the oldest "
                + "of the other messages are removed."
        )
        var whenFull: Removable<MessageRetention.WhenFull>?

        @Flag(help: "Remove and refuse nothing until the rule is resumed.")
        var paused = false

        @OptionGroup var check: ChangeCheck

        private var scopes: [MessageRetention.Rule.Scope] {
            let exact = [recipient, to].compactMap { $0.map(MessageRetention.Rule.Scope.recipient) }
            return exact + [prefix, toPrefix].compactMap { $0.map(MessageRetention.Rule.Scope.prefix) }
        }

        /// Names are literal, so a rule for a pattern or a list would silently cover nothing.
        var warning: String? {
            guard let scope = scopes.first else { return nil }
            let (text, adviceForPattern) =
                switch scope {
                case .recipient(let name): (name, "To match the start of names, use --prefix.")
                case .prefix(let start): (start, "--prefix needs no wildcard.")
                }
            let isPattern = FilterOptions.isPattern(text)
            guard isPattern || FilterOptions.isList(text) else { return nil }
            let advice = isPattern ? adviceForPattern : "Set one rule for each."
            return "Warning: '\(PlainText.line(text))' is matched literally. \(advice)"
        }

        private static let scopeError = ValidationError(
            "Specify either --recipient or --prefix. Use --prefix '' for all recipients."
        )

        func validate() throws {
            if scopes.count > 1 { throw Self.scopeError }
            try limits.check(bytesMin: MessageRetention.Rule.bytesMin)
        }

        func run() async throws {
            if let warning { StandardError.write(warning) }
            try await cluster.withClient(look: look) { client in
                try await check.commit(using: client) {
                    let current = try await ifExists { try await client.retentionRule(name) }
                    let body = Body(rule: try applied(to: current), pauses: paused)
                    let write = try PlannedWrite(
                        current == nil ? .put : .patch,
                        "/retention/rules",
                        name: name,
                        json: body
                    )
                    return (write, current)
                }
                let stored = try await client.retentionRule(name)
                try StandardOutput.print(table(of: [stored]))
                stored.warnIfIneffective()
                if let notice = noticeOfKeptLimits(of: stored) { StandardError.write(notice) }
            }
        }

        /// The same command creates a rule without limits, so its user may expect one.
        func noticeOfKeptLimits(of rule: MessageRetention.Rule) -> String? {
            guard limits.isEmpty, untilHandled == nil, whenFull == nil, !paused else { return nil }
            let values: KeyValuePairs<String, String?> = [
                "--max-age": rule.maxAge?.text, "--max-messages": rule.maxMessages?.description,
                "--max-bytes": rule.maxBytes.map(Retention.text(ofLimit:)),
            ]
            var options = values.compactMap { name, value in value.map { (kept: "\(name) \($0)", off: "\(name) off") } }
            if rule.untilHandled { options.append((kept: "--until-handled", off: "--no-until-handled")) }
            guard !options.isEmpty else { return nil }
            return "The rule still has \(options.map(\.kept).joined(separator: " ")). To keep its messages "
                + "indefinitely, add \(options.map(\.off).joined(separator: " "))"
        }

        func applied(to current: MessageRetention.Rule?) throws -> MessageRetention.Rule {
            guard let scope = scopes.first ?? current?.scope else { throw Self.scopeError }
            var rule = current ?? MessageRetention.Rule(name: name, scope: scope)
            rule.scope = scope
            rule.untilHandled = untilHandled ?? rule.untilHandled
            rule.paused = rule.paused || paused
            limits.apply(to: &rule)
            if let whenFull { rule.whenFull = whenFull.value }
            guard !rule.limitsSize else { return rule }
            if whenFull?.value != nil { throw ValidationError("--when-full requires --max-messages or --max-bytes.") }
            rule.whenFull = nil
            return rule
        }

        /// `expected` does not cover a pause, so sending back the one that was read could end a newer one.
        private struct Body: Encodable {
            let rule: MessageRetention.Rule
            let pauses: Bool

            func encode(to encoder: any Encoder) throws {
                try pauses ? rule.encode(to: encoder) : rule.encodeWithoutPause(to: encoder)
            }
        }
    }

    struct Pause: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Make a rule remove and refuse nothing until it is resumed."
        )

        @OptionGroup(title: "Cluster") var cluster: ClientOptions

        @Argument(help: "The rule's name.", transform: Retention.Rule.name(parsing:))
        var name: String

        func run() async throws {
            try await cluster.withClient(look: look) { client in
                try StandardOutput.print(table(of: [try await client.setRetentionRule(name, paused: true)]))
            }
        }
    }

    struct Resume: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "Resume paused rules, for example after a restore.")

        @OptionGroup(title: "Cluster") var cluster: ClientOptions

        @Argument(help: "The rule's name.", transform: Retention.Rule.name(parsing:))
        var name: String?

        @Flag(help: "Resume all paused rules.")
        var all = false

        @OptionGroup var check: ChangeCheck

        func validate() throws {
            if all == (name != nil) { throw ValidationError("Specify either a rule's name or --all.") }
        }

        func run() async throws {
            try await cluster.withClient(look: look, check: check) { client in
                var rules = try await chosenRules(of: client)
                for index in rules.indices where rules[index].paused {
                    rules[index] = try await client.setRetentionRule(rules[index].name, paused: false)
                }
                try StandardOutput.print(table(of: rules))
                for rule in rules { rule.warnIfIneffective() }
            }
        }

        private func chosenRules(of client: TandemClient) async throws -> [MessageRetention.Rule] {
            guard let name else { return try await Retention.Rule.all(of: client).filter(\.paused) }
            return [try await client.retentionRule(name)]
        }
    }

    struct Remove: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Remove a rule.",
            discussion: """
                The next matching rule then covers its recipients. Without one, a queue's --remove-handled applies to \
                that queue's messages, however old they are, and the cluster's limits apply to the others.
                """
        )

        @OptionGroup(title: "Cluster") var cluster: ClientOptions

        @Argument(help: "The rule's name.", transform: Retention.Rule.name(parsing:))
        var name: String

        @OptionGroup var check: ChangeCheck

        func run() async throws {
            try await cluster.withClient(look: look, check: check) { try await $0.removeRetentionRule(name) }
        }
    }
}
