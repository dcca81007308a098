import ArgumentParser
import TandemClient
import TandemCommandSupport

/// The settings of a consumer, for `tandem queue set` and `tandem queue create`.
struct ConsumerOptions: ParsableArguments {
    /// The value of `--remove-handled`.
    struct Cleanup: OptionValue {
        static let valueName = "duration|off"

        /// Nil for `off`.
        let age: Duration?

        init(parsing argument: String) throws {
            age = Duration(shortForm: argument)
            guard age != nil || argument == "off" else {
                throw ValidationError("Use off, or a duration such as 0s, 10m or 7d, of at most ten years.")
            }
        }
    }

    @OptionGroup(title: "Filter") var selection: FilterOptions

    @Option("Where a new queue starts: an id, or latest.")
    var after: Receive.Place?

    @Option("Duration of a lease.", default: "30s for a new queue")
    var lease: Duration?

    @Option(
        "Failed attempts until a message is dead; 0 means no limit. (default: 10 for a new queue)",
        valueName: "count"
    )
    var attempts: Int?

    @Option(
        help: ArgumentHelp(
            "Comma-separated delays before retries. The last one repeats. (default: 1s,10s,1m,10m,1h for a new queue)",
            valueName: "durations"
        ),
        transform: { try $0.split(separator: ",").map { try Duration(parsing: String($0)) } }
    )
    var backoff: [Duration]?

    @Option(
        "Maximum leases of all workers together. (default: 1000 for a new queue, or 8 with --push)",
        valueName: "count"
    )
    var maxLeased: Int?

    @Option("Maximum leases for one group; 0 means no limit.", valueName: "count")
    var maxLeasedPerGroup: Int?

    @Option("Deliver one message of each group at a time.", valueName: "true|false")
    var ordered: Bool?

    @Option("With --ordered, how many messages of a group one lease may take.", valueName: "count")
    var maxBatchPerGroup: Int?

    @Option("Fail an attempt that takes longer than this; 0s means no limit.")
    var jobTimeout: Duration?

    @Option("Lease a message only this long after it was stored; 0s means at once.")
    var delay: Duration?

    @Option("Deliver only the latest of a group's unread messages.", valueName: "true|false")
    var collapse: Bool?

    @Option("Maximum new leases of all workers together, such as 10/s, 500/h or 100/5m.", valueName: "rate|off")
    var rate: String?

    @Option("Maximum new leases for one group.", valueName: "rate|off")
    var ratePerGroup: String?

    @Option("Set a label; repeatable. An empty value removes it.", valueName: "name=value")
    var label: [String] = []

    @Option("Protect unhandled messages from retention.", valueName: "true|false")
    var keep: Bool?

    @Option("Remove messages once they are this old and no queue needs them. Implies --keep true.")
    var removeHandled: Cleanup?

    @Option("Refuse senders at this many unhandled jobs; 0 means no limit. Implies --keep true.", valueName: "count")
    var maxMessages: Int?

    @Option("Refuse senders at this size of the unhandled jobs; 0 means no limit. Implies --keep true.")
    var maxBytes: ByteCount?

    @Option("Stop leases and pushes.", valueName: "true|false")
    var paused: Bool?

    @Option("Send dead letters to this recipient. An empty value removes it.", valueName: "name")
    var deadTo: String?

    @Option("Push messages to this URL. An empty value removes it.", valueName: "url")
    var push: String?

    @Option("A whsec_ signing secret for --push; repeatable. Prefer TANDEM_PUSH_SECRET.", valueName: "secret")
    var pushSecret: [String] = []

    @Option(
        """
        A fixed header for --push; repeatable. Replaces the current ones, except Basic authentication. \
        An empty value removes all. Prefer TANDEM_PUSH_HEADER.
        """,
        valueName: "name: value"
    )
    var pushHeader: [String] = []

    @Option("What --push sends: the message in JSON, or its bare content.", valueName: "message|content")
    var pushBody: String?

    @Option("Maximum requests per second of --push; 0 means no limit.", valueName: "count")
    var pushRate: Int?

    /// Options that are not read from the environment: `TANDEM_FROM` must not become a permanent filter, a script may
    /// have its own `TANDEM_DELAY` or `TANDEM_LABEL`, `TANDEM_RATE` configures a node, no variable may make a consumer
    /// remove or skip messages, and the `TANDEM_PUSH_` variables need `--push`.
    static func commandLineOnly(in arguments: [String]) -> Set<String> {
        let hasPush = arguments.contains { $0 == "--push" || $0.hasPrefix("--push=") }
        let always = [
            "to", "to-prefix", "match", "from", "delay", "label", "rate", "remove-handled", "collapse", "push",
            "job-timeout", "max-messages", "max-bytes",
        ]
        return Set(always + (hasPush ? [] : ["push-secret", "push-header", "push-body", "push-rate"]))
    }

    var start: TandemConsumer.Position { after?.position ?? .after(0) }

    /// Whether any setting is given. `--after` is a position, not a setting.
    var hasSettings: Bool {
        let values: [Any?] = [
            lease, attempts, backoff, maxLeased, maxLeasedPerGroup, ordered, maxBatchPerGroup, jobTimeout, delay,
            collapse, rate, ratePerGroup, label.first, keep, removeHandled, maxMessages, maxBytes, paused, deadTo, push,
        ]
        return values.contains { $0 != nil } || !selection.isEmpty || needsExistingPush
    }

    /// Whether the options change a webhook without giving its URL.
    var needsExistingPush: Bool {
        push == nil && (!pushSecret.isEmpty || !pushHeader.isEmpty || pushBody != nil || pushRate != nil)
    }

    func validate() throws {
        if let pair = label.first(where: { !$0.contains("=") || $0.hasPrefix("=") }) {
            throw ValidationError("--label must have the form name=value, not '\(PlainText.line(pair))'.")
        }
        if keep == false, removeHandled?.age != nil {
            throw ValidationError("--remove-handled implies --keep true. Omit --keep false.")
        }
        guard pushHeader.allSatisfy({ $0.isEmpty || $0.contains(":") }) else {
            throw ValidationError("--push-header must have the form 'Name: value'.")
        }
    }

    private func webhook(at url: String, changing current: TandemConsumer.Push?) -> TandemConsumer.Push {
        var webhook = TandemConsumer.Push(url: url, secrets: pushSecret.isEmpty ? nil : pushSecret)
        webhook.body = pushBody ?? current?.body
        webhook.rate = pushRate == 0 ? nil : pushRate ?? current?.rate
        let headers = pushHeader.filter { !$0.isEmpty }.map { line in
            let name = line.prefix { $0 != ":" }
            return (String(name), String(line[name.endIndex...].dropFirst().drop { $0 == " " }))
        }
        if !pushHeader.isEmpty { webhook.headers = Dictionary(headers) { "\($0), \($1)" } }
        return webhook
    }

    private func labels(changing current: [String: String]) -> [String: String] {
        var labels = current
        for pair in label {
            let name = pair.prefix { $0 != "=" }
            let value = pair[name.endIndex...].dropFirst()
            labels[String(name)] = value.isEmpty ? nil : String(value)
        }
        return labels
    }

    func apply(to settings: inout TandemConsumer.Settings) {
        if let push = push ?? (needsExistingPush ? settings.push?.url : nil) {
            // Reset the limit, because workers and webhooks have different defaults.
            if push.isEmpty != (settings.push == nil) { settings.maxLeased = nil }
            settings.push = push.isEmpty ? nil : webhook(at: push, changing: settings.push)
        }
        if let deadTo { settings.deadTo = deadTo.isEmpty ? nil : deadTo }
        let filter = selection.filter
        if filter.recipients != nil || filter.recipientPrefix != nil {
            settings.select(recipients: filter.recipients, prefix: filter.recipientPrefix)
        }
        if !filter.match.isEmpty { settings.match = filter.match }
        if let maxLeasedPerGroup { settings.maxLeasedPerGroup = maxLeasedPerGroup == 0 ? nil : maxLeasedPerGroup }
        if let from = filter.sender { settings.sender = from }
        if let lease { settings.lease = lease }
        if let attempts { settings.attempts = attempts }
        if let backoff { settings.backoff = backoff }
        if let maxLeased { settings.maxLeased = maxLeased }
        if let ordered { settings.ordered = ordered }
        // A batch of one is the default, which the API writes as null.
        if let size = maxBatchPerGroup { settings.maxBatchPerGroup = (0...1).contains(size) ? nil : size }
        if let delay { settings.delay = delay == .zero ? nil : delay }
        if let jobTimeout { settings.timeout = jobTimeout == .zero ? nil : jobTimeout }
        if let collapse { settings.collapse = collapse }
        if let rate { settings.rate = rate == "off" ? nil : rate }
        if let ratePerGroup { settings.ratePerGroup = ratePerGroup == "off" ? nil : ratePerGroup }
        if !label.isEmpty { settings.labels = labels(changing: settings.labels ?? [:]) }
        if let removeHandled { settings.removeHandled = removeHandled.age }
        if let maxMessages { settings.maxMessages = maxMessages == 0 ? nil : maxMessages }
        if let bytes = maxBytes?.bytes { settings.maxBytes = bytes == 0 ? nil : bytes }
        if let keep { settings.keep = keep }
        if let paused { settings.paused = paused }
    }

    /// The filter, by the names of its options.
    static func filterRows(for settings: TandemConsumer.Settings) -> ConsumerCommand.Rows {
        let match = settings.match?.sorted { $0.key < $1.key }
            .flatMap { name, values in values.sorted().map { "\(name)=\($0)" } }.joined(separator: " ")
        return ["to": ConsumerCommand.recipients(of: settings), "from": settings.sender ?? "(any)", "match": match]
    }

    /// The other settings, by the names of their options.
    static func rows(for settings: TandemConsumer.Settings) -> ConsumerCommand.Rows {
        let backoff = (settings.backoff ?? []).map(\.text).joined(separator: ",")
        let labels = (settings.labels ?? [:]).map { "\($0.key)=\($0.value)" }.sorted().joined(separator: " ")
        return [
            "lease": settings.lease?.text, "attempts": settings.attempts,
            "backoff": backoff.isEmpty ? "0s" : backoff,
            "max-leased": settings.maxLeased, "max-leased-per-group": settings.maxLeasedPerGroup,
            "ordered": settings.ordered, "max-batch-per-group": settings.maxBatchPerGroup,
            "job-timeout": settings.timeout?.text,
            "delay": settings.delay?.text, "collapse": settings.collapse ? true : nil, "rate": settings.rate,
            "rate-per-group": settings.ratePerGroup, "label": labels.isEmpty ? nil : labels, "keep": settings.keep,
            "remove-handled": settings.removeHandled?.text, "max-messages": settings.maxMessages,
            "max-bytes": settings.maxBytes.map { ByteCount(bytes: $0).text },
            "paused": settings.paused, "dead-to": settings.deadTo,
            "push": settings.push?.url, "push-body": settings.push?.body, "push-rate": settings.push?.rate,
        ]
    }
}

extension TandemConsumer.Settings {
    /// Replaces the recipient, the list and the prefix, of which a consumer has at most one.
    mutating func select(recipients names: [String]?, prefix: String? = nil) {
        let isList = (names?.count ?? 0) > 1
        recipient = isList ? nil : names?.first
        recipients = isList ? names?.sorted() : nil
        recipientPrefix = prefix
    }
}
