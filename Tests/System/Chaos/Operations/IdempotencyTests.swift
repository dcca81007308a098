import TandemClient
import TandemTesting
import XCTest

final class IdempotencyTests: ChaosTestCase {
    func testG1G2ARetryIsStoredOnceAfterAFailoverAndARestart() async throws {
        let cluster = try await startCluster(nodes: 3)
        func send() async throws -> Message {
            try await cluster.client().send(from: "a", to: "b", content: "once", idempotencyKey: "order-1")
        }
        let original = try await send()

        try await cluster.kill(try await cluster.primary())
        let afterFailover = try await send()
        XCTAssertEqual(afterFailover, original)

        try await cluster.killAll()
        try await cluster.restartAll()
        let afterRestart = try await send()
        XCTAssertEqual(afterRestart, original)
        let stored = try await cluster.client().messages().messages
        XCTAssertEqual(stored, [original])
    }

    func testAGrownBatchStoresOnlyItsNewMessageAfterAFailover() async throws {
        let cluster = try await startCluster(nodes: 3)
        let scans = (1...3).map { number in
            var scan = OutgoingMessage(sender: "depot", recipient: "parcels", content: "\(number)")
            scan.key = "scan-\(number)"
            return scan
        }
        let first = try await cluster.client().send(Array(scans.prefix(2)))

        try await cluster.kill(try await cluster.primary())
        let second = try await cluster.client().send(scans)
        XCTAssertEqual(Array(second.prefix(2)), first)
        let stored = try await cluster.client().messages().messages
        XCTAssertEqual(stored, second)
    }
}
