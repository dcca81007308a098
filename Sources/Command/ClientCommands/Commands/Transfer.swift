import ArgumentParser
import TandemClient
import TandemCommandSupport

/// `tandem transfer`
struct Transfer: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Transfer leadership to another node.",
        discussion: """
            Use this before planned maintenance. Requests wait during the transfer, and none is lost. Prints the name \
            and URL of the new primary. Exit status 75: temporary failure, nothing was changed.
            """
    )

    @OptionGroup(title: "Cluster") var cluster: ClientOptions

    @Argument(
        help: ArgumentHelp("The new primary. (default: the most up-to-date voter)", valueName: "id"),
        transform: NodeName.init(parsing:)
    )
    var node: NodeName?

    func run() async throws {
        try await cluster.withClient { client in
            do {
                let primary = try await client.transferPrimary(to: node?.text)
                try StandardOutput.print("\(primary.id) \(primary.url)")
            } catch let error as TandemError where error.problem?.name == "no-successor" {
                // Check the members' kinds: an unreachable voter may return soon, but a learner or a witness can never
                // lead.
                let members = try await client.members()
                let mayLead = node.map { node in members.contains { $0.id == node.text && $0.kind == "voter" } } ?? true
                throw CommandFailure(status: mayLead ? .tryAgain : .refused, message: error.message)
            }
        }
    }
}
