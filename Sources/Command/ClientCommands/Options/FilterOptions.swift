import ArgumentParser
import TandemClient
import TandemCommandSupport

/// The options that select messages, for `tandem receive` and for consumers.
struct FilterOptions: ParsableArguments {
    @Option("Only messages for this recipient; repeatable.", valueName: "name")
    var to: [String] = []

    @Option("Only messages for recipients that start with this text.", valueName: "text")
    var toPrefix: String?

    @Option("Only messages with this attribute; repeatable.", valueName: "name=value")
    var match: [String] = []

    @Option("Only messages from this sender.", valueName: "name")
    var from: String?

    func validate() throws {
        if !to.isEmpty, toPrefix != nil { throw ValidationError("--to can't be combined with --to-prefix.") }
        if let pair = match.first(where: { !$0.contains("=") }) {
            throw ValidationError("--match must have the form name=value, not '\(pair)'.")
        }
    }

    var isEmpty: Bool { filter == ReadFilter() }

    var filter: ReadFilter {
        let pairs: [[Substring]] = match.map {
            $0.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
        }
        return ReadFilter(
            recipients: to.isEmpty ? nil : to,
            recipientPrefix: toPrefix,
            sender: from,
            match: Dictionary(pairs.map { (String($0[0]), [String($0[1])]) }, uniquingKeysWith: +)
        )
    }

    func warnAboutPatterns() {
        for warning in warnings { StandardError.write("Warning: \(warning)") }
    }

    /// Filters are literal, so a pattern, a list or an operator would silently match nothing.
    var warnings: [String] {
        var found: [(text: String, advice: String)] = []
        for name in to where Self.isPattern(name) {
            found.append((name, "To match the start of names, use --to-prefix."))
        }
        for name in to where Self.isList(name) { found.append((name, "For several recipients, repeat --to.")) }
        if let toPrefix, Self.isPattern(toPrefix) { found.append((toPrefix, "--to-prefix needs no wildcard.")) }
        if let toPrefix, Self.isList(toPrefix) { found.append((toPrefix, "--to-prefix takes one prefix.")) }
        if let from, Self.isPattern(from) || Self.isList(from) { found.append((from, "--from takes one exact name.")) }
        for (name, values) in filter.match.sorted(by: { $0.key < $1.key }) {
            for value in values { found += Self.advice(name: name, value: value).map { ("\(name)=\(value)", $0) } }
        }
        return found.map { Self.warning(about: $0.text, advice: $0.advice) }
    }

    static func warning(about text: String, advice: String) -> String {
        "'\(PlainText.line(text))' is matched literally. \(advice)"
    }

    private static func advice(name: String, value: String) -> [String] {
        var advice: [String] = []
        if name.contains("-"), name != name.lowercased() {
            advice.append("Headers are stored in lower case, as in \(PlainText.line(name.lowercased())).")
        }
        let hasOperator =
            name.last.map { "!<>~^".contains($0) } == true || value.first.map { "=!~".contains($0) } == true
        if hasOperator { advice.append("--match has no operators. Repeat it for each value that you want.") }
        if isList(value) { advice.append("For several values, repeat --match.") }
        if isPattern(name) || isPattern(value) { advice.append("--match has no wildcards.") }
        if name.hasSuffix(" ") || value.hasPrefix(" ") { advice.append("Remove the spaces around the equals sign.") }
        return advice
    }

    static func isPattern(_ text: String) -> Bool {
        text.contains("*") || text.hasSuffix(".>") || text.hasSuffix("#")
    }

    static func isList(_ text: String) -> Bool { text.contains(",") || text.contains("|") }
}
