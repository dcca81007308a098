import TandemClient
import TandemTesting
import XCTest

/// Messages of the maximum size.
final class LargeMessageTests: ChaosTestCase {
    /// Checksums and JSON are a hundred times slower without optimization.
    private let contentBytes = _isDebugAssertConfiguration() ? 128 << 10 : 16 << 20

    /// Heartbeats and small messages must get through while a large message is replicated.
    func testLargeMessagesAreStoredAndReadWithoutAnElection() async throws {
        // Longer than a replica's turn on a busy machine, but shorter than replicating a large message.
        let times = ["--heartbeat", "300ms", "--election-timeout", "1s"]
        let cluster = try await startCluster(nodes: 3, flags: ["--max-message", "\(contentBytes)"] + times)
        let load = Load(on: cluster.urls)
        try await load.waitForAcknowledgements()
        let term = try await cluster.waitForAnswer(from: cluster.primary()).term
        var ids: [UInt64] = []
        for (position, node) in cluster.nodes.enumerated() {
            let client = cluster.client(for: node)
            let content = String(repeating: "\(position)", count: contentBytes)
            let sent = try await client.send(from: "alice", to: "bob", content: content)
            let page = try await client.messages(recipient: "bob", after: sent.id - 1)
            ids.append(sent.id)
            XCTAssertEqual(page.messages.map(\.id), [sent.id])
            XCTAssertTrue(page.messages.first?.content == content, "not what was sent")
        }
        try await load.waitForAcknowledgements()
        try await load.stop()
        let after = try await cluster.waitForAnswer(from: cluster.primary()).term
        XCTAssertEqual(after, term, "nobody was elected meanwhile")
        for node in cluster.nodes {
            for id in ids {
                let message = try await cluster.client(for: node).message(id: id)
                XCTAssertEqual(message?.content.utf8.count, contentBytes, "\(id) on \(node)")
            }
        }
    }
}
