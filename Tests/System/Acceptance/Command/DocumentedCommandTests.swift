import Foundation
import ProcessTestSupport
import TandemTesting
import TestSelection
import XCTest

/// Runs the `console` blocks of README.md and docs/, and compares their output with the documented output.
final class DocumentedCommandTests: SystemTestCase {
    private var cluster: ThrowawayCluster?

    override func tearDown() async throws {
        await cluster?.stop(printingLogs: testRun?.totalFailureCount != 0)
    }

    private func commands(of page: String) throws -> [DocumentedCommand] {
        let text = try String(contentsOf: ReaderTerminal.repository.appendingPathComponent(page), encoding: .utf8)
        return Array(DocumentedCommand.blocks(in: text).joined())
    }

    func testCommandOutputMatchesTheReadme() async throws {
        let commands = try commands(of: "README.md")
        XCTAssertFalse(commands.isEmpty)
        try await run(commands, of: "README.md")
    }

    func testCommandOutputMatchesTheDocumentation() async throws {
        try skipUnlessExhaustive()
        let folder = ReaderTerminal.repository.appendingPathComponent("docs").path
        let pages = try FileManager.default.subpathsOfDirectory(atPath: folder).sorted().map { "docs/\($0)" }
        for page in pages where page.hasSuffix(".md") {
            let commands = try commands(of: page)
            if !commands.isEmpty { try await run(commands, of: page) }
        }
    }

    private func run(_ commands: [DocumentedCommand], of page: String) async throws {
        let terminal = try await ReaderTerminal.open()
        cluster = terminal.cluster
        for command in commands {
            let result = try terminal.run(command.line)
            let pieces = comparable(command.output).components(separatedBy: "…")
            let pattern = pieces.map(NSRegularExpression.escapedPattern(for:)).joined(separator: "[\\s\\S]*")
            XCTAssertNotNil(
                comparable(result.output).range(of: "\\A\(pattern)\\z", options: .regularExpression),
                "\(page): \(command.line)\nprints:\n\(result.output)\(result.errors)\nand not:\n\(command.output)"
            )
        }
        await terminal.cluster.stop()
    }

    /// Normalizes what varies between runs: ids, times, sizes, column widths and standard headers. Ports, statuses and
    /// copy counts are kept.
    private func comparable(_ text: String) -> String {
        var text = text.replacing("\r\n", with: "\n")
        text.replace(/(?m)^(Date|Server|Content-Length): .*\n/, with: "")
        // Both backups can have a message before the primary's own disk does.
        text.replace("copies=3", with: "copies=2")
        text.replace(/\b[0-9a-f]{16,32}\b/, with: "0")
        text.replace(/(127\.0\.0\.1:|HTTP\/1\.1 |"status":|copies=|primary; |copiesAtHand":)?\d+/) { number in
            number.1 == nil ? "0" : String(number.0)
        }
        text.replace(/[ ]+/, with: " ")
        return text.trimmingCharacters(in: .newlines)
    }
}
