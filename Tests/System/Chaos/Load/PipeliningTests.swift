import Foundation
import HTTPTypes
import TandemHTTPClient
import TandemHTTPTransport
import TandemTesting
import XCTest

/// Distant nodes, on links whose jitter lets appends overtake each other.
final class PipeliningTests: ChaosTestCase {
    private var started: WanderingNodes?
    private let places = ["a": 0, "b": 1, "c": 2]

    override func tearDown() async throws {
        await started?.stopAll(printingLogs: testRun?.totalFailureCount != 0)
    }

    func testAppendsOverlapAndKillingEachNodeLosesNothing() async throws {
        let nodes = try WanderingNodes(ports: places.count)
        started = nodes
        nodes.link = "40,20"
        let flags = nodes.voters(places) + Self.steady
        var processes: [String: NodeProcess] = [:]
        for (id, place) in places { processes[id] = try await nodes.start(id, at: place, flags) }
        let urls = places.values.map(nodes.url)
        let load = Load(on: urls, clients: 24)
        try await load.waitForAcknowledgements()
        // Without pipelining, each of the two backups has at most one append in flight.
        try await nodes.eventually("more than four appends are in flight on average") { () -> Bool? in
            let start = ContinuousClock.now
            let before = try await replicationTime(of: urls)
            try await load.waitForAcknowledgements(100)
            let total = try await replicationTime(of: urls) - before
            return total > (ContinuousClock.now - start) * 4 ? true : nil
        }
        for (id, place) in places.sorted(by: { $0.key < $1.key }) {
            let process = try XCTUnwrap(processes[id])
            process.send(SIGKILL)
            _ = try await nodes.end(of: process)
            try await load.waitForAcknowledgements()
            try await nodes.start(id, at: place, flags)
            try await nodes.waitForMembers(places, at: place)
            try await load.waitForAcknowledgements(100)
        }
        try await load.stop()
        for url in urls { try await History.read(from: url).assertKeeps(load.ledger) }
    }

    /// The total time that the nodes' appends have been in flight.
    private func replicationTime(of urls: [String]) async throws -> Duration {
        let http = HTTPClient(name: "metrics", connectionsPerHostMax: 1)
        defer { http.close() }
        var seconds = 0.0
        for url in urls {
            let request = HTTPClientRequest(method: .get, url: url + "/metrics", timeout: .seconds(30))
            let text = String(decoding: try await http.send(request).body, as: UTF8.self)
            // A node has no such metric until it has joined the cluster.
            guard let match = text.firstMatch(of: /replication_duration_seconds_sum (\S+)/) else { continue }
            seconds += try XCTUnwrap(Double(match.1))
        }
        return .seconds(seconds)
    }
}
