import ArgumentParser
import TandemClient
import TandemCommandSupport

/// `tandem recipients`
struct RecipientsCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "recipients",
        abstract: "Print the latest message of each recipient, by name."
    )

    @OptionGroup(title: "Cluster") var cluster: ClientOptions

    @Option("Only names that start with this text.", valueName: "text")
    var prefix: String?

    @Flag(help: "Print JSON, one object per line, with the name and the latest message.")
    var json = false

    func run() async throws {
        try await cluster.withClient { client in
            var after: String?
            // Print each page as it arrives, because there may be millions of recipients.
            repeat {
                let page = try await client.recipients(prefix: prefix, after: after, limit: Receive.pageSize)
                let lines = try page.recipients.map { json ? try JSONLine.text(of: $0) : Receive.line(for: $0.latest) }
                if !lines.isEmpty { try StandardOutput.print(lines.joined(separator: "\n")) }
                after = page.next
            } while after != nil
        }
    }
}
