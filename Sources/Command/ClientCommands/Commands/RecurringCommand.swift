import ArgumentParser
import TandemBroker
import TandemClient
import TandemCommandSupport

/// `tandem recurring`
struct RecurringCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "recurring",
        abstract: "Manage messages that are sent by a timetable.",
        subcommands: [List.self, Show.self, Set.self, Run.self, Pause.self, Resume.self, Remove.self],
        defaultSubcommand: List.self
    )

    static let look: String = "tandem recurring list"

    struct Target: ParsableArguments {
        @OptionGroup(title: "Cluster") var cluster: ClientOptions

        @Argument(help: "The name of the recurring message.")
        var name: String

        func validate() throws {
            if let rule = Draft.partyViolation(name) { throw ValidationError("The name \(rule).") }
        }

        func set(paused: Bool) async throws {
            try await cluster.withClient(look: look) { client in
                var recurring = try await client.setRecurring(name, paused: paused)
                if !paused, recurring.state == "revoked" {
                    recurring = try await client.setRecurring(recurring)
                    // A pause from before the revocation outlasts the replacement.
                    if recurring.paused { recurring = try await client.setRecurring(name, paused: false) }
                    StandardError.write("Its creator is revoked, so the recurring message now belongs to your token.")
                }
                try StandardOutput.print(table(of: [recurring]))
            }
        }
    }

    static func table(of all: [RecurringMessage]) -> String {
        let header = ["NAME", "TIMETABLE", "ZONE", "RECIPIENT", "STATE", "LAST", "NEXT"]
        let rows = all.map { recurring in
            let timetable =
                switch recurring.timetable {
                case .cron(let expression, let zone): [expression, zone]
                case .every(let interval): ["every \(interval.shortForm)", nil]
                }
            let rest: [String?] = [
                recurring.message.recipient, recurring.state, recurring.last?.description,
                recurring.next.first?.description,
            ]
            return ([recurring.name] + timetable + rest).map { PlainText.line($0 ?? "-") }
        }
        return StatusTable.aligned([header] + rows)
    }

    struct List: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "List the recurring messages by name.")

        @OptionGroup(title: "Cluster") var cluster: ClientOptions

        @Flag(help: "Print JSON, one object per line.")
        var json = false

        func run() async throws {
            try await cluster.withClient { client in
                let all = try await client.recurringMessages().reduce(into: []) { $0.append($1) }
                guard json else { return try StandardOutput.print(table(of: all)) }
                for recurring in all { try StandardOutput.print(try JSONLine.text(of: recurring)) }
            }
        }
    }

    struct Show: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Print a recurring message and its next three times as JSON."
        )

        @OptionGroup var target: Target

        @Flag(help: "Print JSON, which is also the default.")
        var json = false

        func run() async throws {
            try await target.cluster.withClient { client in
                try StandardOutput.print(try JSONLine.text(of: try await client.recurring(target.name)))
            }
        }
    }

    struct Run: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Send a recurring message now, and print the message's id. The timetable stays as it is."
        )

        @OptionGroup var target: Target

        func run() async throws {
            try await target.cluster.withClient(look: "tandem receive --last 10") { client in
                try StandardOutput.print("\(try await client.runRecurring(target.name))")
            }
        }
    }

    struct Pause: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "Stop a recurring message until it is resumed.")

        @OptionGroup var target: Target

        func run() async throws { try await target.set(paused: true) }
    }

    struct Resume: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Resume a paused or revoked recurring message, from its next planned time."
        )

        @OptionGroup var target: Target

        func run() async throws { try await target.set(paused: false) }
    }

    struct Remove: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Remove a recurring message, but not the messages that it has stored."
        )

        @OptionGroup var target: Target

        func run() async throws {
            try await target.cluster.withClient(look: look) { try await $0.removeRecurring(target.name) }
        }
    }
}
