import Dispatch
import Foundation
import ProcessTestSupport
import TandemHTTPClient
import TandemTesting
import XCTest

/// Tests against the nodes in `TANDEM_URL` if `TestEnvironment` allows them, or else a throwaway pair with a witness.
class AcceptanceTestCase: SystemTestCase {
    /// One client for the whole process, so that connections are reused as in a real service.
    fileprivate static let client = HTTPClient(name: "acceptance")
    private static let shared = SharedNodes()

    /// A subclass that sets this repeats its tests against two gateways on NATS.
    class var usesGateways: Bool { false }

    private(set) var nodes: [API] = []
    /// A sender and recipient name that is unique to this test, even on a shared server.
    let party = "test-\(UUID().uuidString)"

    override func setUp() async throws {
        try await super.setUp()
        if Self.usesGateways {
            try XCTSkipUnless(TestEnvironment.current.runsSystemTests, TestEnvironment.skipReason)
            try XCTSkipUnless(GatewayCluster.isBuilt, GatewayCluster.skipReason)
        }
        nodes = try await Self.shared.urls(ofGateways: Self.usesGateways).map { API(url: $0, client: Self.client) }
    }

    override class func tearDown() {
        let stopped = DispatchSemaphore(value: 0)
        Task.detached {
            await shared.stop()
            stopped.signal()
        }
        stopped.wait()
    }

    /// The first node.
    var node: API { nodes[0] }

    /// A node that is not the primary.
    func backup() async throws -> API {
        var found: API?
        // During an election, no node may be a backup.
        for _ in 1...100 where found == nil {
            for node in nodes where try await node.get("/status").object()["role"] as? String == "backup" {
                found = found ?? node
            }
            let isExternal = !TestEnvironment.current.clusterURLs.isEmpty
            try XCTSkipIf(found == nil && isExternal, "TANDEM_URL names no backup")
            if found == nil { try await Task.sleep(for: .milliseconds(100)) }
        }
        return try XCTUnwrap(found, "the cluster has no backup")
    }

    /// Sends a message that only this test will see.
    func send(_ content: String, from sender: String? = nil, to recipient: String? = nil) async throws -> [String: Any]
    {
        let reply = try await node.post([
            "sender": sender ?? party, "recipient": recipient ?? party, "content": content,
        ])
        XCTAssertEqual(reply.status, 201, reply.text)
        return try reply.object()
    }

    /// How many messages are stored for this test.
    func storedCount() async throws -> Int {
        var count = 0
        // A gateway needs a recipient, so it gets those that the tests use.
        let bySender = Self.usesGateways ? [party, "b"].map { "sender=\(party)&recipient=\($0)" } : ["sender=\(party)"]
        for filter in ["recipient=\(party)"] + bySender {
            let page = try await node.get("/messages?\(filter)&limit=100").object()
            count += (page["messages"] as? [Any])?.count ?? 0
        }
        return count
    }
}

/// Starts the cluster for the first test of a class, and shares it with the others.
private actor SharedNodes {
    private var cluster: ThrowawayCluster?
    private var gateways: GatewayCluster?

    func urls(ofGateways: Bool) async throws -> [String] {
        if ofGateways {
            if gateways == nil { gateways = try await GatewayCluster() }
            return gateways?.urls ?? []
        }
        let given = TestEnvironment.current.clusterURLs
        if !given.isEmpty { return given }
        if let cluster { return cluster.urls }
        let started = try await ThrowawayCluster.start(nodes: 2, witness: true, flags: TestEnvironment.steady)
        cluster = started
        try await preventCompaction(of: API(url: started.urls[0], client: AcceptanceTestCase.client))
        return started.urls
    }

    /// Compaction changes the responses about deleted messages. A log that begins with large messages has too small a
    /// share of garbage for it.
    private func preventCompaction(of node: API) async throws {
        let ballast = String(repeating: "x", count: 500_000)
        try await node.expect(201, "POST /messages?sender=ballast&recipient=ballast", ballast)
    }

    func stop() async {
        await cluster?.stop()
        gateways?.stop()
        (cluster, gateways) = (nil, nil)
    }
}
