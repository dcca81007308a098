import ArgumentParser
import TandemClient
import TandemCommandSupport

/// `tandem scheduled`
struct ScheduledCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "scheduled",
        abstract: "Find and cancel messages that are not due yet.",
        subcommands: [List.self, Show.self, Cancel.self],
        defaultSubcommand: List.self
    )

    /// Options that are never read from the environment, where they are meant for `tandem send`.
    static let commandLineOnly: [String] = ["from", "to"]

    struct Filter: ParsableArguments {
        @Option("Only messages from this sender.", valueName: "name")
        var from: String?

        @Option("Only messages for this recipient.", valueName: "name")
        var to: String?
    }

    struct List: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "List scheduled messages in id order.")

        @OptionGroup(title: "Cluster") var cluster: ClientOptions
        @OptionGroup var filter: Filter

        @Flag(help: "Print JSON, one object per line.")
        var json = false

        func run() async throws {
            try await cluster.withClient { client in
                // Print each message as it arrives, because there may be millions.
                for try await entry in client.scheduledMessages(recipient: filter.to, sender: filter.from) {
                    try StandardOutput.print(json ? try JSONLine.text(of: entry) : line(for: entry))
                }
            }
        }

        private func line(for entry: TandemClient.ScheduledMessage) -> String {
            let text = entry.message.map { "\($0.sender) → \($0.recipient): \($0.content)" } ?? ""
            return "\(entry.id)  \(entry.due)  \(PlainText.line(text))"
        }
    }

    struct Show: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "Print a scheduled message as JSON.")

        @OptionGroup(title: "Cluster") var cluster: ClientOptions

        @Argument(help: "The id that tandem send printed.")
        var id: UInt64

        @Flag(help: "Print JSON, which is also the default.")
        var json = false

        func run() async throws {
            try await cluster.withClient { client in
                guard let entry = try await client.scheduledMessage(id: id) else {
                    let message = "Message \(id) is not scheduled. It may already be delivered or cancelled."
                    throw CommandFailure(status: .refused, message: message)
                }
                try StandardOutput.print(try JSONLine.text(of: entry))
            }
        }
    }

    struct Cancel: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Cancel one scheduled message, or all from a sender or for a recipient."
        )

        @OptionGroup(title: "Cluster") var cluster: ClientOptions
        @OptionGroup var filter: Filter

        @Argument(help: "The id that tandem send printed.")
        var id: UInt64?

        func validate() throws {
            let hasFilter = filter.from != nil || filter.to != nil
            if hasFilter == (id != nil) { throw ValidationError("Specify either an id, or --from, --to or both.") }
        }

        func run() async throws {
            try await cluster.withClient(look: "tandem scheduled list") { client in
                if let id { return try await client.cancelScheduled(id: id) }
                let count: Int
                do throws(TandemError) {
                    count = try await client.cancelScheduled(recipient: filter.to, sender: filter.from)
                } catch {
                    guard error.code == .unavailable else { throw error }
                    // Earlier requests may have succeeded, so the status must not claim that nothing changed.
                    let advice = "Some messages may already be cancelled. Run the command again."
                    throw CommandFailure(status: .uncertain, message: "\(error.message)\n\(advice)")
                }
                try StandardOutput.print("Cancelled \(count) scheduled message\(count == 1 ? "" : "s").")
            }
        }
    }
}
