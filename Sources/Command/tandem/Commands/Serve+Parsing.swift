import ArgumentParser
import TandemCommandSupport

// In a debug build, which applications' tests run, the argument parser validates a command each time that it lists its
// options, and the cost multiplies with each level of option groups. A node's start must list them as rarely as it can.
extension Serve {
    static let optionsDescription = Result { try CommandDescription(of: Serve.self) }

    /// Parses `serve …` without the root command, which would list the options twice more. Returns nil for other
    /// commands, and for errors and help, whose texts need the root.
    static func parseDirectly(_ arguments: [String]) -> (any ParsableCommand)? {
        guard arguments.first == _commandName else { return nil }
        return (try? parseAsRoot(Array(arguments.dropFirst()))) as? Serve
    }
}
