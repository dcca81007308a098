import Foundation
import TandemTesting

/// The interface of the `tandem` command according to its argument parser, with one line per item.
struct CommandInterface {
    /// The available subcommands, options and arguments.
    private(set) var offers: Set<String> = []
    /// The required options and arguments.
    private(set) var demands: Set<Demand> = []

    private struct Description: Decodable {
        var command: Command
    }

    private struct Command: Decodable {
        var commandName: String
        var aliases: [String]?
        var arguments: [Argument]?
        var subcommands: [Command]?
    }

    private struct Argument: Decodable {
        var kind: String
        var names: [Name]?
        var isOptional: Bool
        var isRepeating: Bool
    }

    private struct Name: Decodable {
        var kind: String
        var name: String
    }

    init() throws {
        let result = try TandemCommand.run(["--experimental-dump-help"])
        try add(JSONDecoder().decode(Description.self, from: Data(result.output.utf8)).command, after: "")
    }

    private mutating func add(_ command: Command, after words: String) {
        for name in [command.commandName] + (command.aliases ?? []) { add(command, calledAs: words + name) }
    }

    private mutating func add(_ command: Command, calledAs words: String) {
        offers.insert(words)
        var positionals = 0
        for argument in command.arguments ?? [] {
            if argument.kind == "positional" { positionals += 1 }
            let names =
                argument.names?.map { ($0.kind == "long" ? "--" : "-") + $0.name } ?? ["ARGUMENT-\(positionals)"]
            for name in names {
                let word = "\(words) \(name)" + (argument.kind == "option" ? " VALUE" : "")
                offers.insert(word)
                if argument.isRepeating { offers.insert("\(word) ...") }
                if !argument.isOptional { demands.insert(Demand(call: words, what: name)) }
            }
        }
        for subcommand in command.subcommands ?? [] { add(subcommand, after: words + " ") }
    }
}

/// Runs the `tandem` command.
enum TandemCommand {
    static func run(_ arguments: [String]) throws -> (status: Int32, output: String) {
        let process = Process()
        process.executableURL = URL(fileURLWithPath: try TandemBinary.locate())
        process.arguments = arguments
        // Exclude the developer's own settings.
        process.environment = ProcessInfo.processInfo.environment.filter { !$0.key.hasPrefix("TANDEM_") }
        let output = Pipe()
        (process.standardInput, process.standardOutput) = (FileHandle.nullDevice, output)
        process.standardError = FileHandle.nullDevice
        try process.run()
        let text = String(decoding: output.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self)
        process.waitUntilExit()
        return (process.terminationStatus, text)
    }
}
