import ArgumentParser
import TandemClient

/// `tandem delete`
struct Delete: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Delete a message, or cancel a scheduled one.",
        discussion: "Readers no longer get a deleted message. Its bytes stay on disk until compaction removes them."
    )

    @OptionGroup(title: "Cluster") var cluster: ClientOptions

    @Flag(help: "Cancel a message that was sent with --deliver and is not due yet.")
    var scheduled = false

    @Argument(help: "The id that tandem send printed.")
    var id: UInt64

    func run() async throws {
        try await cluster.withClient(look: scheduled ? "tandem scheduled list" : "GET /messages/\(id)") { client in
            if scheduled { try await client.cancelScheduled(id: id) } else { try await client.deleteMessage(id: id) }
        }
    }
}
