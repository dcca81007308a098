import Foundation
import ProcessTestSupport
import TandemClient
import TandemTesting
import XCTest

/// The servers that the examples connect to.
private protocol Servers {
    var directory: URL { get }
    var urls: [String] { get }
    var authoritiesFile: String? { get }
    func killFirst() async throws
}

extension ThrowawayCluster: Servers {
    fileprivate func killFirst() async throws { try await kill(nodes[0]) }
}

extension GatewayCluster: Servers {
    fileprivate var authoritiesFile: String? { nil }
    fileprivate func killFirst() { killFirstGateway() }
}

/// Runs the programs in deploy/examples while the node that they use is killed.
final class ExampleTests: ChaosTestCase {
    private static let folder = URL(fileURLWithPath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
        .deletingLastPathComponent()
        .appendingPathComponent("../../deploy/examples").standardizedFileURL.path

    private var token: String?

    private static let shell = ["bash", "\(folder)/messages.sh"]
    private static let python = ["python3", "\(folder)/messages.py"]

    private static func swift() throws -> [String] {
        let folder = URL(fileURLWithPath: try TandemBinary.locate()).deletingLastPathComponent()
        return [folder.appendingPathComponent("messages-example").path]
    }

    func testShellExampleSurvivesAFailover() async throws { try await check(Self.shell) }

    func testPythonExampleSurvivesAFailover() async throws { try await check(Self.python) }

    func testSwiftExampleSurvivesAFailover() async throws { try await check(Self.swift()) }

    func testAllExamplesWorkWithGateways() async throws {
        try XCTSkipUnless(GatewayCluster.isBuilt, GatewayCluster.skipReason)
        let cluster = try await GatewayCluster(flags: [])
        defer { cluster.stop(printingLogs: testRun?.totalFailureCount != 0) }
        let examples = [Self.shell, Self.python, try Self.swift()]
        let followers = try examples.enumerated().map { number, program in
            try start(program + ["follow", "bob", "\(cluster.directory.path)/place-\(number)"], cluster)
        }
        defer { followers.forEach { $0.end() } }
        try await sendThroughALoss(examples, cluster)
        for follower in followers { try await assertPrints(follower) }
    }

    /// A witness has no messages, so it relays the stream of the current primary.
    func testSubscriptionThroughAWitnessSurvivesAFailover() async throws {
        let cluster = try await startCluster(nodes: 2, witness: true)
        let witness = try XCTUnwrap(cluster.nodes.last)
        let place = cluster.directory.appendingPathComponent("place").path
        let program = Self.shell
        let url = "TANDEM_URL=\(cluster.url(of: witness))"
        let follower = try start(["env", url] + program + ["follow", "bob", place], cluster)
        defer { follower.end() }
        try await sendThroughALoss([program], cluster)
        try await assertPrints(follower)
    }

    func testExamplesResumeAfterMessagesWereRemoved() async throws {
        let cluster = try await startCluster(nodes: 1)
        let client = cluster.client()
        for number in 1...20 { _ = try await client.send(from: "a", to: "b", content: "old \(number)") }
        _ = try await client.setRetention(MessageRetention(maxMessages: 5))
        try await cluster.waitUntil("a") { $0.messages == 5 }
        let programs = [Self.shell, Self.python]
        // A full disk or a kill can leave an empty file.
        for (program, kept) in programs.flatMap({ program in ["4", ""].map { (program, $0) } }) {
            let place = cluster.directory.appendingPathComponent("place-\(program[0])\(kept)")
            try Data(kept.utf8).write(to: place)
            let follower = try start(program + ["follow", "bob", place.path], cluster)
            defer { follower.end() }
            _ = try await client.send(from: "a", to: "bob", content: "message 1")
            for _ in 1...400 where try follower.contents().isEmpty { try await Task.sleep(for: .milliseconds(50)) }
            XCTAssertEqual(try follower.contents().first, "message 1")
        }
    }

    func testTheShellExampleRereadsATruncatedMessage() async throws {
        let cluster = try await startCluster(nodes: 1)
        _ = try await cluster.client().send(from: "alice", to: "bob", content: "message 1")
        // Truncates curl's first response after the id, as a crashing node does, but at a fixed offset.
        let script = """
            marker=$3.truncated
            curl() {
                if [[ -e $marker ]]; then exec curl "$@"; fi
                touch "$marker"
                head -c 30 < <(exec curl "$@")
            }
            source "$0" "$@"
            """
        let lastID = cluster.directory.appendingPathComponent("last-id").path
        let follower = try start(
            ["bash", "-c", script, "\(Self.folder)/messages.sh", "follow", "bob", lastID],
            cluster
        )
        defer { follower.end() }
        for _ in 1...400 where try follower.contents().isEmpty { try await Task.sleep(for: .milliseconds(50)) }
        XCTAssertTrue(FileManager.default.fileExists(atPath: "\(lastID).truncated"))
        XCTAssertEqual(try follower.contents(), ["message 1"])
        let output = try String(contentsOf: follower.output, encoding: .utf8)
        XCTAssertEqual(output.components(separatedBy: "{\"id\":").count, 2, output)
    }

    // MARK: -

    private struct Running {
        var process: Process
        var output: URL

        /// Uses SIGKILL, because child processes inherit a blocked SIGTERM from the test's thread.
        func end() { if process.isRunning { kill(process.processIdentifier, SIGKILL) } }

        /// The contents of the messages that it printed, in order.
        func contents() throws -> [String] {
            try String(contentsOf: output, encoding: .utf8)
                .matches(of: /\\?"content\\?":\s?\\?"(message \d+)\\?"/).map { String($0.output.1) }
        }
    }

    private static let wanted = (1...20).map { "message \($0)" }

    private func startSecuredCluster() async throws -> ThrowawayCluster {
        let cluster = try await startCluster(nodes: 3, secured: true)
        token = try await cluster.token(for: "example", scopes: ["send:alice", "receive:bob"])
        return cluster
    }

    private func check(_ program: [String]) async throws {
        let cluster = try await startSecuredCluster()
        let place = cluster.directory.appendingPathComponent("place").path
        let first = try start(program + ["follow", "bob", place], cluster)
        defer { first.end() }
        try await sendThroughALoss([program], cluster)
        try await assertPrints(first)
        // After a restart, it resumes from its saved position.
        first.end()
        let second = try start(program + ["follow", "bob", place], cluster)
        defer { second.end() }
        try Shell.run(environment(cluster) + program + ["send", "alice", "bob", "message 21"])
        for _ in 1...200 where try second.contents().isEmpty { try await Task.sleep(for: .milliseconds(50)) }
        XCTAssertEqual(try second.contents(), ["message 21"])
        try await cluster.client().revoke(subject: "example", issuer: "tandem")
        try await assertFails(second, saying: "has been revoked")
        for arguments in [["follow", "bob", place], ["send", "alice", "bob", "untrusted"]] {
            let untrusting = try start(["env", "-u", "TANDEM_CA"] + program + arguments, cluster)
            defer { untrusting.end() }
            try await assertFails(untrusting, saying: "CA file")
        }
    }

    private func assertFails(_ running: Running, saying text: String, line: UInt = #line) async throws {
        for _ in 1...400 where running.process.isRunning { try await Task.sleep(for: .milliseconds(50)) }
        let output = try String(contentsOf: running.output, encoding: .utf8)
        XCTAssertEqual(running.process.isRunning ? nil : running.process.terminationStatus, 1, output, line: line)
        XCTAssertTrue(output.contains(text), output, line: line)
    }

    /// Kills the first node halfway through, because clients try that one first.
    private func sendThroughALoss(_ programs: [[String]], _ cluster: some Servers) async throws {
        for (number, content) in Self.wanted.enumerated() {
            if number == Self.wanted.count / 2 { try await cluster.killFirst() }
            try Shell.run(environment(cluster) + programs[number % programs.count] + ["send", "alice", "bob", content])
        }
    }

    /// Asserts that every message was printed exactly once.
    private func assertPrints(_ running: Running, file: StaticString = #filePath, line: UInt = #line) async throws {
        for _ in 1...400 where try running.contents().count < Self.wanted.count {
            try await Task.sleep(for: .milliseconds(50))
        }
        XCTAssertEqual(try running.contents(), Self.wanted, file: file, line: line)
    }

    private func environment(_ cluster: some Servers) -> [String] {
        let variables: [String: String?] = [
            "URL": cluster.urls.joined(separator: ","), "TOKEN": token, "CA": cluster.authoritiesFile,
        ]
        return ["env"] + variables.compactMap { name, value in value.map { "TANDEM_\(name)=\($0)" } }
    }

    private func start(_ arguments: [String], _ cluster: some Servers) throws -> Running {
        let output = cluster.directory.appendingPathComponent("output-\(UUID().uuidString)")
        try Data().write(to: output)
        let process = Process()
        process.executableURL = URL(fileURLWithPath: "/usr/bin/env")
        process.arguments = Array(environment(cluster).dropFirst()) + arguments
        let file = try FileHandle(forWritingTo: output)
        (process.standardOutput, process.standardError) = (file, file)
        try process.run()
        return Running(process: process, output: output)
    }
}
