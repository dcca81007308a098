import Foundation
import Glibc
import ProcessTestSupport
import TandemClient
import TandemTesting
import XCTest

/// Graceful shutdown.
final class ShutdownTests: ChaosTestCase {
    func testSlowClientDoesNotDelayFailoverDuringShutdown() async throws {
        let cluster = try await startCluster(nodes: 3)
        let load = Load(on: cluster.urls)
        try await load.waitForAcknowledgements()
        let primary = try await cluster.primary()
        let slow = try RawConnection(to: cluster.url(of: primary))
        slow.send("POST /messages HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n")
        slow.send("Content-Length: 1000\r\n\r\n{")

        let asked = ContinuousClock.now
        async let end = cluster.terminate(primary)
        _ = try await cluster.primary(of: cluster.nodes.filter { $0 != primary })
        XCTAssertNotNil(cluster.processID(of: primary), "the others do not wait for its end")
        let status = try await end
        XCTAssertEqual(status, 0)
        try await load.waitForAcknowledgements()
        try await load.stop()
        report("SIGTERM to a primary with a slow client → next 201", [load.ledger.longestGap(since: asked)], load)
        try await cluster.restart(primary)
        try await assertKeepsPromises(cluster, load.ledger)
    }

    /// The successor commits the entries that the reads wait for, but can no longer reach the stopping node.
    func testPendingReadsDoNotDelayShutdown() async throws {
        let cluster = try await startCluster(nodes: 3, flags: ["--request-timeout", "60s"])
        for _ in 1...rounds {
            let primary = try await cluster.primary()
            let client = cluster.client(for: primary)
            let reader = Task {
                // Runs until the node has stopped.
                while !Task.isCancelled { _ = try? await client.messages(recipient: "bob") }
            }
            _ = try await client.send(from: "alice", to: "bob", content: "hello")
            let asked = ContinuousClock.now
            let status = try await cluster.terminate(primary)
            let took = ContinuousClock.now - asked
            reader.cancel()
            XCTAssertEqual(status, 0)
            XCTAssertLessThan(took, .seconds(10), "a pending request would use up the grace period")
            try await cluster.restart(primary)
        }
    }

    /// It lost leadership before it could transfer it, and only the new primary knows the outcome of its writes.
    func testFormerPrimaryDelaysShutdownUntilItKnowsTheOutcomeOfItsWrites() async throws {
        let cluster = try await startCluster(nodes: 3)
        let primary = try await cluster.primary()
        let process = try XCTUnwrap(cluster.processID(of: primary))
        let backups = cluster.nodes.filter { $0 != primary }
        for backup in backups { try cluster.pause(backup) }
        let connection = try RawConnection(to: cluster.url(of: primary))
        let body = #"{"sender":"alice","recipient":"bob","content":"hello"}"#
        connection.send("POST /messages HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n")
        connection.send("Content-Length: \(body.utf8.count)\r\n\r\n\(body)")
        try await waitUntil { cluster.log(of: primary).contains("primary=none") }

        try cluster.pause(primary)
        for backup in backups { try cluster.resume(backup) }
        _ = try await cluster.primary(of: backups)
        kill(process, SIGTERM)
        try cluster.resume(primary)
        let answer = try connection.reply()
        XCTAssertFalse(answer.body.contains("timed-out"), answer.body)
        try await waitUntil { cluster.processID(of: primary) == nil }
    }

    /// Only the backup can take over, and it must catch up first.
    func testStoppingPrimaryWaitsForItsBackupToReturn() async throws {
        let cluster = try await startCluster(nodes: 2, witness: true)
        let (primary, backup) = (try await cluster.primary(), try await cluster.backup())
        try cluster.pause(backup)
        try await cluster.waitUntil(degraded: true)
        _ = try await cluster.client().send(from: "alice", to: "bob", content: "with one copy")
        async let end = cluster.terminate(primary)
        try await waitUntil { cluster.log(of: primary).contains("stopping") }
        try cluster.resume(backup)
        let status = try await end
        XCTAssertEqual(status, 0)
        let successor = try await cluster.primary()
        XCTAssertEqual(successor, backup)
    }

    func testSecondSignalStopsANodeImmediately() async throws {
        let cluster = try await startCluster(nodes: 1)
        let slow = try RawConnection(to: cluster.url(of: "a"))
        // The node waits two seconds for the rest of this request.
        slow.send(
            "POST /messages HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n"
                + "Content-Length: 99\r\n\r\n{"
        )
        let process = try XCTUnwrap(cluster.processID(of: "a"))
        kill(process, SIGTERM)
        try await waitUntil { cluster.log(of: "a").contains("stopping") }
        XCTAssertNotNil(cluster.processID(of: "a"), "it waits for the request that has begun")
        // Signals within a second count as one, so keep sending until one counts as the second.
        async let end = cluster.terminate("a")
        try await waitUntil {
            if let process = cluster.processID(of: "a") { kill(process, SIGTERM) }
            return cluster.processID(of: "a") == nil
        }
        // A graceful shutdown would exit with 0.
        let status = try await end
        XCTAssertEqual(status, 1)
        withExtendedLifetime(slow) {}
    }

    func testSecondProcessOnALockedDirectoryExits() async throws {
        let cluster = try await startCluster(nodes: 1)
        let second = Process()
        second.executableURL = URL(fileURLWithPath: try TandemBinary.locate())
        second.arguments = ["serve", "--listen", "127.0.0.1:9", "--data", cluster.dataDirectory(of: "a").path]
        let errors = Pipe()
        second.standardError = errors
        try second.run()
        let said = String(decoding: errors.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self)
        second.waitUntilExit()
        XCTAssertEqual(second.terminationStatus, 1)
        XCTAssertTrue(said.contains("in use by another tandem process"), said)
        _ = try await cluster.client().send(from: "x", to: "y", content: "unharmed")
    }

    private func waitUntil(_ condition: () -> Bool) async throws {
        let deadline = ContinuousClock.now + .seconds(30)
        while !condition() {
            guard ContinuousClock.now < deadline else { throw LoadError(description: "not within 30 s") }
            try await Task.sleep(for: .milliseconds(5))
        }
    }
}
