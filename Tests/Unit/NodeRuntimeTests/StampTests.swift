import HTTPTypes
import TandemAPI
import TandemBroker
import TandemRaft
import TandemReplica
import TandemStorage
import XCTest

@testable import TandemNodeRuntime

/// Message timestamps increase along the log, regardless of the machines' clocks.
final class StampTests: XCTestCase {
    private var cluster: LocalCluster?

    /// An hour from now.
    private let ahead = HybridTimestamp(millisecondsSinceEpoch: Clocks.wallMilliseconds() + 3_600_000)

    override func tearDownWithError() throws {
        try cluster?.tearDown()
        cluster = nil
    }

    /// All nodes are down. The log of `node`, the last primary, ends with a message stamped by a clock that was ahead.
    private func makeClusterThatWasAhead(_ count: Int) throws -> (cluster: LocalCluster, node: NodeID) {
        let cluster = try LocalCluster(count)
        self.cluster = cluster
        try cluster.startAll()
        let node = try cluster.primary()
        _ = try stamp(of: "one", to: node, in: cluster)
        try cluster.stopAll()
        let directory = try DataDirectory.open(on: RealDisk(path: node.path), node: node.id, incarnation: 1)
        let summary = directory.log.summary
        let draft = Draft(sender: "alice", recipient: "bob", content: "two")
        let entry = Entry(
            id: EntryID(term: summary.last.term, index: summary.last.index.next),
            kind: .command,
            payload: Command.message(draft, hlc: ahead).payload,
            after: summary.lastChain
        )
        try directory.persist([Persist(token: PersistToken(1), entries: [entry])])
        try directory.close()
        return (cluster, node.id)
    }

    private func stamp(
        of content: String,
        to node: LocalCluster.Node,
        in cluster: LocalCluster
    ) throws -> HybridTimestamp {
        let outcome = try cluster.send(content, to: node, copies: cluster.nodes.count)
        guard case .committed(_, let stamp, _) = outcome else {
            throw LocalCluster.TimedOut(description: "\(outcome)")
        }
        return stamp
    }

    func testRestartedPrimaryAssignsTimestampsLaterThanAnyInItsLog() throws {
        let (cluster, _) = try makeClusterThatWasAhead(1)
        try cluster.startAll()
        XCTAssertGreaterThan(try stamp(of: "three", to: cluster.primary(), in: cluster), ahead)
    }

    func testNewPrimaryAssignsTimestampsAboveReplicatedEntries() throws {
        let (cluster, node) = try makeClusterThatWasAhead(2)
        try cluster.startAll()
        let first = try cluster.primary()
        XCTAssertEqual(first.id, node, "the other one lacks an entry")
        let before = try stamp(of: "three", to: first, in: cluster)
        XCTAssertGreaterThan(before, ahead)
        let replica = try XCTUnwrap(first.running?.replica)
        let other = try XCTUnwrap(cluster.nodes.first { $0.id != node }).id
        let outcome = try cluster.wait { replica.transferLeadership(to: other, completion: $0) }
        guard case .transferred(to: other) = outcome else { return XCTFail("\(outcome)") }
        XCTAssertGreaterThan(try stamp(of: "four", to: cluster.primary(), in: cluster), before)
    }

    /// A node whose clock is ahead must not advance the clocks of all other nodes.
    func testPeerClockFarAheadIsIgnored() throws {
        let cluster = try LocalCluster(1)
        self.cluster = cluster
        try cluster.startAll()
        let running = try XCTUnwrap(try cluster.primary().running)
        let identity = running.directory.identity
        let receiver = MemberIdentity(id: identity.node, incarnation: identity.incarnation)
        for (milliseconds, isFollowed) in [(3_600_000, false), (400, true)] as [(UInt64, Bool)] {
            let hlc = HybridTimestamp(millisecondsSinceEpoch: Clocks.wallMilliseconds() + milliseconds)
            let body = try WireJSON.encode(
                RequestEnvelope(
                    cluster: try XCTUnwrap(identity.cluster),
                    from: MemberIdentity(id: "z", incarnation: 5),
                    to: receiver,
                    hlc: hlc,
                    body: RequestVote(term: 1, isPreVote: true, lastEntry: .zero)
                )
            )
            let digest = ContentDigest.fieldValue(of: body)
            let response: PeerHTTPResponse = try cluster.wait { done in
                running.replica.handleRPC(path: PeerPath.vote, body: body, digest: digest, respond: done)
            }
            if case .malformed(let reason) = response { XCTFail(reason) }
            let stamp = try stamp(of: "hello", to: cluster.nodes[0], in: cluster)
            XCTAssertEqual(stamp > hlc, isFollowed, "\(milliseconds) ms ahead")
        }
    }
}
