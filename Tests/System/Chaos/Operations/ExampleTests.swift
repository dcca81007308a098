import Foundation
import TandemClient
import TandemTesting
import XCTest

/// The programs in deploy/examples, through the loss of the node that they talk to.
final class ExampleTests: ChaosTestCase {
    private static let folder = URL(fileURLWithPath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
        .deletingLastPathComponent()
        .appendingPathComponent("../../deploy/examples").standardizedFileURL.path

    private var token: String?

    func testTheShellExample() async throws { try await check(["bash", "\(Self.folder)/messages.sh"]) }

    func testThePythonExample() async throws { try await check(["python3", "\(Self.folder)/messages.py"]) }

    func testTheSwiftExample() async throws {
        let folder = URL(fileURLWithPath: try TandemBinary.locate()).deletingLastPathComponent()
        try await check([folder.appendingPathComponent("messages-example").path])
    }

    /// The page, in a real browser: the messages come to its console.
    func testTheWebPage() async throws {
        let browser = "/usr/bin/chromium"
        guard FileManager.default.isExecutableFile(atPath: browser) else { throw XCTSkip("there is no \(browser)") }
        let port = 18_000 + Int(getpid()) % 1000
        let page = "http://127.0.0.1:\(port)"
        // The browser does not trust the cluster's CA, so it connects as a proxy would.
        let cluster = try await startSecuredCluster(flags: ["--cors-origin", page, "--proxy", "127.0.0.1"])
        let serve = ["python3", "-m", "http.server", "-b", "127.0.0.1", "-d", Self.folder, "\(port)"]
        let server = try start(serve, cluster)
        defer { server.end() }
        let urls = cluster.urls.joined(separator: ",").replacing("https:", with: "http:")
        let wish = "name=bob&nodes=\(urls)#token=\(try XCTUnwrap(token))"
        let profile = cluster.directory.appendingPathComponent("browser").path
        let tab = try start(
            [
                browser, "--headless=new", "--no-sandbox", "--disable-gpu", "--enable-logging=stderr",
                "--user-data-dir=\(profile)", "\(page)/messages.html?\(wish)",
            ],
            cluster
        )
        defer { tab.end() }
        try await sendThroughALoss(["bash", "\(Self.folder)/messages.sh"], cluster)
        try await assertPrints(tab)
    }

    /// A witness has no messages: it passes on what the primary has, whoever that is.
    func testAWitnessIsFollowedLikeAnyOther() async throws {
        let cluster = try await startCluster(nodes: 2, witness: true)
        let witness = try XCTUnwrap(cluster.nodes.last)
        let place = cluster.directory.appendingPathComponent("place").path
        let program = ["bash", "\(Self.folder)/messages.sh"]
        let url = "TANDEM_URL=\(cluster.url(of: witness))"
        let follower = try start(["env", url] + program + ["follow", "bob", place], cluster)
        defer { follower.end() }
        try await sendThroughALoss(program, cluster)
        try await assertPrints(follower)
    }

    func testTheExamplesGoOnWhereMessagesWereRemoved() async throws {
        let cluster = try await startCluster(nodes: 1)
        let client = cluster.client()
        for number in 1...20 { _ = try await client.send(from: "a", to: "b", content: "old \(number)") }
        _ = try await client.setRetention(MessageRetention(maxMessages: 5))
        try await cluster.waitUntil("a") { $0.messages == 5 }
        let programs = [["bash", "\(Self.folder)/messages.sh"], ["python3", "\(Self.folder)/messages.py"]]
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

        /// Not by SIGTERM: what is started by a test inherits that its thread blocks it.
        func end() { if process.isRunning { kill(process.processIdentifier, SIGKILL) } }

        /// The contents of the messages it printed, in their order.
        func contents() throws -> [String] {
            try String(contentsOf: output, encoding: .utf8)
                .matches(of: /\\?"content\\?":\s?\\?"(message \d+)\\?"/).map { String($0.output.1) }
        }
    }

    private static let wanted = (1...20).map { "message \($0)" }

    private func startSecuredCluster(flags: [String] = []) async throws -> ThrowawayCluster {
        let cluster = try await startCluster(nodes: 3, secured: true, flags: flags)
        token = try await cluster.token(for: "example", scopes: ["send:alice", "receive:bob"])
        return cluster
    }

    private func check(_ program: [String]) async throws {
        let cluster = try await startSecuredCluster()
        let place = cluster.directory.appendingPathComponent("place").path
        let first = try start(program + ["follow", "bob", place], cluster)
        defer { first.end() }
        try await sendThroughALoss(program, cluster)
        try await assertPrints(first)
        // Started again, it goes on where it was.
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

    /// The first node is the one that is asked first.
    private func sendThroughALoss(_ program: [String], _ cluster: ThrowawayCluster) async throws {
        for (number, content) in Self.wanted.enumerated() {
            if number == Self.wanted.count / 2 { try await cluster.kill(cluster.nodes[0]) }
            try Shell.run(environment(cluster) + program + ["send", "alice", "bob", content])
        }
    }

    /// Nothing is missing, and nothing is there twice.
    private func assertPrints(_ running: Running, file: StaticString = #filePath, line: UInt = #line) async throws {
        for _ in 1...400 where try running.contents().count < Self.wanted.count {
            try await Task.sleep(for: .milliseconds(50))
        }
        XCTAssertEqual(try running.contents(), Self.wanted, file: file, line: line)
    }

    private func environment(_ cluster: ThrowawayCluster) -> [String] {
        let variables: [String: String?] = [
            "URL": cluster.urls.joined(separator: ","), "TOKEN": token, "CA": cluster.authoritiesFile,
        ]
        return ["env"] + variables.compactMap { name, value in value.map { "TANDEM_\(name)=\($0)" } }
    }

    private func start(_ arguments: [String], _ cluster: ThrowawayCluster) throws -> Running {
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
