import TandemCommandSupport

/// Allows text arguments that begin with a dash, such as `-5 degrees`, which the parser would mistake for options.
///
/// A word that can't be an option is moved after `--`. An option's value is joined to it, as in `--from=-x`.
struct TextArguments {
    /// The command line for the parser, without the program's name.
    private(set) var arguments: [String]
    private let command: CommandDescription

    /// - Parameters:
    ///   - arguments: the command line, without the program's name.
    ///   - words: the number of leading words that name the command.
    ///   - selectors: further options that can't be repeated.
    ///   - inputPosition: the number of arguments before the text, if the command reads standard input when that is
    ///     omitted. A lone `-` then says the same.
    init(
        _ arguments: [String],
        words: Int,
        command: CommandDescription,
        selectors: Set<String> = [],
        inputPosition: Int? = nil
    ) throws(OptionError) {
        self.command = command
        self.arguments = []
        var texts: [String]?
        var freeWords: [String] = []
        var given: Set<String> = []
        var rest = arguments.dropFirst(words)
        while let word = rest.popFirst() {
            if word == "--" {
                texts = (texts ?? []) + rest
                break
            } else if isFree(word), command.takesText || !word.hasPrefix("-") {
                freeWords.append(word)
                if word.hasPrefix("-") { texts = (texts ?? []) + [word] } else { self.arguments.append(word) }
            } else if let option = option(in: word) {
                if !option.isRepeating, given.contains(option.name) {
                    if selectors.contains(option.name) { throw .repeatedSelector(option.flag) }
                    if Self.addressing.contains(option.name) { throw .repeated(option.flag) }
                }
                given.insert(option.name)
                if option.kind == .option, !word.contains("="), let value = rest.first, value != "--", isFree(value) {
                    self.arguments += value.hasPrefix("-") ? ["\(word)=\(value)"] : [word, value]
                    rest.removeFirst()
                } else {
                    self.arguments.append(word)
                }
            } else if Self.common.contains(word) || word.hasPrefix("--generate-completion-script") {
                self.arguments.append(word)
            } else {
                let suggestion = suggestion(for: Self.name(in: word))
                let name = String(word.prefix { $0 != "=" })
                throw .unknown(name, suggestion: suggestion, mayBeText: command.takesText)
            }
        }
        if freeWords.count - 1 == inputPosition, freeWords.last == "-", texts == ["-"] { texts = nil }
        self.arguments = arguments.prefix(words) + self.arguments + (texts.map { ["--"] + $0 } ?? [])
    }

    /// Whether a word can't be an option. Options are written `--name`, but `-name` counts as a mistyped option if the
    /// command has one with that name.
    private func isFree(_ word: String) -> Bool {
        guard word.hasPrefix("-"), word != "-" else { return true }
        let name = Self.name(in: word)
        let isKnown = command.options.contains { $0.name == name }
        return !Self.common.contains(word) && !isKnown && !(word.hasPrefix("--") && Self.isName(name))
    }

    private func option(in word: String) -> CommandOption? {
        word.hasPrefix("--") ? command.options.first { $0.name == Self.name(in: word) } : nil
    }

    private func suggestion(for name: String) -> String? {
        Suggestion.name(for: name, among: command.options.map(\.name)).map { "--\($0)" }
    }

    /// The name in `--max-message=1MiB` is `max-message`.
    private static func name(in word: String) -> String { String(word.drop { $0 == "-" }.prefix { $0 != "=" }) }

    private static func isName(_ name: String) -> Bool {
        name.wholeMatch(of: /[A-Za-z][A-Za-z0-9-]*/) != nil
    }

    /// Options that select a target. Repeating one is an error, because the parser would silently use the last value.
    /// Others, such as `--timeout`, may be repeated because scripts rely on that.
    private static let addressing: Set<String> = ["consumer", "from", "issuer", "to", "url"]

    /// The options that every command has.
    private static let common: Set<String> = [
        "-h", "-help", "--help", "--help-hidden", "--version", "--experimental-dump-help",
    ]
}

/// An invalid use of a command-line option.
enum OptionError: Error, CustomStringConvertible {
    /// A word looks like an option, but the command has no such option.
    case unknown(String, suggestion: String?, mayBeText: Bool)
    /// An option that takes one value was given twice.
    case repeated(String)
    /// Two participants mean a conversation elsewhere, so a run for each would delete far more than was meant.
    case repeatedSelector(String)

    var description: String {
        switch self {
        case .unknown(let word, let suggestion, let mayBeText):
            "Unknown option '\(word)'." + (suggestion.map { " Did you mean '\($0)'?" } ?? "")
                + (mayBeText ? " To pass it as text, put it last, after --." : "")
        case .repeated(let flag): "'\(flag)' can be specified only once. Run the command once for each value."
        case .repeatedSelector(let flag):
            "'\(flag)' can be specified only once. The command acts on everything that this one value selects."
        }
    }
}
