import Foundation
import ProcessTestSupport
import TandemClient
import TandemTesting
import XCTest

/// Tests that inject faults into real processes.
class ChaosTestCase: XCTestCase {
    /// How often each fault is injected: twice, or 20 times with `TANDEM_LONG_TESTS=1`.
    var rounds: Int { ProcessInfo.processInfo.environment["TANDEM_LONG_TESTS"] == "1" ? 20 : 2 }

    /// The rounds for faults in which a backup stalls the primary. They are fewer because the primary's delay before it
    /// relies on the backup again starts at 1 s and doubles each time.
    var holdUpRounds: Int { min(rounds, 5) }

    private var cluster: ThrowawayCluster?
    private var network: TestNetwork?
    private var names: NameServer?

    static let steady: [String] = TestEnvironment.steady

    /// Starts this test's cluster. It stops with the test, and prints its logs if the test failed.
    func startCluster(
        nodes: Int,
        witness: Bool = false,
        secured: Bool = false,
        flags: [String] = [],
        places: [String: NodePlace] = [:],
        in directory: URL = FileManager.default.temporaryDirectory
    ) async throws -> ThrowawayCluster {
        precondition(cluster == nil, "one cluster a test")
        let started = try await ThrowawayCluster.start(
            nodes: nodes,
            witness: witness,
            secured: secured,
            flags: flags,
            places: places,
            in: directory
        )
        cluster = started
        return started
    }

    /// Starts the cluster in a network that can be partitioned.
    ///
    /// - Throws: `XCTSkip` if network namespaces are unavailable.
    func startClusterInNetwork(
        nodes: Int,
        witness: Bool = false
    ) async throws -> (ThrowawayCluster, TestNetwork) {
        precondition(cluster == nil, "one cluster a test")
        let names = ["a", "b", "c", "d", "e"].prefix(nodes) + (witness ? ["w"] : [])
        let network = try await TestNetwork.make(for: Array(names))
        self.network = network
        let started = try await ThrowawayCluster.start(
            nodes: nodes,
            witness: witness,
            flags: ["--insecure"],
            places: network.places
        )
        cluster = started
        return (started, network)
    }

    /// Starts the cluster in a test network, with nodes that address each other by host name.
    func startClusterWithNames(
        nodes: Int,
        before: (TestNetwork, NameServer) throws -> Void
    ) async throws -> (ThrowawayCluster, TestNetwork, NameServer) {
        precondition(cluster == nil, "one cluster a test")
        let network = try await TestNetwork.make(for: Array(["a", "b", "c", "d", "e"].prefix(nodes)))
        self.network = network
        let names = try network.serveNames()
        self.names = names
        try before(network, names)
        let started = try await ThrowawayCluster.start(
            nodes: nodes,
            witness: false,
            flags: ["--insecure"],
            places: network.placesWithNames
        )
        cluster = started
        return (started, network, names)
    }

    override func setUp() async throws {
        try XCTSkipUnless(TestEnvironment.current.runsSystemTests, TestEnvironment.skipReason)
    }

    override func tearDown() async throws {
        await cluster?.stop(printingLogs: testRun?.totalFailureCount != 0)
        names?.stop()
        network?.remove()
    }

    /// Runs the command.
    func tandem(_ arguments: String...) throws -> Shell.Result { try tandem(arguments) }

    func tandem(_ arguments: [String]) throws -> Shell.Result {
        try Shell.result(of: [try TandemBinary.locate()] + arguments)
    }

    /// Checks that every node has all acknowledged messages, and that all nodes have the same ones.
    func assertKeepsPromises(
        _ cluster: ThrowawayCluster,
        _ ledger: Ledger,
        file: StaticString = #filePath,
        line: UInt = #line
    ) async throws {
        var histories: [History] = []
        // A write that timed out may still be in flight, so a node that is read later can have more messages.
        for _ in 1...10 {
            histories = try await cluster.urls.asyncMap { try await History.read(from: $0) }
            if histories.allSatisfy({ $0.messages == histories[0].messages }) { break }
        }
        histories.first?.assertKeeps(ledger, file: file, line: line)
        for (node, history) in zip(cluster.nodes, histories).dropFirst() {
            XCTAssertEqual(
                history.messages,
                histories[0].messages,
                "\(node) and \(cluster.nodes[0]) differ",
                file: file,
                line: line
            )
        }
    }

    /// Checks that every message was eventually acknowledged, given that clients retry rejected writes.
    func assertDeliversAll(_ load: Load, file: StaticString = #filePath, line: UInt = #line) {
        let entries = load.ledger.entries
        XCTAssertEqual(entries.refused, [], "failed after every retry; \(load.summary)", file: file, line: line)
        XCTAssertEqual(entries.doubts, [], "may or may not be there; \(load.summary)", file: file, line: line)
    }

    /// Prints one line of figures.
    func report(_ what: String, _ times: [Duration], _ load: Load) {
        let sorted = times.sorted()
        let median = sorted.isEmpty ? .zero : sorted[sorted.count / 2]
        print(
            "\(what), \(times.count) rounds: median \(median.inMilliseconds) ms, worst "
                + "\((sorted.last ?? .zero).inMilliseconds) ms; answers: \(load.summary)"
        )
    }
}

extension Duration {
    var inMilliseconds: Int {
        let (seconds, attoseconds) = components
        return Int(seconds) * 1000 + Int(attoseconds / 1_000_000_000_000_000)
    }
}

extension ThrowawayCluster {
    /// Waits until one of `nodes` reports itself as the primary.
    func primary(of nodes: [String], within time: Duration = .seconds(30)) async throws -> String {
        let deadline = ContinuousClock.now + time
        while ContinuousClock.now < deadline {
            let primary = try await primary(within: time)
            if nodes.contains(primary) { return primary }
        }
        throw LoadError(description: "none of \(nodes) leads within \(time)")
    }

    /// Transfers leadership to a node. Retries, because on a busy machine a transfer can fail or be undone.
    func makePrimary(_ node: String, within time: Duration = .seconds(60)) async throws {
        let deadline = ContinuousClock.now + time
        while ContinuousClock.now < deadline {
            let successor = try? await client().transferPrimary(to: node)
            if successor?.id == node, try await primary() == node { return }
            try await Task.sleep(for: .milliseconds(50))
        }
        throw LoadError(description: "\(node) does not lead within \(time)")
    }
}
