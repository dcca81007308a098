import ArgumentParser
import TandemBroker
import TandemClient
import TandemCommandSupport

/// `tandem hook`
struct HookCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "hook",
        abstract: "Manage the endpoints that receive signed webhooks.",
        subcommands: [List.self, Show.self, Set.self, Remove.self],
        defaultSubcommand: List.self
    )

    static let look: String = "tandem hook list"

    struct Target: ParsableArguments {
        @OptionGroup(title: "Cluster") var cluster: ClientOptions

        @Argument(help: "The name of the hook. The provider posts to /hooks/NAME.")
        var name: String

        func validate() throws {
            if let rule = Draft.partyViolation(name) { throw ValidationError("The name \(rule).") }
        }
    }

    static func table(of hooks: [IncomingHook]) -> String {
        let header: [String] = [
            "NAME", "PROVIDER", "RECIPIENT", "ACCEPTED", "DUPLICATES", "REJECTED", "LAST REJECTION",
        ]
        let rows = hooks.map { hook in
            let counts = [hook.accepted, hook.duplicates, hook.rejected].map { "\($0 ?? 0)" }
            let rejection = hook.lastRejection.map { "\($0.time) \($0.reason)" } ?? "-"
            return ([hook.name, hook.provider, hook.recipient] + counts + [rejection]).map { PlainText.line($0) }
        }
        return StatusTable.aligned([header] + rows)
    }

    struct List: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "List the hooks by name, with their counts.")

        @OptionGroup(title: "Cluster") var cluster: ClientOptions

        @Flag(help: "Print JSON, one object per line.")
        var json = false

        func run() async throws {
            try await cluster.withClient { client in
                let all = try await client.hooks().reduce(into: []) { $0.append($1) }
                guard json else { return try StandardOutput.print(table(of: all)) }
                for hook in all { try StandardOutput.print(try JSONLine.text(of: hook)) }
            }
        }
    }

    struct Show: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "Print a hook and its counts as JSON.")

        @OptionGroup var target: Target

        @Flag(help: "Print JSON, which is also the default.")
        var json = false

        func run() async throws {
            try await target.cluster.withClient { client in
                try StandardOutput.print(try JSONLine.text(of: try await client.hook(target.name)))
            }
        }
    }

    struct Set: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Create or replace a hook.",
            discussion: """
                  tandem hook set github --provider github --to deploys --hook-secret "$secret"

                Without --hook-secret, an existing hook keeps its secrets. If it has its own sender, --from is required.
                """
        )

        /// Options that are never read from the environment.
        static let commandLineOnly: [String] = [
            "provider", "to", "from", "header", "signature-header", "encoding", "prefix", "id-header",
        ]

        @OptionGroup var target: Target

        @Option("How requests are signed: github, gitlab, slack, stripe, standard or hmac.", valueName: "name")
        var provider: String?

        @Option("The recipient of the messages.", valueName: "name")
        var to: String?

        @Option("The sender of the messages. (default: the hook's name)", valueName: "name")
        var from: String?

        @Option(
            "The provider's signing secret; twice during a rotation. Prefer TANDEM_HOOK_SECRET.",
            valueName: "secret"
        )
        var hookSecret: [String] = []

        @Option("Keep this request header as an attribute; repeatable.", valueName: "name")
        var header: [String] = []

        @Option("For hmac: the header that has the signature.", valueName: "name")
        var signatureHeader: String?

        @Option("For hmac: hex or base64. (default: hex)", valueName: "name")
        var encoding: String?

        @Option("For hmac: the text before the signature, such as sha256=.", valueName: "text")
        var prefix: String?

        @Option("For hmac: the header that is the same in a redelivery.", valueName: "name")
        var idHeader: String?

        func validate() throws { _ = try settings() }

        func run() async throws {
            let hook = try settings()
            try await target.cluster.withClient(look: look) { client in
                if from == nil { try await requireDefaultSender(client) }
                try StandardOutput.print(table(of: [try await client.setHook(hook)]))
            }
        }

        private func requireDefaultSender(_ client: TandemClient) async throws {
            let current = try await ifExists { try await client.hook(target.name) }
            guard let sender = current?.sender, ExactText(sender) != ExactText(target.name) else { return }
            throw CommandFailure(resetting: "the hook's sender", option: "--from", from: sender, to: target.name)
        }

        private func settings() throws -> IncomingHook {
            guard let provider, let to else { throw ValidationError("--provider and --to are required.") }
            let secrets = hookSecret.isEmpty ? nil : hookSecret
            var hook = IncomingHook(name: target.name, provider: provider, recipient: to, secrets: secrets)
            hook.sender = from
            hook.headers = header
            hook.signatureHeader = signatureHeader
            hook.encoding = encoding
            hook.prefix = prefix
            hook.idHeader = idHeader
            return hook
        }
    }

    struct Remove: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Remove a hook, but not the messages that it has stored."
        )

        @OptionGroup var target: Target

        func run() async throws {
            try await target.cluster.withClient(look: look) { try await $0.removeHook(target.name) }
        }
    }
}
