import TandemBroker
import TandemMessageIndex
import TandemMessageQueries
import TandemRaft
import TandemReplica
import TandemRetention
import TandemStorage
import TestSelection
import XCTest

@testable import TandemNodeRuntime

/// Retention deletes the same messages on every node.
final class RetentionTests: XCTestCase {
    private var cluster: LocalCluster?

    override func tearDownWithError() throws {
        try cluster?.tearDown()
        cluster = nil
    }

    private func start(_ count: Int, witness: Bool = false) throws -> LocalCluster {
        let cluster = try LocalCluster(count, witness: witness)
        self.cluster = cluster
        try cluster.startAll()
        return cluster
    }

    private func retain(_ policy: RetentionPolicy, in cluster: LocalCluster) throws {
        try cluster.eventually("the limits are set") { () -> Bool? in
            guard let replica = try? cluster.primary().running?.replica else { return nil }
            let outcome = try? cluster.wait { done in replica.retain(.policy(policy), completion: done) }
            return outcome == .set ? true : nil
        }
    }

    /// Sends messages of 16 KiB each. Segments have at least 256 KiB here.
    private func send(_ numbers: ClosedRange<Int>, in cluster: LocalCluster) throws {
        let text = String(repeating: "x", count: 16 << 10)
        for number in numbers {
            let outcome = try cluster.send("\(number) \(text)", to: cluster.primary())
            guard case .committed = outcome else { return XCTFail("message \(number): \(outcome)") }
        }
    }

    /// Waits until all nodes retain exactly the last `count` messages and have trimmed their logs.
    private func waitUntilAllKeep(_ count: UInt64, in cluster: LocalCluster) throws {
        try cluster.eventually("all keep \(count) messages") { () -> Bool? in
            let nodes = cluster.nodes.compactMap(\.running)
            let firsts = Set(nodes.map { $0.replica.status.firstID })
            let areKept = nodes.allSatisfy { $0.replica.status.messageCount == count }
            let areSmall = nodes.allSatisfy { $0.directory.log.summary.base.index > .zero }
            return firsts.count == 1 && areKept && areSmall ? true : nil
        }
    }

    func testAllNodesRetainTheSameMessages() throws {
        try skipUnlessExhaustive()
        let cluster = try start(3)
        try retain(RetentionPolicy(maxMessages: 20), in: cluster)
        try send(1...200, in: cluster)
        try waitUntilAllKeep(20, in: cluster)
        for node in cluster.nodes {
            let status = try XCTUnwrap(node.running?.replica.status)
            XCTAssertEqual(status.retention, RetentionPolicy(maxMessages: 20))
            let contents = try cluster.contents(on: node, recipient: "bob", through: status.appliedIndex)
            XCTAssertEqual(
                contents.compactMap { $0.split(separator: " ").first.map(String.init) },
                (181...200).map(String.init)
            )
            XCTAssertLessThan(try XCTUnwrap(node.running?.directory.log.storedBytes), 200 * 16 << 10)
        }
        // The result survives a restart.
        for node in cluster.nodes {
            let first = node.running?.replica.status.firstID
            try cluster.stop(node)
            try cluster.start(node)
            try cluster.eventually("\(node.id) goes on") {
                node.running?.replica.status.firstID == first ? true : nil
            }
        }
    }

    /// A witness has no messages, but it does have a log.
    func testWitnessAppliesRetention() throws {
        try skipUnlessExhaustive()
        let cluster = try start(2, witness: true)
        try retain(RetentionPolicy(maxMessages: 20), in: cluster)
        try send(1...200, in: cluster)
        try cluster.eventually("all have the same first message") { () -> Bool? in
            let firsts = Set(cluster.nodes.compactMap { $0.running?.replica.status.firstID })
            let counts = cluster.nodes.compactMap { $0.running?.replica.status.messageCount }
            return firsts.count == 1 && counts == [20, 20, 0] ? true : nil
        }
    }

    /// A node whose missing entries were trimmed on all peers recovers without an operator.
    func testNodeCatchesUpAfterPeersTrimTheirLogs() throws {
        try skipUnlessExhaustive()
        let cluster = try start(3)
        let absent = try XCTUnwrap(cluster.nodes.first { $0.id != (try? cluster.primary().id) })
        try send(1...5, in: cluster)
        try cluster.stop(absent)
        try retain(RetentionPolicy(maxMessages: 10), in: cluster)
        try send(6...120, in: cluster)
        try waitUntilAllKeep(10, in: cluster)
        try cluster.start(absent)
        try waitUntilAllKeep(10, in: cluster)
        let status = try XCTUnwrap(absent.running?.replica.status)
        XCTAssertEqual(status.retention, RetentionPolicy(maxMessages: 10))
        XCTAssertEqual(try cluster.contents(on: absent, recipient: "bob", through: status.appliedIndex).count, 10)
    }

    /// An expired message is not delivered, and is removed later.
    func testExpiredMessageIsNotDelivered() throws {
        let cluster = try start(1)
        let replica = try XCTUnwrap(cluster.nodes[0].running?.replica)
        func send(_ content: String, _ expiry: Expiry?) throws -> UInt64 {
            let draft = Draft(sender: "alice", recipient: "bob", content: content, expires: expiry)
            let outcome = try cluster.wait { done in
                replica.propose([Command.unstampedPayload(of: draft)], copies: 1, hold: .seconds(5), completion: done)
            }
            guard case .committed(let ids, _, _) = outcome else {
                throw LocalCluster.TimedOut(description: "\(outcome)")
            }
            return ids.lowerBound
        }
        _ = try cluster.primary()
        let kept = try send("kept", nil)
        let gone = try send("gone", .after(.milliseconds(1)))
        let last = try send("last", .after(.seconds(600)))
        try cluster.eventually("it is over") { () -> Bool? in
            let result = try? cluster.wait { done in replica.reader.message(id: gone, completion: done) }
            guard case .failure(.expired)? = result else { return nil }
            return true
        }
        for recipient in [nil, "bob"] {
            XCTAssertEqual(
                try cluster.contents(on: cluster.nodes[0], recipient: recipient, through: last),
                ["kept", "last"]
            )
        }
        XCTAssertEqual(replica.status.firstID, kept)

        try retain(RetentionPolicy(maxMessages: 2), in: cluster)
        try cluster.eventually("what is before it is gone; it stays a minute longer, for its key") {
            replica.status.firstID == gone ? true : nil
        }
    }

    /// A page that scanned all of them would take minutes, and block other reads.
    func testTheIndexSkipsExpiredMessages() throws {
        let cluster = try start(1)
        let running = try XCTUnwrap(cluster.primary().running)
        let draft = Draft(sender: "alice", recipient: "carol", content: "gone", expires: .after(.milliseconds(1)))
        var last: UInt64 = 0
        for _ in 1...6 {
            let payloads = Command.unstampedPayloads(of: Array(repeating: draft, count: 1000))
            let outcome = try cluster.wait { done in
                running.replica.propose(payloads, copies: 1, hold: .seconds(5), completion: done)
            }
            guard case .committed(let ids, _, _) = outcome else { return XCTFail("\(outcome)") }
            last = ids.upperBound
        }
        try cluster.eventually("all are in the index") { running.store?.position.index.rawValue == last ? true : nil }
        let sent = running.replica.reader.now
        try cluster.eventually("all have expired") { running.replica.reader.now > sent ? true : nil }
        let query = MessageQuery(MessageFilter(recipient: "carol"), after: 0, through: last, limit: 10)
        let page = try cluster.wait { done in running.replica.reader.page(query, completion: done) }.get()
        XCTAssertEqual(page.messages.count, 0)
        XCTAssertFalse(page.more)
        XCTAssertEqual(page.scannedThrough, last)
    }

    func testRevocationsReachALaggingNodeInTheSnapshot() throws {
        try skipUnlessExhaustive()
        let cluster = try start(3)
        let absent = try XCTUnwrap(cluster.nodes.first { $0.id != (try? cluster.primary().id) })
        try cluster.eventually("it has joined") { absent.running?.replica.status.isReady == true ? true : nil }
        try cluster.stop(absent)
        XCTAssertEqual(try cluster.revoke(.bob), .set)
        try retain(RetentionPolicy(maxMessages: 10), in: cluster)
        try send(1...120, in: cluster)
        try waitUntilAllKeep(10, in: cluster)
        try cluster.start(absent)
        try waitUntilAllKeep(10, in: cluster)
        for replica in cluster.replicas { XCTAssertEqual(replica.revocations.list.entries, [.bob]) }
    }

    func testAgeAndSizeLimitsDeleteMessages() throws {
        try skipUnlessExhaustive()
        let cluster = try start(1)
        try retain(RetentionPolicy(maxBytes: 1 << 20), in: cluster)
        try send(1...120, in: cluster)
        try cluster.eventually("a mebibyte is left") { () -> Bool? in
            let count = cluster.nodes[0].running?.replica.status.messageCount
            return count.map { (50...64).contains($0) } == true ? true : nil
        }
        try retain(RetentionPolicy(maxAge: 1), in: cluster)
        try cluster.eventually("nothing is left") {
            cluster.nodes[0].running?.replica.status.messageCount == 0 ? true : nil
        }
        let read = try cluster.read(from: cluster.nodes[0])
        guard case .readable(let index) = read else { return XCTFail("\(read)") }
        XCTAssertEqual(try cluster.contents(on: cluster.nodes[0], through: index), [])
    }
}
