import ArgumentParser
import TandemClient

/// `tandem send`
struct Send: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Send messages and print their ids.",
        discussion: """
            Send one message:
              tandem send --from alice --to bob "hello"
            If the text could look like an option, as in a script, put it last, after two dashes:
              tandem send --from alice --to bob -- "$text"
            Send one message per line of standard input (UTF-8; blank lines are skipped):
              tandem send --from alice --to bob <lines.txt
              tandem send --json <messages.jsonl

            Each id is printed once the message is committed. Lines are sent in order, in batches. Automatic retries \
            use idempotency keys, so they never create duplicates. Exit status 75: nothing was stored. Exit status 3: \
            only some lines were stored, or the outcome is unknown; standard error explains how to check.
            """
    )

    @OptionGroup(title: "Cluster") var cluster: ClientOptions

    @Option(help: ArgumentHelp("The sender.", valueName: "name"))
    var from: String?

    @Option(help: ArgumentHelp("The recipient.", valueName: "name"))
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

    @Flag(help: "Continue after a message is rejected.")
    var keepGoing = false

    @Argument(help: ArgumentHelp("The message content. If omitted, read from standard input.", valueName: "text"))
    var content: String?

    func validate() throws {
        if json, let content, content.hasPrefix("{"), from == nil || to == nil {
            throw ValidationError("--json reads objects from standard input, not from the command line.")
        }
        if from == nil || to == nil, content != nil || !json {
            throw ValidationError("--from and --to are required.")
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
            failure.message += "; the message was stored with \(ids)"
            throw failure
        }
    }
}
