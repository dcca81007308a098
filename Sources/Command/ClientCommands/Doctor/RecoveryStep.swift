import TandemCommandSupport
import TandemSharedAPI

/// What an operator should do next, and what that can lose.
struct RecoveryStep: Sendable {
    enum Action: String, Encodable, Sendable {
        case correct, wait, choose, replace, start, restart, connect, free, inspect, promote, salvage, restore
        case nothing = "none"
    }

    /// The acknowledged messages that a step can lose.
    struct Loss: Hashable, Sendable {
        /// Messages with higher ids may be lost. Nil if the end of the log is certain.
        var after: UInt64?
        /// Whether the entries that `tandem salvage` lists are lost too.
        var unreadableEntries = false
    }

    enum Line: Sendable {
        case text(String)
        case command([String])
        /// A command that declares a loss. Only a person may decide to run it, so `--json` omits it.
        case declaration([String])
        /// A command that a script completes with the node's usual options. Pasted as it is, it would start a node on
        /// another directory, so only `--json` has it.
        case template([String])
    }

    var action: Action
    /// The names of the nodes that the step concerns.
    var nodes: [String]
    var mayLose: Loss?
    var lines: [Line]

    var commands: [[String]] {
        lines.compactMap { line in
            switch line {
            case .command(let words), .template(let words): words
            case .text, .declaration: nil
            }
        }
    }

    /// Whether a command needs more than the scope `status`, with which the doctor works.
    var needsAdmin: Bool {
        commands.contains { $0.starts(with: ["tandem", "backup"]) || $0.starts(with: ["tandem", "promote"]) }
    }

    var summary: String {
        let sentences: [String] = lines.compactMap { line in
            guard case .text(let text) = line else { return nil }
            return text.hasSuffix(":") ? String(text.dropLast()) + "." : text
        }
        return sentences.joined(separator: " ")
    }

    var text: String {
        let shown: [String] = lines.compactMap { line in
            switch line {
            case .text(let text): PlainText.line(text)
            case .command(let words), .declaration(let words): "  " + Self.shellLine(words)
            case .template: nil
            }
        }
        return shown.joined(separator: "\n")
    }

    /// A command as an operator types it. The value of `--stopped` always has quotes, which show where it ends.
    static func shellLine(_ words: [String]) -> String {
        let quoted: [String] = zip([""] + words, words).map { previous, word in
            let isOption = word.hasPrefix("--") && word.allSatisfy { $0 == "-" || $0.isLetter }
            if isOption { return word }
            return previous == "--stopped" && word.shellWord == word ? "'\(word)'" : word.shellWord
        }
        return PlainText.line(quoted.joined(separator: " "))
    }
}

extension RecoveryStep: Encodable {
    private enum CodingKeys: CodingKey { case action, nodes, mayLose, commands, summary }

    func encode(to encoder: any Encoder) throws {
        var container = encoder.container(keyedBy: CodingKeys.self)
        try container.encode(action, forKey: .action)
        try container.encode(nodes, forKey: .nodes)
        try container.encode(mayLose, forKey: .mayLose)
        try container.encode(commands, forKey: .commands)
        try container.encode(summary, forKey: .summary)
    }
}

extension RecoveryStep.Loss: Encodable {
    private enum CodingKeys: CodingKey { case after, unreadableEntries }

    /// Encodes nil as null, where the synthesized method would omit the field.
    func encode(to encoder: any Encoder) throws {
        var container = encoder.container(keyedBy: CodingKeys.self)
        try container.encode(after, forKey: .after)
        try container.encode(unreadableEntries, forKey: .unreadableEntries)
    }
}

extension [String] {
    /// The names in a sentence: "a", "a and b", or "a, b and c".
    var inWords: String {
        guard let last, count > 1 else { return joined() }
        return dropLast().joined(separator: ", ") + " and " + last
    }

    /// The names, followed by the form of a verb that suits their number.
    func with(_ singular: String, _ plural: String) -> String { "\(inWords) \(count == 1 ? singular : plural)" }
}
