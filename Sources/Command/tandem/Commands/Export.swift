import ArgumentParser
import TandemClient
import TandemClientCommands
import TandemCommandSupport
import TandemQueueAPI

/// `tandem export`
struct Export: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Print the cluster's queues, retention, hooks and recurring messages, for tandem apply.",
        discussion: """
              tandem export >tandem.yaml.new && mv tandem.yaml.new tandem.yaml

            The file has no messages, positions, pauses or secrets. To save everything, use tandem backup.
            """
    )

    @OptionGroup(title: "Cluster") var cluster: ClientOptions

    @Flag(help: "Print JSON instead of YAML.")
    var json = false

    @Flag(help: "Print what the node at --url has, without a primary. The latest changes may be missing.")
    var stale = false

    func run() async throws {
        try await cluster.withClient { client in
            let setup = try await ClusterSetup(reading: client, isStale: stale)
            if stale { StandardError.write("This is one node's set-up, so the latest changes may be missing.") }
            let omitted = ResourceKind.allCases.filter { setup.refusals[$0] != nil }.map(\.section)
            if !omitted.isEmpty {
                let cause = "the token lacks the scope, or the server the feature"
                StandardError.write("Left out, because \(cause): \(omitted.joined(separator: ", ")).")
            }
            Self.warnAboutPushes(in: setup)
            let document = Self.document(of: setup)
            let text = json ? String(decoding: document.json(indent: ""), as: UTF8.self) : try document.yaml()
            try StandardOutput.print(json ? text : String(text.dropLast()))
        }
    }

    private static func warnAboutPushes(in setup: ClusterSetup) {
        for (name, settings) in setup.all(.consumer) {
            guard settings["push"] != nil, setup.pushCredentials(of: name) == nil else { continue }
            let title = ResourceKind.consumer.title(name)
            StandardError.write("Warning: \(title): can't read the names of its push headers. Add any that it has.")
        }
    }

    /// Services such as Slack put the secret into the path or the query.
    private static func mayBeSecret(_ url: String) -> Bool { url.split { $0 == "/" || $0 == "?" }.count > 2 }

    static func document(of setup: ClusterSetup) -> SetupValue {
        var document = SetupValue(.object([("version", SetupValue(.literal("2")))]))
        var variables: Set<String> = []
        /// Refers to a variable that no other secret uses.
        func reference(_ description: String) -> SetupValue {
            var variable = String(
                description.uppercased().map { $0.isASCII && ($0.isLetter || $0.isNumber) ? $0 : "_" }
            )
            while !variables.insert(variable).inserted { variable = "\(variable)_\(variables.count)" }
            return SetupValue(.object([("env", SetupValue(.text(variable)))]))
        }
        for kind in ResourceKind.allCases where setup.settings[kind] != nil {
            // In a file, a draining queue would get new jobs again.
            let members: [SetupValue.Member] = setup.all(kind).filter { !$0.value.isDraining }.map { name, all in
                var settings = kind.withoutDefaults(all, name: name)
                if kind == .consumer {
                    if !SetupFile.hasRecipients(settings) { settings["recipient"] = .null }
                    if settings["removeHandled"] == nil { settings["removeHandled"] = .null }
                    let lacksKeep = all["keep"]?.literal != "true"
                    if lacksKeep { settings["keep"] = SetupValue(.literal("false")) }
                }
                if kind == .hook { settings["secrets"] = SetupValue(.list([reference("hook \(name) secret")])) }
                guard var push = settings["push"] else { return (name, settings) }
                if push["url"]?.text.map(mayBeSecret) == true { push["url"] = reference("push \(name) url") }
                let stored = setup.pushCredentials(of: name) ?? (headers: [], secrets: 1)
                if stored.secrets > 0 { push["secrets"] = SetupValue(.list([reference("push \(name) secret")])) }
                let headers: [SetupValue.Member] = stored.headers.map { ($0, reference("push \(name) \($0)")) }
                if !headers.isEmpty { push["headers"] = SetupValue(.object(headers)) }
                settings["push"] = push
                return (name, settings)
            }
            document[kind.section] = kind == .policy ? members.first?.value : SetupValue(.object(members))
        }
        return document
    }
}
