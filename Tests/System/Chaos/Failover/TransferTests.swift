import HTTPTypes
import TandemClient
import TandemHTTPClient
import TandemHTTPTransport
import TandemTesting
import XCTest

/// Leadership transfers under load.
final class TransferTests: ChaosTestCase {
    func testTransferLosesNoMessageAndFailsNoWrite() async throws {
        let cluster = try await startCluster(nodes: 3, flags: Self.steady)
        let client = cluster.client()
        let load = Load(on: cluster.urls)
        var gaps: [Duration] = []
        for _ in 0..<rounds {
            try await load.waitForAcknowledgements()
            let former = try await cluster.primary()
            let start = ContinuousClock.now
            let successor = try await client.transferPrimary()
            XCTAssertNotEqual(successor.id, former)
            try await load.waitForAcknowledgements()
            gaps.append(load.ledger.longestGap(since: start))
            let primary = try await cluster.primary()
            XCTAssertEqual(primary, successor.id)
        }
        try await load.stop()
        report("planned change of the primary of 3, longest time without a 201", gaps, load)
        assertDeliversAll(load)
        try await assertKeepsPromises(cluster, load.ledger)
    }

    /// A briefly hung successor takes over after the transfer has timed out. If the client retried, leadership would
    /// return to the former primary.
    func testSlowTransferTargetKeepsLeadershipOnceElected() async throws {
        let cluster = try await startCluster(nodes: 2, witness: true, flags: ["--hold", "9s"])
        let former = try await cluster.primaryWithItsBackup()
        let backup = try XCTUnwrap(cluster.voters.first { $0 != former })
        let client = cluster.client(for: former)
        try cluster.pause(backup)
        async let successor = client.transferPrimary()
        try await waitUntilGivenUp(by: cluster.url(of: former))
        try cluster.resume(backup)
        let id = try await successor.id
        XCTAssertEqual(id, backup)
    }

    /// Waits until a transfer has begun and ended, but at most 3 seconds, because a busy machine may miss it.
    private func waitUntilGivenUp(by url: String) async throws {
        let http = HTTPClient(name: "transfer")
        defer { http.close() }
        let deadline = ContinuousClock.now + .seconds(3)
        var hasBegun = false
        while ContinuousClock.now < deadline {
            let response = try await http.send(
                HTTPClientRequest(
                    method: .post,
                    url: url + "/leader",
                    headers: [.contentType: "application/json"],
                    body: Array(#"{"to":"nobody"}"#.utf8),
                    timeout: .seconds(10)
                )
            )
            let isUnderWay = String(decoding: response.body, as: UTF8.self).contains("transfer-under-way")
            if hasBegun, !isUnderWay { return }
            hasBegun = hasBegun || isUnderWay
            try await Task.sleep(for: .milliseconds(5))
        }
    }

    /// Stops and restarts each node in turn, as in an upgrade.
    func testRollingRestartLosesNoMessageAndFailsNoWrite() async throws {
        let cluster = try await startCluster(nodes: 3, flags: Self.steady)
        let load = Load(on: cluster.urls)
        try await load.waitForAcknowledgements()
        var gaps: [Duration] = []
        for round in 0..<rounds * 3 {
            let start = ContinuousClock.now
            let node = cluster.nodes[round % 3]
            let status = try await cluster.terminate(node)
            XCTAssertEqual(status, 0)
            try await load.waitForAcknowledgements()
            try await cluster.restart(node)
            try await load.waitForAcknowledgements()
            gaps.append(load.ledger.longestGap(since: start))
        }
        try await load.stop()
        report("rolling restart of 3, longest time without a 201", gaps, load)
        assertDeliversAll(load)
        try await assertKeepsPromises(cluster, load.ledger)
    }
}
