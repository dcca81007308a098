/// Reads options from the environment: `--max-message` is also `TANDEM_MAX_MESSAGE`. The command line wins.
///
/// They are added as arguments, so that one parser reads and checks both.
package struct EnvironmentArguments {
    /// The complete command line, without the program's name.
    package private(set) var arguments: [String]
    /// The variables that were used.
    package private(set) var variables: [String] = []

    /// Maps an option to its alternatives. An alternative on the command line overrides the option's variable.
    package static let alternatives = [
        "token": ["token-file", "secret"], "token-file": ["token", "secret"], "ca": ["secret"],
        "to": ["to-prefix"], "to-prefix": ["to"],
    ]

    /// - Parameters:
    ///   - arguments: the command line, without the program's name.
    ///   - words: the number of leading words that name the subcommand.
    ///   - options: the options of that subcommand.
    ///   - unsplit: the repeatable options whose variable holds one value, even if it has commas.
    ///   - environment: returns the value of a variable, if there is one.
    /// - Throws: `EnvironmentError` if a flag's variable is not a Boolean, or if `LeftoverSyntax` refuses a value.
    package init(
        _ arguments: [String],
        words: Int = 1,
        options: [CommandOption],
        unsplit: Set<String> = [],
        environment: (String) throws -> String?
    ) throws {
        self.arguments = arguments
        guard arguments.count >= words else { return }
        let given = arguments.prefix { $0 != "--" }
        var added: [String] = []
        for option in options {
            let variable = Self.variable(for: option.name)
            let flags = ([option.name] + Self.alternatives[option.name, default: []]).map { "--\($0)" }
            guard let value = try environment(variable), !value.isEmpty,
                !given.contains(where: { word in flags.contains { word == $0 || word.hasPrefix($0 + "=") } })
            else { continue }
            try LeftoverSyntax.refuse(in: value, of: variable, for: option)
            // A password may contain a comma. An error can hide it only if it stays in one piece.
            let hasPassword = ["url", "id=url"].contains(option.valueName) && value.contains("@")
            switch option.kind {
            case .flag:
                switch value.lowercased() {
                case "1", "true", "yes": added.append(option.flag)
                case "0", "false", "no": continue
                default:
                    throw EnvironmentError(
                        variable: variable,
                        value: value,
                        rule: "expected 1, true, yes, 0, false or no"
                    )
                }
            case .option where option.isRepeating && !unsplit.contains(option.name) && !hasPassword:
                for part in Self.values(in: value) { added.append("\(option.flag)=\(part)") }
            case .option:
                added.append("\(option.flag)=\(value)")
            case .positional:
                continue
            }
            variables.append(variable)
        }
        self.arguments = arguments.prefix(words) + added + arguments.dropFirst(words)
    }

    /// Leaves the command line unchanged.
    package init(unchanged arguments: [String]) {
        self.arguments = arguments
    }

    /// Splits a list at its commas. Spaces after a comma belong to the separator.
    private static func values(in list: String) -> [Substring] {
        let parts = list.split(separator: ",", omittingEmptySubsequences: false)
        let later: [Substring] = parts.dropFirst().map { $0.drop(while: \.isWhitespace) }
        return (Array(parts.prefix(1)) + later).filter { !$0.isEmpty }
    }

    /// The name of an option's variable: `max-message` becomes `TANDEM_MAX_MESSAGE`.
    package static func variable(for option: String) -> String {
        "TANDEM_" + option.uppercased().replacing("-", with: "_")
    }
}

/// A variable with an invalid value.
package struct EnvironmentError: Error, CustomStringConvertible {
    package var variable: String
    package var value: String
    package var rule: String

    package var description: String {
        "\(variable) is \"\(PlainText.line(value.replacing("\"", with: "\\\"")))\"; \(rule)"
    }
}
