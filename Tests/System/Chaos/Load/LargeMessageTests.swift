import TandemClient
import TandemTesting
import XCTest

/// Messages as large as a node takes.
final class LargeMessageTests: ChaosTestCase {
    #if DEBUG
        /// Checksums and JSON take a hundred times as long where the nodes' program is not optimised.
        private let contentBytes = 128 << 10
    #else
        private let contentBytes = 16 << 20
    #endif

    /// While one is copied, nodes still hear each other, and small messages get through.
    func testTheyAreStoredAndReadWithoutAnElection() async throws {
        // Longer than a busy machine takes for a turn of the nodes, and shorter than it takes to copy such a message.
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
