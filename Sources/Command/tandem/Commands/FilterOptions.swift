import ArgumentParser
import CommandSupport
import TandemClient

/// The options that select messages, for `tandem receive` and `tandem consumer set`.
struct FilterOptions: ParsableArguments {
    @Option(help: ArgumentHelp("Only messages for this recipient; repeatable.", valueName: "name"))
    var to: [String] = []

    @Option("Only messages for recipients that start with this text.", valueName: "text")
    var toPrefix: String?

    @Option(help: ArgumentHelp("Only messages with this attribute; repeatable.", valueName: "name=value"))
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

    /// Names are literal, so a pattern or a list would silently match nothing.
    func warnAboutPatterns() {
        func warn(_ text: String, _ advice: String) {
            StandardError.write("Warning: '\(PlainText.line(text))' is matched literally. \(advice)")
        }
        func isPattern(_ name: String) -> Bool { name.contains("*") || name.hasSuffix(".>") || name.hasSuffix("#") }
        for name in to where isPattern(name) { warn(name, "To match the start of names, use --to-prefix.") }
        for name in to where name.contains(",") { warn(name, "For several recipients, repeat --to.") }
        if let toPrefix, isPattern(toPrefix) { warn(toPrefix, "--to-prefix needs no wildcard.") }
    }
}
