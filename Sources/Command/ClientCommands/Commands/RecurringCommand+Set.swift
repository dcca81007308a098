import ArgumentParser
import TandemBroker
import TandemClient
import TandemCommandSupport

extension RecurringCommand {
    /// `tandem recurring set`
    struct Set: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Create or replace a recurring message.",
            discussion: """
                  tandem recurring set report --cron '30 2 * * MON-FRI' --time-zone Europe/Berlin \\
                      --from cron --to reports daily
                  tandem recurring set ping --every 30s --from cron --to probes ping

                Each planned time stores exactly one message. Times that are missed during an outage become one \
                message. Repeating the command keeps the planned times, and does not end a pause. To replace a \
                timetable that is not in UTC, or that your token can't read, --cron requires --time-zone.
                """
        )

        /// Options that are never read from the environment.
        static let commandLineOnly: [String] = ["cron", "time-zone", "every", "paused"]

        @OptionGroup var target: Target

        @Option("Five fields (minute, hour, day, month, day of the week), or @daily and the like.", valueName: "text")
        var cron: String?

        @Option("The IANA time zone of --cron. (default: UTC)", valueName: "zone")
        var timeZone: String?

        @Option("An interval instead of --cron, from 1s to 365d.")
        var every: Duration?

        @Flag(help: "Store no messages until it is resumed.")
        var paused = false

        @Option("The sender.", valueName: "name")
        var from: String?

        @Option("The recipient.", valueName: "name")
        var to: String?

        @Option("How long each message lasts, such as 10m.")
        var expires: Duration?

        @Option("Add an attribute; repeatable.", valueName: "name=value")
        var attribute: [String] = []

        @Option("The group of each message.", valueName: "name")
        var group: String?

        @Option(
            help: ArgumentHelp("The priority of each message. (default: 4)", valueName: "0-9"),
            transform: MessageFields.priority
        )
        var priority: Int?

        @Flag(help: "Send the text as a JSON value.")
        var contentJson = false

        @Argument(help: ArgumentHelp("The message content. If omitted or -, read standard input.", valueName: "text"))
        var content: String?

        func validate() throws { _ = try (timetable(), message(content: content ?? "")) }

        func run() async throws {
            let message = try message(content: content ?? Self.readContent())
            let recurring = RecurringMessage(name: target.name, try timetable(), message: message, paused: paused)
            try await target.cluster.withClient(look: look) { client in
                try StandardOutput.print(table(of: [try await store(recurring, using: client)]))
            }
        }

        /// All of standard input is one content, without its final line breaks.
        private static func readContent() throws -> String {
            var text = try TextFile.read(at: "-")
            while text.last?.isNewline == true { text.removeLast() }
            guard !text.isEmpty else { throw ValidationError("Give the text as an argument, or on standard input.") }
            return text
        }

        private func store(_ recurring: RecurringMessage, using client: TandemClient) async throws -> RecurringMessage {
            if cron != nil, timeZone == nil {
                if let created = try await client.createRecurring(recurring) { return created }
                try await requireDefaultZone(client)
            }
            return try await client.setRecurring(recurring)
        }

        /// Checks the existing recurring message. A sender may replace that of another subject, but not read it.
        private func requireDefaultZone(_ client: TandemClient) async throws {
            let current: RecurringMessage
            do throws(TandemError) {
                current = try await client.recurring(target.name)
            } catch {
                guard ["no-such-recurring-message", "scope-missing"].contains(error.problem?.name) else { throw error }
                let cause = "this could reset the time zone, which your token can't read, so nothing was changed."
                let remedy = "Add --time-zone with the intended zone, such as UTC."
                throw CommandFailure(status: .refused, message: "\(cause)\n\(remedy)")
            }
            guard case .cron(_, let zone) = current.timetable, zone != "UTC" else { return }
            throw CommandFailure(resetting: "the time zone", option: "--time-zone", from: zone, to: "UTC")
        }

        private func timetable() throws -> RecurringMessage.Timetable {
            switch (cron, every) {
            case (let expression?, nil): return .cron(expression, timeZone: timeZone ?? "UTC")
            case (nil, let interval?) where timeZone == nil: return .every(interval)
            case (nil, _?): throw ValidationError("--time-zone requires --cron.")
            default: throw ValidationError("Specify either --cron or --every.")
            }
        }

        private func message(content: String) throws -> OutgoingMessage {
            guard let from, let to else { throw ValidationError("--from and --to are required.") }
            var message = OutgoingMessage(
                sender: from,
                recipient: to,
                content: content,
                expires: expires.map { .after($0) }
            )
            message.group = group
            message.priority = priority
            if contentJson { message.contentType = Message.jsonType }
            do throws(MessageFields.Invalid) {
                if !attribute.isEmpty { message.attributes = try MessageFields.attributes(pairs: attribute) }
            } catch {
                throw ValidationError("--attribute: \(PlainText.line(error.description))")
            }
            return message
        }
    }
}
