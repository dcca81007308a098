import Foundation

/// A line of a `console` block that begins with `$ `, with the lines that continue it after a backslash, and its
/// documented output.
package struct DocumentedCommand: Sendable {
    package let line: String
    package let output: String

    /// The commands of each `console` block of a page.
    package static func blocks(in markdown: String) -> [[DocumentedCommand]] {
        markdown.matches(of: /(?ms)^```console\n(.*?)^```/).map { block in
            "\n\(block.1)".components(separatedBy: "\n$ ").dropFirst().map { command in
                let joined = command.replacing("\\\n", with: "")
                let lines = joined.split(separator: "\n", maxSplits: 1, omittingEmptySubsequences: false)
                return DocumentedCommand(line: String(lines[0]), output: lines.count > 1 ? String(lines[1]) : "")
            }
        }
    }
}
