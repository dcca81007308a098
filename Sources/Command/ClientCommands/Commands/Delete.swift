import ArgumentParser
import TandemBroker
import TandemClient
import TandemCommandSupport

/// `tandem delete`
struct Delete: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Delete a message, or all messages of a person or a room.",
        discussion: """
            Readers and workers no longer get a deleted message, and a scheduled one is cancelled. Its bytes stay on \
            disk until compaction or an erasure removes them.

              tandem delete 1042
              tandem delete --participant user:zelda --wait

            Deleting by name needs the scope admin, and is safe to repeat.
            """
    )

    /// Options that are never read from the environment.
    static let commandLineOnly: Set<String> = ["participant", "recipient", "dry-run", "wait"]

    @OptionGroup(title: "Cluster") var cluster: ClientOptions

    @Option("Delete all messages from and to this name.", valueName: "name")
    var participant: String?

    @Option("Delete all messages to this name.", valueName: "name")
    var recipient: String?

    @Flag(help: "With a name, wait until every data node has erased the bytes.")
    var wait = false

    @Flag(help: "With a name, count its messages, but delete nothing.")
    var dryRun = false

    @Flag(help: "On a terminal, don't ask before deleting by name.")
    var yes = false

    @Flag(help: "Fail unless the id is that of a scheduled message that is not due yet.")
    var scheduled = false

    @Argument(help: "The id that tandem send printed.")
    var id: UInt64?

    private var party: TandemClient.Party? { participant.map { .participant($0) } ?? recipient.map { .recipient($0) } }

    func validate() throws {
        guard [id != nil, participant != nil, recipient != nil].count(where: { $0 }) == 1 else {
            throw ValidationError("Specify exactly one of an id, --participant and --recipient.")
        }
        guard let party else {
            if wait || dryRun { throw ValidationError("--wait and --dry-run require --participant or --recipient.") }
            return
        }
        if scheduled { throw ValidationError("--scheduled requires an id.") }
        if let rule = Draft.partyViolation(party.name) { throw ValidationError("The name \(rule).") }
    }

    func run() async throws {
        if let party { return try await cluster.withClient { try await delete(party, using: $0) } }
        guard let id else { preconditionFailure("validate requires an id or a name") }
        try await cluster.withClient(look: scheduled ? "tandem scheduled list" : "GET /messages/\(id)") { client in
            if scheduled { try await client.cancelScheduled(id: id) } else { try await client.deleteMessage(id: id) }
        }
    }

    private func delete(_ party: TandemClient.Party, using client: TandemClient) async throws {
        let deletion = PartyDeletion(party: party, client: client)
        try await deletion.requireAdmin()
        let erasure = wait ? try await ErasureWait(cluster, using: client) : nil
        guard !dryRun else {
            try StandardOutput.print("Would delete \(try await deletion.describeMessages()).")
            return try await deletion.printLeftovers()
        }
        if !yes, StandardInput.isInteractive {
            guard try StandardInput.confirms("Delete \(try await deletion.describeMessages())?") else {
                throw CommandFailure(status: .refused, message: "the deletion was not confirmed, so it was not made")
            }
        }
        let (index, hasMatched) = try await deletion.run()
        do {
            try await erasure?.wait(through: index, for: hasMatched ? "the bytes" : "what was deleted earlier")
            try await deletion.printLeftovers()
        } catch let error as TandemError {
            // The usual status would claim that nothing changed.
            let advice =
                "\(hasMatched ? "The messages are deleted. " : "")Run the command again for the remaining steps."
            throw CommandFailure(status: .uncertain, message: "\(error.message)\n\(advice)")
        }
    }
}
