import Foundation
import ProcessTestSupport
import TandemClient
import TandemTesting
import XCTest

/// Today's program opens what released ones left on disk, whole. `Directories/make` made the archives.
final class DirectoryTests: XCTestCase {
    private var released: ReleasedCluster?

    override func setUp() async throws {
        try XCTSkipUnless(TestEnvironment.current.runsSystemTests, TestEnvironment.skipReason)
    }

    override func tearDown() async throws {
        await released?.stop(printingLogs: testRun?.totalFailureCount != 0)
    }

    func testOpensTheDirectoryOfOneNodeThatWasStopped() async throws {
        try await assertOpens("one-e8919c0")
    }

    func testOpensTheDirectoriesOfThreeNodesThatWereKilled() async throws {
        try await assertOpens("three-e8919c0")
    }

    func testOpensTheDirectoriesOfAPairWhoseBackupLacksMessages() async throws {
        try await assertOpens("pair-e8919c0")
    }

    func testOpensOneStoppedNodeInFormat2() async throws {
        try await assertOpens("one-6fa9999")
    }

    func testOpensThreeKilledNodesInFormat2() async throws {
        try await assertOpens("three-6fa9999")
    }

    func testOpensAPairWithALaggingBackupInFormat2() async throws {
        try await assertOpens("pair-6fa9999")
    }

    func testEveryArchiveHasATest() throws {
        let archives = try FileManager.default.contentsOfDirectory(atPath: ReleasedCluster.archives.path)
            .filter { $0.hasSuffix(".tar.xz") }
        let tests = try String(contentsOf: URL(fileURLWithPath: #filePath), encoding: .utf8)
        XCTAssertFalse(archives.isEmpty)
        for archive in archives {
            XCTAssertTrue(
                tests.contains("(\"\(archive.dropLast(".tar.xz".count))\")"),
                "\(archive) is opened by no test"
            )
        }
    }

    private func assertOpens(_ archive: String) async throws {
        let cluster = try await ReleasedCluster.start(archive)
        released = cluster
        XCTAssertFalse(cluster.messages.isEmpty)
        let names = Set(cluster.messages.map { Array($0.recipient.utf8) })
        for client in cluster.clients {
            try await assertEqual(messages(of: client), cluster.messages)
            for name in names {
                let theirs = cluster.messages.filter { Array($0.recipient.utf8) == name }
                try await assertEqual(messages(of: client, to: String(decoding: name, as: UTF8.self)), theirs)
            }
        }

        var all = cluster.messages
        for client in cluster.clients {
            let sent = try await client.send(from: "Zoe\u{308}", to: "Zo\u{EB}", content: "new")
            XCTAssertGreaterThan(sent.id, all.last?.id ?? 0)
            all.append(sent)
        }
        for client in cluster.clients { try await assertEqual(messages(of: client), all) }
        try await assertKeepsTheLast(3, of: all, in: cluster)
    }

    /// Once the oldest are removed, every node has the others still.
    private func assertKeepsTheLast(_ count: Int, of all: [Message], in cluster: ReleasedCluster) async throws {
        let limit = MessageRetention(maxMessages: UInt64(count))
        // Not before every member has said that it knows of this.
        try await waitUntil { try await cluster.clients[0].setRetention(limit) == limit }
        for client in cluster.clients {
            try await waitUntil { try await client.messages(limit: 1).messages.first?.id == all[all.count - count].id }
            try await assertEqual(messages(of: client), all.suffix(count))
        }
    }

    private func waitUntil(_ condition: () async throws -> Bool) async throws {
        let deadline = ContinuousClock.now + .seconds(30)
        while true {
            do {
                if try await condition() { return }
            } catch  where ContinuousClock.now > deadline {
                throw error
            } catch {}
            guard ContinuousClock.now < deadline else { return XCTFail("not within 30 s") }
            try await Task.sleep(for: .milliseconds(50))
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

    /// Compares bytes: to Swift, strings are equal that Unicode calls so.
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
