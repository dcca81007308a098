import Synchronization
import TandemBroker
import TandemConsumers
import TandemRaft
import TandemReplica
import TestSelection
import XCTest

@testable import TandemNodeRuntime

/// What happens when writes outpace a message index.
final class WriteThrottleTests: XCTestCase {
    private final class Record: Sendable {
        let admitted = Mutex<[Int]>([])
        let refused = Mutex<[String]>([])
    }

    private let record = Record()
    /// Far enough ahead that the throttle's own timer admits nothing.
    private let start = Clocks.monotonic() + .seconds(3600)

    func testWriteDelayGrowsWithTheIndexLagUpToALimit() {
        let throttle = throttle(holding: [1000, 2000, 10_000])
        for (milliseconds, count) in [(99, 0), (100, 1), (299, 1), (300, 2), (999, 2), (1000, 3)] {
            XCTAssertEqual(throttle.admitDue(at: start + .milliseconds(milliseconds)), count < 3)
            XCTAssertEqual(record.admitted.withLock { $0 }, Array([1000, 2000, 10_000].prefix(count)))
        }
    }

    func testWritesAreReleasedOnceTheIndexHasCaughtUp() {
        let throttle = throttle(holding: [1000, 2000])
        throttle.peerLags(until: start)
        XCTAssertFalse(throttle.admitDue(at: start))
        XCTAssertEqual(record.admitted.withLock { $0 }, [1000, 2000])
    }

    func testWritesRefusedOnOverloadOrShutdownAreNeverProposed() {
        let throttle = throttle(holding: [1, 2, 3, 4])
        throttle.stop()
        XCTAssertFalse(throttle.admitDue(at: start + .seconds(9)))
        XCTAssertEqual(record.refused.withLock { $0 }, ["overloaded", "stopping", "stopping", "stopping"])
        XCTAssertEqual(record.admitted.withLock { $0 }, [])
    }

    func testABackupWithAStalledIndexStaysReadyAndSlowsThePrimary() throws {
        try skipUnlessExhaustive()
        let cluster = try LocalCluster(2)
        cluster.replicaSettings = RaftSettings(electionTimeout: .seconds(3))
        defer { XCTAssertNoThrow(try cluster.tearDown()) }
        try cluster.startAll()
        let node = try cluster.primary()
        let primary = try XCTUnwrap(node.running?.replica)
        let other = try XCTUnwrap(cluster.nodes.first { $0 !== node })
        let backup = try XCTUnwrap(other.running?.replica)
        let indexer = try XCTUnwrap(backup.indexer)
        indexer.stop()
        let content = String(repeating: "x", count: 1 << 20)
        for _ in 0...ScanBudget.bytesMax >> 20 { _ = try cluster.send(content, to: node, recipient: "carol") }
        try cluster.eventually("the backup reports its lag") { () -> Bool? in
            indexer.recordDistance()
            return primary.indexer?.isOverloaded == false && primary.throttle.isActive(at: Clocks.monotonic())
                ? true : nil
        }
        XCTAssertFalse(backup.status.isIndexing)
        guard case .committed(let ids, _, _) = try cluster.send("last", to: node) else { return XCTFail("not stored") }
        XCTAssertEqual(try cluster.contents(on: other, recipient: "bob", through: ids.upperBound), ["last"])
    }

    /// A stopped throttle refuses what reaches it, which shows the requests that it paces.
    func testEveryRequestWithMessagesIsThrottledAndAPlainAckIsNot() throws {
        let cluster = try LocalCluster(1)
        defer { XCTAssertNoThrow(try cluster.tearDown()) }
        try cluster.startAll()
        let primary = try XCTUnwrap(cluster.primary().running?.replica)
        primary.throttle.peerLags(until: start)
        primary.throttle.stop()
        func isThrottled(_ request: ConsumerRequest) throws -> Bool {
            let outcome = try cluster.wait {
                primary.perform(request, key: nil, copies: 1, hold: .seconds(5), next: nil, completion: $0)
            }
            return if case .notAccepted(.stopping) = outcome { true } else { false }
        }
        let draft = Draft(sender: "a", recipient: "b", content: "c")
        let payload = Command.unstampedPayload(of: draft)
        XCTAssertTrue(try isThrottled(.schedule([(draft, .after(.seconds(1)))])))
        XCTAssertTrue(try isThrottled(.consumer("b", .sendOnce([(UInt128(1), payload)]))))
        XCTAssertTrue(try isThrottled(.consumer("b", .ackThrough(1, from: 0, send: [payload]))))
        XCTAssertFalse(try isThrottled(.consumer("b", .ackThrough(1, from: 0, send: []))))
    }

    private func throttle(holding counts: [Int]) -> WriteThrottle {
        let throttle = WriteThrottle(queuedMax: 3) { false }
        throttle.peerLags(until: start + .seconds(60))
        for count in counts {
            throttle.delay(messages: count, bytes: count, now: start) { [record] refusal in
                guard let refusal else { return record.admitted.withLock { $0.append(count) } }
                record.refused.withLock { $0.append("\(refusal)") }
            }
        }
        return throttle
    }
}
