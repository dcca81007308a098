import Foundation
import ProcessTestSupport
import TandemTesting
import XCTest

/// Holds the promise of docs/reference/compatibility.md: the `console` blocks of the last release's README and manual
/// end with the same exit statuses and HTTP statuses on this program as on that release.
final class ManualUpgradeTests: UpgradeTestCase {
    private static let exceptionsFile: String = "Tests/Released/ChangedExamples.txt"

    func testTheManualOfTheLastReleaseStillWorks() async throws {
        let commit = try XCTUnwrap(try lines(of: "Tests/Released/releases.txt").last?.split(separator: " ").first)
        let current = try TandemBinary.locate()
        var exceptions = try exceptions()
        var httpStatuses: Set<String> = []
        let pages = try git("grep", "--files-with-matches", "^```console$", "\(commit)", "--", "README.md", "docs")
        for page in pages.split(separator: "\n") {
            let blocks = DocumentedCommand.blocks(in: try git("show", "\(page)"))
            let before = try await results(of: blocks, with: released)
            let after = try await results(of: blocks, with: current)
            httpStatuses.formUnion(before.joined().flatMap(\.httpStatuses))
            for (block, (old, new)) in zip(blocks, zip(before, after)) where statuses(of: old) != statuses(of: new) {
                let name = "\(page.dropFirst(commit.count + 1)): \(block[0].line)"
                guard exceptions.remove(name) == nil else { continue }
                XCTFail(
                    "\(name)\nThis block had \(statuses(of: old)), and now has \(statuses(of: new)). If an upgrade "
                        + "step explains that, add it to \(Self.exceptionsFile).\n"
                        + new.map { $0.output + $0.errors }.joined()
                )
            }
        }
        XCTAssertTrue(httpStatuses.isSuperset(of: ["200", "201"]), "curl reported only \(httpStatuses)")
        XCTAssertEqual(exceptions, [], "These blocks work as before. Remove them from \(Self.exceptionsFile).")
    }

    /// The blocks of one page share a cluster, because later ones continue the earlier ones.
    private func results(of blocks: [[DocumentedCommand]], with program: String) async throws
        -> [[ReaderTerminal.Result]]
    {
        let former = try TandemBinary.locate()
        setenv("TANDEM_BINARY", program, 1)
        defer { setenv("TANDEM_BINARY", former, 1) }
        let terminal = try await ReaderTerminal.open()
        let results = Result { try blocks.map { block in try block.map { try terminal.run($0.line) } } }
        await terminal.cluster.stop()
        return try results.get()
    }

    private func statuses(of block: [ReaderTerminal.Result]) -> [String] {
        block.flatMap { result in result.httpStatuses.map { "HTTP \($0)" } + ["exit \(result.exitStatus)"] }
    }

    /// The blocks that may fail. Each must be followed by a quotation from the changelog's upgrade steps.
    private func exceptions() throws -> Set<String> {
        let changelog = try text(of: "docs/CHANGELOG.md").replacing(/\s+/, with: " ")
        let steps = changelog.firstMatch(of: /### Upgrade steps (.*?)(?: ##|$)/)?.1 ?? ""
        var blocks: Set<String> = []
        var lines = try lines(of: Self.exceptionsFile)[...]
        while let block = lines.popFirst() {
            let step = lines.popFirst()?.trimmingCharacters(in: .whitespaces) ?? ""
            XCTAssertTrue(!step.isEmpty && steps.contains(step), "\(block): the changelog has no step '\(step)'")
            blocks.insert(block)
        }
        return blocks
    }

    private func lines(of file: String) throws -> [String] {
        try text(of: file).split(separator: "\n").filter { !$0.hasPrefix("#") }.map(String.init)
    }

    private func text(of file: String) throws -> String {
        try String(contentsOf: ReaderTerminal.repository.appendingPathComponent(file), encoding: .utf8)
    }

    private func git(_ arguments: String...) throws -> String {
        let (process, output) = (Process(), Pipe())
        process.executableURL = URL(fileURLWithPath: "/usr/bin/env")
        process.arguments = ["git", "-C", ReaderTerminal.repository.path] + arguments
        process.standardOutput = output
        try process.run()
        let text = String(decoding: output.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self)
        process.waitUntilExit()
        XCTAssertEqual(process.terminationStatus, 0, "git \(arguments)")
        return text
    }
}
