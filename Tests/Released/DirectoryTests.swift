import Foundation
import ProcessTestSupport
import TandemClient
import TandemTesting
import XCTest

/// The current program opens the data directories that `Directories/make` archived.
final class DirectoryTests: XCTestCase {
    private struct Page: Decodable {
        var messages: [Message]
    }

    /// The member that starts only after the others have raised the format. It is the lagging backup of a pair.
    private static let lateNode = "b"

    private var archive: ReleasedArchive?
    /// One client for each node, which uses only that node.
    private var clients: [TandemClient] = []

    override func setUp() async throws {
        try XCTSkipUnless(TestEnvironment.current.runsSystemTests, TestEnvironment.skipReason)
    }

    override func tearDown() async throws {
        for client in clients { client.close() }
        try await archive?.remove(printingLogs: testRun?.totalFailureCount != 0)
    }

    func testCurrentVersionOpensTheDirectoryOfAStoppedNode() async throws {
        try await assertOpens("one-e8919c0")
    }

    func testCurrentVersionOpensTheDirectoriesOfThreeKilledNodes() async throws {
        try await assertOpens("three-e8919c0")
    }

    func testCurrentVersionOpensTheDirectoriesOfAPairWithALaggingBackup() async throws {
        try await assertOpens("pair-e8919c0")
    }

    func testCurrentVersionOpensTheFormat2DirectoryOfAStoppedNode() async throws {
        try await assertOpens("one-6fa9999")
    }

    func testCurrentVersionOpensTheFormat2DirectoriesOfThreeKilledNodes() async throws {
        try await assertOpens("three-6fa9999")
    }

    func testCurrentVersionOpensTheFormat2DirectoriesOfAPairWithALaggingBackup() async throws {
        try await assertOpens("pair-6fa9999")
    }

    func testCurrentVersionOpensTheFormat3DirectoryOfAStoppedNode() async throws {
        try await assertOpens("one-025dcf9")
    }

    func testCurrentVersionOpensTheFormat3DirectoriesOfThreeKilledNodes() async throws {
        try await assertOpens("three-025dcf9")
    }

    func testCurrentVersionOpensTheFormat3DirectoriesOfAPairWithALaggingBackup() async throws {
        try await assertOpens("pair-025dcf9")
    }

    func testFormatLimitThatCannotBeKeptIsRefusedBeforeTheDirectoryChanges() throws {
        let archive = try ReleasedArchive("one-025dcf9")
        self.archive = archive
        let listing = ["find", ".", "-printf", "%p %s %T@\n"]
        let files = try archive.run(listing)
        let address = "127.0.0.1:\(archive.nodes[0].port)"
        let serve = [try TandemBinary.locate(), "serve", "--data", "a", "--listen", address, "--max-format", "7"]
        XCTAssertThrowsError(try archive.run(["timeout", "30"] + serve)) { error in
            XCTAssertTrue("\(error)".contains("Remove the limit"), "\(error)")
        }
        XCTAssertEqual(try archive.run(listing), files)
    }

    func testEveryArchiveHasATest() throws {
        let archives = try FileManager.default.contentsOfDirectory(atPath: ReleasedArchive.folder.path)
            .filter { $0.hasSuffix(".tar.xz") }
        let kinds = ["", "Queue", "Compacted", "Setup", "Job", "Cutover", "Removed"]
        let files = kinds.map { "\($0)DirectoryTests.swift" }
        let tests = try files.map {
            let file = URL(fileURLWithPath: #filePath).deletingLastPathComponent().appendingPathComponent($0)
            return try String(contentsOf: file, encoding: .utf8)
        }
        XCTAssertFalse(archives.isEmpty)
        for archive in archives {
            let call = "(\"\(archive.dropLast(".tar.xz".count))\")"
            XCTAssertTrue(tests.joined().contains(call), "no test opens \(archive)")
        }
    }

    private func assertOpens(_ name: String) async throws {
        let archive = try ReleasedArchive(name)
        self.archive = archive
        let flags = archive.nodes.contains { $0.kind == "witness" } ? ["--min-copies", "1"] : []
        try await archive.start(archive.nodes, scheme: "http", flags: flags) { $0.name != Self.lateNode }
        var configuration = TandemClient.Configuration()
        configuration.timeout = .seconds(60)
        clients = archive.nodes.map {
            TandemClient(urls: ["http://127.0.0.1:\($0.port)"], configuration: configuration)
        }

        var all = try JSONDecoder().decode(Page.self, from: Data(archive.text(of: "messages.json").utf8)).messages
        XCTAssertFalse(all.isEmpty)
        try await waitUntil("the format is raised") { try await clients[0].status().cluster.format ?? 0 >= 8 }
        all.append(try await clients[0].send(from: "alice", to: "bob", content: "without a member"))
        try await archive.start(archive.nodes, scheme: "http", flags: flags) { $0.name == Self.lateNode }
        let names = Set(all.map { Array($0.recipient.utf8) })
        for client in clients {
            try await assertEqual(messages(of: client), all)
            for name in names {
                let theirs = all.filter { Array($0.recipient.utf8) == name }
                try await assertEqual(messages(of: client, to: String(decoding: name, as: UTF8.self)), theirs)
            }
        }

        for client in clients {
            let sent = try await client.send(from: "Zoe\u{308}", to: "Zo\u{EB}", content: "new")
            XCTAssertGreaterThan(sent.id, all.last?.id ?? 0)
            all.append(sent)
        }
        for client in clients { try await assertEqual(messages(of: client), all) }
        try await assertKeepsTheLast(3, of: all)
    }

    /// After retention removes the oldest messages, every node still has the others.
    private func assertKeepsTheLast(_ count: Int, of all: [Message]) async throws {
        let limit = MessageRetention(maxMessages: UInt64(count))
        let applied = try await clients[0].setRetention(limit)
        XCTAssertEqual(applied, limit)
        for client in clients {
            try await waitUntil("the oldest messages are removed") {
                try await client.messages(limit: 1).messages.first?.id == all[all.count - count].id
            }
            try await assertEqual(messages(of: client), all.suffix(count))
        }
    }

    private func messages(of client: TandemClient, to recipient: String? = nil) async throws -> [Message] {
        var messages: [Message] = []
        var page = try await client.messages(recipient: recipient, limit: 5)
        messages += page.messages
        while page.hasMore {
            page = try await client.messages(recipient: recipient, after: page.next, limit: 5)
            messages += page.messages
        }
        return messages
    }

    /// Compares bytes, because Swift treats Unicode-equivalent strings as equal.
    private func assertEqual(_ found: [Message], _ expected: some Collection<Message>, line: UInt = #line) throws {
        XCTAssertEqual(found.map(\.id), expected.map(\.id), line: line)
        let encoder = JSONEncoder()
        encoder.outputFormatting = .sortedKeys
        for (found, expected) in zip(found, expected) {
            let texts = try (encoder.encode(found), encoder.encode(expected))
            XCTAssertEqual(texts.0, texts.1, "\(found) is not \(expected)", line: line)
        }
    }
}
