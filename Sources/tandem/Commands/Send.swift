import ArgumentParser
import TandemClient

/// `tandem send`
struct Send: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Send messages, and print their ids.",
        discussion: """
            One message:
              tandem send --from alice --to bob "hello"
            A text that is written like an option, such as --json, goes last, after two dashes; in a script, any text:
              tandem send --from alice --to bob -- "$text"
            One message a line, from standard input, which must be UTF-8; blank lines are skipped:
              tandem send --from alice --to bob <lines.txt
              tandem send --json <messages.jsonl

            An id is printed when its message is on disk on enough nodes. Lines that are there together are sent \
            together, in their order. Each has a key, so that sending again after a failure stores nothing twice. \
            Status 75: nothing was stored. Status 3: some lines were stored, or a message may have been; the last \
            line on standard error says where to look.
            """
    )

    @OptionGroup(title: "Cluster") var cluster: ClientOptions

    @Option(help: ArgumentHelp("Who sends.", valueName: "name"))
    var from: String?

    @Option(help: ArgumentHelp("Who it is for.", valueName: "name"))
    var to: String?

    @Option(
        help: ArgumentHelp("Send the message only if this many nodes can store it.", valueName: "count")
    )
    var copies: Int?

    @Option(
        help: ArgumentHelp(
            "When the message expires: a duration such as 10m, or a time (UTC by default).",
            valueName: "time"
        ),
        transform: Expiry.init(parsing:)
    )
    var expires: Expiry?

    @Flag(
        help: """
            Read JSON from standard input: one object per line, indented objects, or an array. Their fields override \
            --from, --to and --expires. Print each message as JSON.
            """
    )
    var json = false

    @Flag(help: "Continue after a message is refused.")
    var keepGoing = false

    @Argument(help: ArgumentHelp("The message; without it, standard input has one a line.", valueName: "text"))
    var content: String?

    func validate() throws {
        if json, let content, content.hasPrefix("{"), from == nil || to == nil {
            throw ValidationError("--json reads objects from standard input, not from the command line.")
        }
        if from == nil || to == nil, content != nil || !json {
            throw ValidationError("A message needs --from and --to.")
        }
        if let copies, copies < 1 { throw ValidationError("--copies must be at least 1.") }
    }

    func run() async throws {
        try await cluster.withClient { client in
            if let content, let from, let to {
                let message = OutgoingMessage(sender: from, recipient: to, content: content, expires: expires)
                let stored: [Message]
                do throws(TandemError) {
                    stored = try await send([message], with: client)
                } catch {
                    throw failure(error, sending: message)
                }
                try printIDs(of: stored)
            } else {
                try await sendLines(with: client)
            }
        }
    }

    /// A single message is sent in the form that every release accepts.
    func send(_ messages: [OutgoingMessage], with client: TandemClient) async throws(TandemError) -> [Message] {
        guard messages.count == 1 else { return try await client.send(messages, copies: copies) }
        return [try await client.send(messages[0], copies: copies)]
    }

    func failure(_ error: TandemError, sending message: OutgoingMessage, count: Int = 1) -> CommandFailure {
        let look = "tandem receive --last \(max(10, count)) --to \(PlainText.shellWord(message.recipient))"
        return CommandFailure(error, look: look)
    }

    /// Prints the ids, or the whole messages.
    func printIDs(of messages: [Message]) throws {
        do {
            let lines = try messages.map { json ? try JSONLine.text(of: $0) : "\($0.id)" }
            try StandardOutput.print(lines.joined(separator: "\n"))
        } catch var failure as CommandFailure {
            failure.status = .uncertain
            let ids = messages.count == 1 ? "id \(messages[0].id)" : "ids from \(messages[0].id)"
            failure.message += "; the message is stored, with \(ids)"
            throw failure
        }
    }
}
