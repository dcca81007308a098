import ArgumentParser
import TandemClient
import TandemCommandSupport

/// `tandem promote`
struct Promote: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Force a node to become the primary after quorum loss.",
        discussion: """
            Use this when the cluster can't elect a primary: a pair lost one node, a larger cluster lost its majority, \
            or a pair with a witness lost its primary while degraded. The node at --url becomes the primary and the \
            only voter. Other voters return as learners and are promoted once they catch up. You must add a witness \
            again.

            A pair loses no acknowledged messages, unless the other node was promoted earlier. If messages may be \
            lost, the command says which, and requires --accept-loss. Never promote two nodes: both stop serving when \
            they detect the split brain, and you must discard the data of one. Exit status 75: temporary failure, \
            nothing was changed.
            """
    )

    @Option(
        help: ArgumentHelp("URL of the node to promote. Can also be set with TANDEM_URL.", valueName: "url"),
        transform: Self.node(parsing:)
    )
    var url: BaseURL

    @Option("Timeout for each request.", default: "15s")
    var timeout = Duration.seconds(15)

    @OptionGroup var credentials: CredentialOptions

    @Flag(help: "Promote the node even if acknowledged messages may be missing.")
    var acceptLoss = false

    /// Parses a single URL. `TANDEM_URL` may list a whole cluster, because other commands accept that.
    private static func node(parsing text: String) throws -> BaseURL {
        guard !text.contains(",") else {
            throw ValidationError("Only one node can be promoted. Specify it with --url.")
        }
        return try BaseURL(parsing: text)
    }

    func validate() throws {
        if timeout <= .zero { throw ValidationError("--timeout must be greater than zero.") }
    }

    func run() async throws {
        let (node, configuration) = try (credentials.url(for: url), credentials.configuration(timeout: timeout))
        try await ClientOptions.withClient(urls: [node], configuration: configuration) { client in
            let epoch = try await client.status().cluster.epoch
            let promotion = try await client.promote(in: epoch, acceptingLoss: acceptLoss)
            try StandardOutput.print("Promoted the node at \(node) to sole voter, in epoch \(promotion.epoch).")
            if let last = promotion.mayLackAfter {
                try StandardOutput.print(
                    "Acknowledged messages with ids above \(last) may be missing. So may older messages that "
                        + "compaction had moved into those entries, and recent token revocations: check "
                        + "GET /revocations and repeat them."
                )
            }
        }
    }
}
