import Foundation
import TandemClient
import TandemTesting
import XCTest

/// Regression tests for operator errors that could lose messages or a node.
final class OperatorErrorTests: ChaosTestCase {
    /// Runs a node that is expected to exit on its own.
    private func serve(_ node: String, of cluster: ThrowawayCluster, data: URL, _ flags: String...) throws
        -> Shell.Result
    {
        let address = String(cluster.url(of: node).dropFirst("http://".count))
        let start = [
            "timeout", "--signal=KILL", "60", try TandemBinary.locate(), "serve", "--listen", address, "--data",
            data.path,
        ]
        return try Shell.result(of: start + flags)
    }

    func testNodeExitsIfItsDirectoryIsEmptiedWhileRunning() async throws { try await checkEnds(without: "") }

    func testNodeExitsIfItsLogIsDeletedWhileRunning() async throws { try await checkEnds(without: "log") }

    /// Messages acknowledged after the deletion would be lost when the process exits.
    private func checkEnds(without folder: String) async throws {
        let cluster = try await startCluster(nodes: 1)
        _ = try await cluster.client().send(from: "alice", to: "bob", content: "before")
        let data = cluster.dataDirectory(of: "a").appendingPathComponent(folder)
        for name in try FileManager.default.contentsOfDirectory(atPath: data.path) {
            try FileManager.default.removeItem(at: data.appendingPathComponent(name))
        }
        var configuration = TandemClient.Configuration()
        configuration.timeout = .seconds(5)
        let client = TandemClient(urls: [cluster.url(of: "a")], configuration: configuration)
        defer { client.close() }
        do {
            _ = try await client.send(from: "alice", to: "bob", content: "after")
            XCTFail("this was acknowledged, and is on no disk")
        } catch {
            XCTAssertTrue(cluster.log(of: "a").contains("data directory was deleted"), cluster.log(of: "a"))
        }
    }

    /// Cleanup jobs sometimes delete all *.log files.
    func testNodeWithoutItsLogExitsAndSuggestsRejoin() async throws {
        let cluster = try await startCluster(nodes: 3)
        let load = Load(on: cluster.urls)
        try await load.waitForAcknowledgements()
        try await cluster.kill("a")
        // Advance to a later term.
        try await load.waitForAcknowledgements()
        try await cluster.restart("a")
        try await load.waitForAcknowledgements()
        try await load.stop()
        try await cluster.kill("a")
        let data = cluster.dataDirectory(of: "a")
        for name in try FileManager.default.contentsOfDirectory(atPath: data.path + "/log") {
            try FileManager.default.removeItem(at: data.appendingPathComponent("log/\(name)"))
        }
        let end = try serve("a", of: cluster, data: data, "--id", "a")
        XCTAssertEqual(end.status, 1, end.errors)
        XCTAssertTrue(end.errors.contains(/tandem doctor .* --stopped 'id=a,.*fault=truncated'/), end.errors)
    }

    /// Otherwise it would permanently form its own cluster.
    func testMisspeltVoterVariablePreventsStartup() async throws {
        let cluster = try await startCluster(nodes: 1)
        let data = cluster.directory.appendingPathComponent("other")
        let end = try Shell.result(of: [
            "env", "TANDEM_VOTERS=a=http://127.0.0.1:9,b=http://127.0.0.1:10", "timeout", "--signal=KILL", "60",
            try TandemBinary.locate(), "serve", "--listen", "127.0.0.1:9", "--data", data.path,
        ])
        XCTAssertEqual(end.status, 2, end.errors)
        XCTAssertTrue(end.errors.contains("rename it to TANDEM_VOTER,"), end.errors)
        XCTAssertFalse(FileManager.default.fileExists(atPath: data.path))
    }

    /// A mistyped name must not remove a healthy member.
    func testRejoinWithTheNameOfARunningMemberFails() async throws {
        let cluster = try await startCluster(nodes: 2)
        let members = try await cluster.client().members()
        let data = cluster.directory.appendingPathComponent("other")
        let reservation = try PortReservation(count: 1)
        let end = try Shell.result(of: [
            "timeout", "--signal=KILL", "60", try TandemBinary.locate(), "serve", "--id", "b", "--data", data.path,
            "--listen", "127.0.0.1:\(reservation.ports[0])", "--join", cluster.url(of: "a"), "--rejoin",
        ])
        XCTAssertEqual(end.status, 1, end.errors)
        XCTAssertTrue(end.errors.contains("a different --id"), end.errors)
        let left = try await cluster.client().members()
        XCTAssertEqual(left, members)
    }
}
