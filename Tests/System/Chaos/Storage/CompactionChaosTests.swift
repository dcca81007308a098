import Foundation
import TandemClient
import TandemTesting
import XCTest

/// Compaction on real nodes: jobs are freed behind older messages that must stay.
final class CompactionChaosTests: ChaosTestCase {
    private var disk: SmallDisk?

    private static let flags = ["--segment-size", "1MiB"]
    private static let text = String(repeating: "x", count: 30_000)
    private static let rule = MessageRetention.Rule(name: "jobs", scope: .recipient("jobs"), untilHandled: true)

    override func tearDown() async throws {
        try await super.tearDown()
        try disk?.remove()
    }

    func testSurvivorsOutlastTheKillOfAPrimaryThatIsCompacting() async throws {
        let cluster = try await startCluster(nodes: 3, flags: Self.flags + ["--election-timeout", "500ms"])
        let client = cluster.client()
        let queue = try await createQueue(client)
        var survivors: [Message] = []
        for _ in 1...10 {
            survivors += try await send(5, to: "audit", client)
            try await send(10, to: "jobs", client)
        }
        try await drain(queue)
        let primary = try await cluster.primary()
        _ = try await client.setRetentionRule(Self.rule)
        try await eventually("the first carry") {
            try await client.status(of: cluster.url(of: primary)).messages < 150
        }
        try await cluster.kill(primary)
        survivors += try await send(1, to: "audit", client)
        try await cluster.restart(primary)

        for node in cluster.nodes {
            try await eventually("a trim on \(node)") {
                try await client.status(of: cluster.url(of: node)).storage.oldestIndex ?? 0 > survivors[14].id
            }
            let stored = try await auditTrail(cluster.client(for: node))
            XCTAssertTrue(stored == survivors, "\(node) has other survivors")
        }
    }

    /// The disk fills before any rule or `keep` consumer exists.
    func testFullDiskRecoversWithoutMoreSpace() async throws {
        let disk = try SmallDisk.make(mebibytes: 32)
        self.disk = disk
        let cluster = try await startCluster(nodes: 1, flags: Self.flags, in: disk.path)
        let client = cluster.client()
        var survivors: [Message] = []
        for _ in 1...6 { survivors += try await send(10, to: "audit", client) }
        while try await acceptsJobs(client) {}

        let queue = try await createQueue(client)
        _ = try await client.setRetentionRule(Self.rule)
        try await drain(queue)
        try await eventually("space for writes") { try await acceptsJobs(client) }
        let stored = try await auditTrail(client)
        XCTAssertTrue(stored == survivors, "the survivors have changed")
    }

    private func createQueue(_ client: TandemClient) async throws -> TandemConsumer {
        var settings = TandemConsumer.Settings(recipient: "jobs")
        settings.keep = true
        let queue = client.consumer("jobs")
        _ = try await queue.set(settings)
        return queue
    }

    @discardableResult
    private func send(_ count: Int, to recipient: String, _ client: TandemClient) async throws -> [Message] {
        let drafts = (0..<count).map {
            OutgoingMessage(sender: "s", recipient: recipient, content: "\($0)\(Self.text)")
        }
        return try await client.send(drafts)
    }

    private func auditTrail(_ client: TandemClient) async throws -> [Message] {
        var messages: [Message] = []
        while true {
            let page = try await client.messages(recipient: "audit", after: messages.last?.id ?? 0)
            guard !page.messages.isEmpty else { return messages }
            messages += page.messages
        }
    }

    private func acceptsJobs(_ client: TandemClient) async throws -> Bool {
        do {
            try await send(10, to: "jobs", client)
            return true
        } catch let error as TandemError where error.problem?.name == "disk-full" {
            return false
        }
    }

    private func drain(_ queue: TandemConsumer) async throws {
        try await eventually("an empty queue") {
            let deliveries: [TandemConsumer.Delivery]
            do {
                deliveries = try await queue.lease(max: 100)
            } catch let error as TandemError where error.problem?.name == "disk-full" {
                // Leases are refused while compaction restores the reserve of a full disk.
                return false
            }
            if !deliveries.isEmpty { try await queue.ack(deliveries) }
            return deliveries.isEmpty
        }
    }

    private func eventually(_ what: String, _ condition: () async throws -> Bool) async throws {
        let deadline = ContinuousClock.now + .seconds(60)
        while try await !condition() {
            guard ContinuousClock.now < deadline else { throw LoadError(description: "timed out waiting for \(what)") }
            try await Task.sleep(for: .milliseconds(10))
        }
    }
}
