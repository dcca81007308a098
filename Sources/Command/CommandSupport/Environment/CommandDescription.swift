package import ArgumentParser
import FoundationEssentials

/// One long option of a command.
package struct CommandOption: Hashable, Sendable {
    package enum Kind: String, Decodable, Sendable {
        case positional
        case option
        case flag
    }

    /// The name without the dashes.
    package var name: String
    package var kind: Kind
    package var isRepeating: Bool
    /// The text in `--help`.
    package var help: String?
    /// The placeholder in `--help`, such as `file`.
    package var valueName: String?

    package var flag: String { "--\(name)" }
}

/// A command's options, read from the argument parser (`--experimental-dump-help`), so that they are declared only
/// once.
package struct CommandDescription: Sendable {
    /// The options, without those that every command has.
    package var options: [CommandOption]
    /// Whether the command takes words that are not options.
    package var takesText: Bool

    package init(of command: any ParsableCommand.Type) throws {
        let description = try JSONDecoder().decode(Description.self, from: Data(command._dumpHelp().utf8))
        let arguments = description.command.arguments ?? []
        takesText = arguments.contains { $0.kind == .positional }
        options = arguments.compactMap { argument in
            let long = argument.names?.first { $0.kind == "long" }
            guard let name = long?.name, name != "help", name != "version" else { return nil }
            return CommandOption(
                name: name,
                kind: argument.kind,
                isRepeating: argument.isRepeating,
                help: argument.abstract,
                valueName: argument.valueName
            )
        }
    }

    private struct Description: Decodable {
        var command: Command

        struct Command: Decodable { var arguments: [Argument]? }

        struct Argument: Decodable {
            var kind: CommandOption.Kind
            var isRepeating: Bool
            var names: [Name]?
            var abstract: String?
            var valueName: String?
        }

        struct Name: Decodable {
            var kind: String
            var name: String
        }
    }
}
