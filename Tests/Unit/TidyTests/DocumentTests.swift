import Foundation
import XCTest

/// Checks that the documentation matches the code.
final class DocumentTests: XCTestCase {
    private func documents() throws -> [SourceTree.File] {
        try [SourceTree.file("README.md")] + SourceTree.files(in: "docs", "md") + SourceTree.files(in: "Sources", "md")
            + SourceTree.files(in: "deploy", "md")
    }

    func testLinkTargetsExist() throws {
        for document in try documents() {
            let folder = document.path.split(separator: "/").dropLast().joined(separator: "/")
            for match in document.text.matches(of: /\]\(([^)\s#]*)(?:#([^)\s]*))?\)/) {
                let (target, heading) = (String(match.1), match.2.map(String.init))
                guard !target.contains("://"), !target.hasPrefix("doc:") else { continue }
                let path = target.isEmpty ? document.path : folder.isEmpty ? target : "\(folder)/\(target)"
                XCTAssertTrue(SourceTree.exists(path), "\(document.path) links to \(target), which is not there")
                guard let heading, SourceTree.exists(path) else { continue }
                XCTAssertTrue(
                    try SourceTree.file(path).anchors.contains(heading),
                    "\(document.path) links to #\(heading), which \(path) does not have"
                )
            }
        }
    }

    func testArchitecturePageLeadsToEachTarget() throws {
        let map = try SourceTree.file("docs/develop/architecture.md").text.split(separator: "\n")
        let files = try SourceTree.files(in: "Sources", "swift", "h")
        let folders = Set(files.map { $0.path.split(separator: "/").dropFirst().prefix(2).joined(separator: "/") })
        for target in folders.sorted().map({ $0.hasPrefix("Console/") ? "Console" : $0 }) {
            // A small target needs no row of its own. A link to it, or to its folder, is enough.
            let places = [target, String(target.prefix { $0 != "/" })]
            let line = try XCTUnwrap(
                places.lazy.compactMap { place in map.first { $0.contains("(../../Sources/\(place))") } }.first,
                "docs/develop/architecture.md does not lead to Sources/\(target)"
            )
            guard line.hasPrefix("|") else { continue }
            XCTAssertTrue(
                line.contains(try Regex("\\(\\.\\./\\.\\./Sources/\(target)/[^)]+\\.(swift|h)\\)")),
                "docs/develop/architecture.md does not say with which file of Sources/\(target) to start"
            )
        }
    }

    func testArchitecturePageListsEachDependency() throws {
        let package = try SourceTree.file("Package.swift").text
        let page = try SourceTree.file("docs/develop/architecture.md").text
        let dependencies = package.matches(of: /url: "https:\/\/github\.com\/[^\/]+\/([^"]+)"/).map { String($0.1) }
        XCTAssertFalse(dependencies.isEmpty)
        for dependency in dependencies {
            XCTAssertTrue(page.contains(dependency), "docs/develop/architecture.md does not list \(dependency)")
        }
    }

    func testCommandPageListsEachExitStatus() throws {
        let source = try SourceTree.file("Sources/Command/CommandSupport/ExitStatus.swift").text
        let statuses = source.matches(of: /case \w+ = (\d+)/).map { String($0.1) }
        let page = try SourceTree.file("docs/reference/command.md").text
        let listed = page.matches(of: /(?m)^\| (\d+) \|/).map { String($0.1) }
        XCTAssertFalse(statuses.isEmpty)
        XCTAssertEqual(listed, statuses, "docs/reference/command.md and ExitStatus.swift")
    }

    func testScriptsStopAtTheFirstError() throws {
        for script in try SourceTree.scripts() where !script.path.hasSuffix(".sh") {
            XCTAssertTrue(script.text.hasPrefix("#!/usr/bin/env bash\n"), script.path)
            XCTAssertTrue(script.text.contains("\nset -euo pipefail\n"), script.path)
            let attributes = try FileManager.default.attributesOfItem(
                atPath: SourceTree.root.appendingPathComponent(script.path).path
            )
            let permissions = try XCTUnwrap(attributes[.posixPermissions] as? NSNumber).intValue
            XCTAssertEqual(permissions & 0o111, 0o111, "\(script.path) can't be run")
        }
    }
}
