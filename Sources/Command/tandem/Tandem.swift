import ArgumentParser
import TandemClientCommands
import TandemCommandSupport
import TandemHTTPClient

/// The `tandem` command: a node, and the tools to use and observe a cluster.
@main
struct Tandem: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "tandem",
        abstract: "A fault-tolerant messaging server with an HTTP/JSON API.",
        discussion: """
            Most options have an environment variable, such as TANDEM_MAX_MESSAGE for --max-message. The command line \
            takes precedence. In a variable, separate repeated values with commas, and set flags to 1 or 0.
            Durations: 50ms, 1.5s, 5m, 1h30m, 7d. Sizes: a number of bytes, or 64KiB, 1MiB, 2GiB.

            Exit status: 0 success; 1 permanent failure; 2 usage error; 3 partial success or unknown outcome (check \
            before you retry); 75 temporary failure, nothing was changed (safe to retry).
            """,
        version: TandemVersion.text,
        groupedSubcommands: [
            CommandGroup(name: "Message", subcommands: ClientCommands.messaging),
            CommandGroup(name: "Cluster", subcommands: [Serve.self] + ClientCommands.cluster),
            CommandGroup(name: "Queue", subcommands: ClientCommands.queues),
            CommandGroup(
                name: "Storage",
                subcommands: [ClientCommands.retention, Backup.self, Restore.self, Salvage.self]
            ),
            CommandGroup(name: "Access", subcommands: ClientCommands.access),
            CommandGroup(name: "Setup", subcommands: [Export.self, Apply.self, Migrate.self]),
            CommandGroup(name: "Other", subcommands: [ClientCommands.bench, Version.self]),
        ]
    )

    /// Replaces the parser's entry point, to add options from the environment and custom exit statuses.
    static func main() async {
        ProcessStart.occupyStandardDescriptors()
        var variables: [String] = []
        do {
            try checkSystem()
            let completed = try completedArguments()
            variables = completed.variables
            var command = try parseCommand(completed.arguments)
            if !(command is Serve) { ProcessStart.handleSignalsAsInit() }
            if var asynchronous = command as? any AsyncParsableCommand {
                try await asynchronous.run()
            } else {
                try command.run()
            }
            try StandardOutput.close()
        } catch {
            end(with: error, variables: variables, warnings: UnknownVariables.warnings)
        }
    }

    private static func parseCommand(_ arguments: [String]) throws -> any ParsableCommand {
        try Serve.parseDirectly(arguments) ?? parseAsRoot(arguments)
    }

    private static func checkSystem() throws(CommandFailure) {
        // The Swift runtime reads the arguments from /proc, and silently reports none if that fails.
        guard CommandLine.argc > 0 else {
            throw CommandFailure(
                status: .refused,
                message: "can't read the command line from /proc/self/cmdline. Mount /proc: mount -t proc proc /proc"
            )
        }
        if let reason = CurlLibrary.incompatibility { throw CommandFailure(status: .refused, message: reason) }
    }

    /// The commands that can run: `command` itself, or its innermost subcommands.
    static func leaves(of command: any ParsableCommand.Type) -> [any ParsableCommand.Type] {
        command.configuration.subcommands.isEmpty ? [command] : command.configuration.subcommands.flatMap(leaves)
    }

    /// The long options of all subcommands, without their dashes.
    static var options: Set<String> {
        let descriptions = leaves(of: self).compactMap { try? CommandDescription(of: $0) }
        return Set(descriptions.flatMap { $0.options.map(\.name) })
    }

    /// The command line in the form that the parser needs, with options from the environment.
    private static func completedArguments() throws -> EnvironmentArguments {
        let arguments = try RawArguments.commandLine()
        let (named, words) = commandWords(in: arguments)
        guard words > 0 else {
            try requireCommand(in: arguments)
            return EnvironmentArguments(unchanged: arguments)
        }
        try requireSubcommand(of: named, in: arguments, words: words)
        // An option from the environment would select the default subcommand, whose help lists no others.
        if arguments.count == words + 1, ["-h", "--help"].contains(arguments[words]) {
            return EnvironmentArguments(unchanged: arguments)
        }
        let command = named.configuration.defaultSubcommand ?? named
        let description = try command is Serve.Type ? Serve.optionsDescription.get() : CommandDescription(of: command)
        let excluded = commandLineOnly(of: command, in: arguments).union(["yes"])
        // This is the only short option. Everywhere else, a word with one dash is text.
        let spelledOut = command is Apply.Type ? arguments.map { $0 == "-f" ? "--file" : $0 } : arguments
        do {
            let texts = try TextArguments(
                spelledOut,
                words: words,
                command: description,
                selectors: ClientCommands.selectors(of: command),
                inputPosition: ClientCommands.inputPosition(of: command)
            )
            for warning in IgnoredValues.warnings(in: spelledOut, options: description.options) {
                StandardError.writeWarning(warning)
            }
            return try EnvironmentArguments(
                texts.arguments,
                words: words,
                options: description.options.filter { !excluded.contains($0.name) },
                unsplit: ClientCommands.unsplitOptions(of: command),
                environment: RawArguments.variable
            )
        } catch let error as EnvironmentError {
            throw ValidationError(error.description)
        } catch let error as OptionError {
            let name = arguments.prefix(words).joined(separator: " ")
            let usage = "Usage: \(usageString(for: command))\n  See 'tandem \(name) --help' for more information."
            throw CommandFailure(status: .usage, message: "\(error)\n\(usage)")
        }
    }

    /// The options of a command that are never read from the environment.
    private static func commandLineOnly(of command: any ParsableCommand.Type, in arguments: [String]) -> Set<String> {
        switch command {
        case is Apply.Type: Set(Apply.commandLineOnly)
        case is Migrate.Type: ["dry-run", "force"]
        default: ClientCommands.commandLineOnly(of: command, in: arguments)
        }
    }

    /// Rejects an unknown subcommand. The parser would report the arguments after it instead.
    private static func requireCommand(in arguments: [String]) throws(CommandFailure) {
        let names = configuration.subcommands.flatMap { $0.names } + ["help"]
        let isHelp = arguments.first == "help"
        guard let word = isHelp ? arguments.dropFirst().first : arguments.first, !names.contains(word) else { return }
        let see = "See 'tandem --help'."
        guard !word.hasPrefix("-") else {
            let isQuestion = ["-h", "-help", "--help", "--version"].contains(word)
            guard !isHelp, !isQuestion, arguments.contains(where: names.contains) else { return }
            throw CommandFailure(
                status: .usage,
                message: "Put '\(word)' after the subcommand. \(see)"
            )
        }
        let suggestion = Suggestion.name(for: word, among: names).map { " Did you mean '\($0)'?" } ?? ""
        throw CommandFailure(status: .usage, message: "Unknown subcommand '\(word)'.\(suggestion) \(see)")
    }

    /// Rejects an unknown nested subcommand, and lists the valid ones. The parser would treat the word as an argument
    /// of the default subcommand.
    private static func requireSubcommand(
        of command: any ParsableCommand.Type,
        in arguments: [String],
        words: Int
    ) throws(CommandFailure) {
        let names = command.configuration.subcommands.map { $0._commandName }
        guard !names.isEmpty, let next = arguments.dropFirst(words).first, !next.hasPrefix("-") else { return }
        let given = arguments.prefix(words + 1).joined(separator: " ")
        throw CommandFailure(
            status: .usage,
            message: "Unknown subcommand '\(given)'. Use one of: \(names.joined(separator: ", "))."
        )
    }

    /// The innermost named command, and how many words name it.
    private static func commandWords(in arguments: [String]) -> (command: any ParsableCommand.Type, count: Int) {
        var command: any ParsableCommand.Type = self
        var count = 0
        for word in arguments {
            let subcommands = command.configuration.subcommands
            guard let inner = subcommands.first(where: { $0.names.contains(word) }) else { break }
            command = inner
            count += 1
        }
        return (command, count)
    }
}

extension ParsableCommand {
    /// The words that select the command.
    fileprivate static var names: [String] { [_commandName] + configuration.aliases }
}
