import ArgumentParser
import TandemClient
import TandemCommandSupport

/// `tandem receive`
struct Receive: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Print messages in id order.",
        discussion: """
              tandem receive --to bob
              tandem receive --to bob --last 10
              tandem receive --to bob --since 10m
              tandem receive --since 2026-12-18T02:00:00Z --until 2026-12-18T03:00:00Z
              tandem receive --to bob --after 1042 --follow
              tandem receive --after latest --follow
              tandem receive --to-prefix orders. --match kind=paid
              tandem receive --contains 'invoice 17' --last 1
              tandem receive --participant alice --participant bob
              tandem receive --participant alice --to room-1 --to room-2
              tandem receive --consumer bob

            Each line shows the id, timestamp, sender, recipient and content. Control characters are escaped, for \
            example as \\n or \\u{1b}. Use --json for the exact content.
            """
    )

    @OptionGroup(title: "Cluster") var cluster: ClientOptions

    @OptionGroup(title: "Filter") var selection: FilterOptions

    @Option(
        "Only messages from or to this name, plus all for --to or --to-prefix. Repeat it for those between two names.",
        valueName: "name"
    )
    var participant: [String] = []

    @Option("Only messages whose content contains this text, ignoring case. It is not a pattern.", valueName: "text")
    var contains: String?

    @Option("Print the unread messages of this mailbox or queue, and acknowledge them.", valueName: "name")
    var consumer: String?

    @Option("Only messages with a greater id. With --follow, latest selects only new messages.", default: "0")
    var after = Place.id(0)

    @Option(
        help: ArgumentHelp("Only messages since \(StartTime.forms).", valueName: "time"),
        transform: Self.time(parsing:)
    )
    var since: StartTime?

    @Option(
        help: ArgumentHelp("Only messages before this time, which has the same forms as --since.", valueName: "time"),
        transform: Self.time(parsing:)
    )
    var until: StartTime?

    @Option("Start with this many of the newest messages.", valueName: "count")
    var last: Int?

    @Option("Exit after this many messages. (default: no limit)", valueName: "count")
    var limit: Int?

    @Flag(help: "Stream new messages until interrupted. Reconnects automatically.")
    var follow = false

    @Flag(help: "Print each message as a JSON object.")
    var json = false

    var filter: ReadFilter {
        var filter = selection.filter
        filter.participants = participant.isEmpty ? nil : participant
        return filter
    }

    private static func time(parsing text: String) throws -> StartTime {
        if let time = StartTime(lenient: text) { return time }
        throw ValidationError(Timestamp.lacksZone(text) ? "It \(Timestamp.zoneRule)." : "Use \(StartTime.forms).")
    }

    func validate() throws {
        if participant.count > 2 { throw ValidationError("--participant takes one or two names.") }
        if !participant.isEmpty, selection.from != nil || consumer != nil {
            throw ValidationError("--participant can't be combined with --from or --consumer.")
        }
        if participant.count == 2, !selection.to.isEmpty || selection.toPrefix != nil {
            throw ValidationError("Use only one --participant together with --to or --to-prefix.")
        }
        if consumer != nil, !selection.isEmpty || after != .id(0) || since != nil || last != nil {
            throw ValidationError(
                "A consumer has its own filter and position. Omit --to, --to-prefix, --match, --from, --after, --since "
                    + "and --last."
            )
        }
        if contains != nil, follow || consumer != nil {
            throw ValidationError(
                "--contains searches stored messages, so it can't be combined with --follow or --consumer. To select "
                    + "new messages, send them with --attribute, and filter with --match."
            )
        }
        if until != nil, follow || consumer != nil {
            throw ValidationError(
                "--until selects stored messages, so it can't be combined with --follow or --consumer."
            )
        }
        try requirePeriod()
        if let limit, limit < 1 { throw ValidationError("--limit must be at least 1.") }
        if let last, last < 1 { throw ValidationError("--last must be at least 1.") }
        if last != nil, limit != nil { throw ValidationError("--last can't be combined with --limit.") }
        if since != nil, after != .id(0) { throw ValidationError("--since can't be combined with --after.") }
        if after == .latest, last != nil || !follow {
            throw ValidationError("--after latest requires --follow and can't be combined with --last.")
        }
    }

    /// Where reading begins.
    enum Place: Equatable, OptionValue {
        static let valueName = "id"

        case id(UInt64)
        /// After every existing message.
        case latest

        init(parsing text: String) throws {
            if text == "latest" {
                self = .latest
            } else if let id = UInt64(text) {
                self = .id(id)
            } else {
                throw ValidationError("Use a message id as printed by tandem send, or latest. For a time, use --since.")
            }
        }

        var id: UInt64 { if case .id(let id) = self { id } else { 0 } }
        var position: TandemConsumer.Position { self == .latest ? .latest : .after(id) }
    }

    func run() async throws {
        selection.warnAboutPatterns()
        warnAboutPeriod()
        let readerWatch = Task { [follow] in
            guard follow else { return }
            while !StandardOutput.isAbandoned { try await Task.sleep(for: .milliseconds(100)) }
            StandardOutput.endAbandoned()
        }
        defer { readerWatch.cancel() }
        let progress = contains == nil ? nil : SearchProgress()
        defer { progress?.clear() }
        try await cluster.withClient(notice: WaitNotice(search: progress)) { client in
            if let consumer {
                try await printMailbox(client.consumer(consumer))
            } else if follow {
                try await followMessages(with: client)
            } else if last != nil {
                _ = try await printFirst(with: client, progress: progress)
            } else {
                try await printPages(with: client, progress: progress)
            }
        }
    }

    private func followMessages(with client: TandemClient) async throws {
        var left = limit ?? .max
        var place: UInt64?
        while left > 0 {
            do {
                let start = if let place { place } else { try await printFirst(with: client) }
                place = start
                for try await message in client.follow(matching: filter, after: start) {
                    place = message.id
                    if since?.excludes(message) == true { continue }
                    try StandardOutput.print(try text(of: message))
                    left -= 1
                    if left == 0 { return }
                }
            } catch let error as TandemError where error.code == .unavailable {
                // Keep retrying through any outage, until interrupted.
                try await Task.sleep(for: .milliseconds(200))
            } catch let error as TandemError {
                place = try await passGap(error, with: client)
            }
        }
    }

    /// The id after which `--since` or `--after` starts.
    private func startID(with client: TandemClient) async throws -> UInt64 {
        guard let since else { return after.id }
        return try await client.messages(matching: filter, since: since, limit: 1).start
    }

    /// The id before which an age in `--until` ends. The age itself would move with each page.
    private func endID(with client: TandemClient) async throws -> UInt64? {
        guard let until, until.fixed == nil else { return nil }
        return try await client.messages(matching: filter, since: until, limit: 1).start + 1
    }

    /// Prints the newest messages, if `--last` is given.
    ///
    /// - Returns: the id after which to continue.
    private func printFirst(with client: TandemClient, progress: SearchProgress? = nil) async throws -> UInt64 {
        let start = try await startID(with: client)
        if after != .latest, last == nil { return start }
        let latest = try await client.latestID(matching: filter)
        guard latest > start else { return start }
        var messages: [Message] = []
        var end = latest + 1
        var hasMore = last != nil
        while hasMore, let left = last.map({ $0 - messages.count }), left > 0 {
            let page = try await client.nextPage(
                matching: filter,
                contains: contains,
                until: until,
                after: start,
                limit: min(left, Self.pageSize),
                order: .descending,
                before: end
            )
            messages += page.messages
            (end, hasMore) = (page.next, page.hasMore)
            if hasMore { progress?.show("Searched back to id \(end), found \(messages.count)") }
        }
        progress?.clear()
        try printLines(messages.reversed())
        return latest
    }

    private func printPages(with client: TandemClient, progress: SearchProgress?) async throws {
        var left = limit ?? .max
        let start = try await startID(with: client)
        let end = try await endID(with: client)
        var place = start
        var hasMore = true
        var hasPrinted = false
        // A search moves its position through many pages without a match, and is retryable until it has printed one.
        var hasProgress: Bool { contains == nil ? place > start : hasPrinted }
        while hasMore && left > 0 && place < end ?? .max {
            do {
                let page = try await client.nextPage(
                    matching: filter,
                    contains: contains,
                    until: until,
                    after: place,
                    limit: min(left, Self.pageSize),
                    before: end
                )
                progress?.clear()
                try printLines(page.messages)
                left -= page.messages.count
                hasPrinted = hasPrinted || !page.messages.isEmpty
                (place, hasMore) = (page.next, page.hasMore)
                if hasMore { progress?.show("Searched up to id \(place)") }
            } catch let error as TandemError where error.code == .unavailable && hasProgress {
                // Don't exit as retryable: rerunning the command would print these messages twice.
                throw CommandFailure(
                    status: .uncertain,
                    message: "\(error.message)\nPrinted up to id \(place). Resume with --after \(place)."
                )
            } catch let error as TandemError {
                progress?.clear()
                place = try await passGap(error, with: client)
            }
        }
    }

    func printLines(_ messages: [Message]) throws {
        let messages = messages.filter { since?.excludes($0) != true }
        if !messages.isEmpty { try StandardOutput.print(try messages.map(text).joined(separator: "\n")) }
    }

    private func text(of message: Message) throws -> String {
        json ? try JSONLine.text(of: message) : Self.line(for: message)
    }

    static func line(for message: Message) -> String {
        let parties = "\(PlainText.line(message.sender)) → \(PlainText.line(message.recipient))"
        return "\(message.id)  \(message.timestamp)  \(parties): \(PlainText.line(message.content))"
    }

    /// The maximum page size of a node with default settings.
    static let pageSize = 1000
}
