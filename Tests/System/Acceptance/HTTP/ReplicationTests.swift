import Foundation
import XCTest

/// Features of a Tandem cluster that gateways lack.
final class ReplicationTests: AcceptanceTestCase {
    func testDurabilityHeaderReportsTheNumberOfCopies() async throws {
        let status = try await node.get("/status").object()
        let voters = try XCTUnwrap(status["members"] as? [[String: Any]]).filter { $0["kind"] as? String == "voter" }
            .count
        let deadline = ContinuousClock.now + .seconds(30)
        var copies = 0
        // If the backup was briefly too slow, the pair is degraded and reports one copy.
        repeat {
            let reply = try await node.post(["sender": party, "recipient": party, "content": "x"])
            let durability = try XCTUnwrap(reply.header("Durability"))
            let match = try XCTUnwrap(durability.wholeMatch(of: /fsync; copies=(\d+)/), durability)
            copies = try XCTUnwrap(Int(match.1))
        } while copies == 1 && voters == 2 && ContinuousClock.now < deadline
        XCTAssertTrue((voters / 2 + 1...max(voters, 1)).contains(copies), "\(copies) copies on \(voters) voters")
    }

    func testBackupForwardsWrites() async throws {
        let backup = try await backup()
        let reply = try await backup.post(["sender": party, "recipient": party, "content": "by way of the backup"])
        XCTAssertEqual(reply.status, 201, reply.text)
        let primary = try XCTUnwrap(reply.header("Primary"))
        XCTAssertTrue(primary.hasPrefix("http://"), primary)
        XCTAssertNotEqual(primary, backup.url)
        let stored = try await storedCount()
        XCTAssertEqual(stored, 2, "as sender and as recipient")
    }

    func testStaleReadReportsItsAppliedIndexAndAge() async throws {
        _ = try await send("x")
        for node in nodes {
            let reply = try await node.get("/messages?recipient=\(party)&consistency=stale")
            XCTAssertEqual(reply.status, 200)
            let consistency = try XCTUnwrap(reply.header("Consistency"))
            XCTAssertNotNil(consistency.wholeMatch(of: /stale; applied=\d+; age=\d+/), consistency)
        }
    }

    func testEveryNodeReportsItsStatus() async throws {
        var leaders: Set<String> = []
        for node in nodes {
            let reply = try await node.get("/status")
            XCTAssertEqual(reply.status, 200)
            let status = try reply.object()
            let members: Set = [
                "node", "cluster", "role", "state", "term", "leader", "lastIndex", "lastTerm", "commitIndex",
                "health", "summary",
                "appliedIndex", "firstId", "lastId", "messages", "idempotencyKeys", "degraded", "members", "clock",
                "storage", "problems", "notices", "security", "consumers", "catchUp", "mayLackAfter",
                "snapshotIncomplete",
            ]
            XCTAssertEqual(Set(status.keys), members)
            XCTAssertTrue(["primary", "backup", "witness"].contains(status["role"] as? String ?? ""))
            leaders.insert(try XCTUnwrap((status["leader"] as? [String: Any])?["id"] as? String))
        }
        XCTAssertEqual(leaders.count, 1, "all nodes agree on the primary")
    }

    func testStatusReportsTheLastIDAndTheMessageCount() async throws {
        let before = try await node.get("/status").object()
        let message = try await send("one more")
        let status = try await node.get("/status").object()
        let last = try XCTUnwrap(status["lastId"] as? Int)
        XCTAssertGreaterThanOrEqual(last, try XCTUnwrap(message["id"] as? Int))
        XCTAssertGreaterThan(try XCTUnwrap(status["messages"] as? Int), try XCTUnwrap(before["messages"] as? Int))
    }
}
