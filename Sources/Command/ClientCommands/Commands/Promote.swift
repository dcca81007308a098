import ArgumentParser
import TandemAPI
import TandemClient
import TandemCommandSupport

/// `tandem promote`
struct Promote: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Force a node to become the primary after quorum loss.",
        discussion: """
            Use this when the cluster can't elect a primary: a pair lost one node, a larger cluster lost its majority, \
            or a pair with a witness lost its primary while degraded. The voter or learner at --url becomes the \
            primary and the only voter. Other voters return as learners and are promoted once they catch up. You must \
            add a witness again.

            A voter of a pair loses no acknowledged messages, unless its data is old, such as a snapshot of its disk. \
            Add --accept-loss then. If any other node may lack messages, the command says which, and requires that \
            option. With --accept-loss, the node copies its log, so that new ids start far above the lost ones.

            Never promote two nodes: both stop serving when they detect the split brain, and you must discard the \
            data of one. Exit status 75: temporary failure, nothing was changed.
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
            let before = try await client.status()
            let promotion = try await promote(with: client, from: before)
            try StandardOutput.print("Promoted the node at \(node) to sole voter, in epoch \(promotion.epoch).")
            guard let last = promotion.mayLackAfter else { return }
            let ids = last == 0 ? "any id" : "ids above \(last)"
            try StandardOutput.print(
                "Acknowledged messages with \(ids) may be missing. So may recent token revocations: check GET "
                    + "/revocations and repeat them."
            )
        }
    }

    /// Copying a large log outlasts the request, so this then follows the promotion in `/status`.
    private func promote(with client: TandemClient, from before: ClusterStatus) async throws -> PromotionReport {
        do {
            return try await client.promote(in: before.cluster.epoch, acceptingLoss: acceptLoss)
        } catch {
            guard error.code == .outcomeUnknown, acceptLoss else { throw error }
            var status = try await client.status()
            if Self.isPromoting(status) { StandardError.write("The node is still copying its log. Waiting for it.") }
            while Self.isPromoting(status) {
                try await Task.sleep(for: .milliseconds(500))
                status = try await client.status()
            }
            guard status.cluster.epoch > before.cluster.epoch else { throw error }
            // Only the lost response had the last safe ID.
            StandardError.write("If the node was catching up from a snapshot, messages with any id may be missing.")
            return PromotionReport(epoch: status.cluster.epoch, mayLackAfter: before.commitIndex)
        }
    }

    private static func isPromoting(_ status: ClusterStatus) -> Bool {
        status.problems.contains { $0.name == StatusProblemName.promoting.rawValue }
    }
}
