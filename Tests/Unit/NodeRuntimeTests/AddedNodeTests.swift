import Glibc
import HTTPTypes
import Synchronization
import TandemAPI
import TandemBroker
import TandemHTTPClient
import TandemHTTPServer
import TandemRaft
import TandemReplica
import TandemSimulatedDisk
import TandemStorage
import XCTest

@testable import TandemNodeRuntime

/// A node that an operator added to a cluster, but whose own join request does not succeed.
final class AddedNodeTests: XCTestCase {
    private let cluster = ClusterID(high: 3, low: 4)

    func testJoiningNodeAdoptsClusterOnceAnRPCAddressesItsIncarnation() throws {
        try withNode(joining: JoinRequest(urls: ["http://127.0.0.1:1"], kind: .voter)) { replica, directory in
            XCTAssertTrue(try isUnavailable(replica, heartbeatTo: "d", 255))
            waitUntilItBelongs(directory)
            XCTAssertFalse(directory.identity.isWitness)
        }
    }

    /// The cluster must have removed the former member, or it would not address the new incarnation.
    func testRejoiningNodeAdoptsClusterOnceAnRPCAddressesItsNewIncarnation() throws {
        let joinRequest = JoinRequest(urls: ["http://127.0.0.1:1"], kind: .voter, replacesSameName: true)
        try withNode(joining: joinRequest) { replica, directory in
            XCTAssertTrue(try isUnavailable(replica, heartbeatTo: "d", 255))
            waitUntilItBelongs(directory)
        }
    }

    func testJoiningNodeReportsRevocationsAsIncompleteUntilItHasTheLog() throws {
        try withNode(joining: JoinRequest(urls: ["http://127.0.0.1:1"], kind: .voter)) { replica, _ in
            XCTAssertTrue(try isUnavailable(replica, heartbeatTo: "d", 255))
            waitUntil { replica.status.role == .follower }
            XCTAssertFalse(replica.revocations.isComplete)
        }
    }

    func testJoiningWitnessPersistsItsKind() throws {
        try withNode(joining: JoinRequest(urls: ["http://127.0.0.1:1"], kind: .witness)) { replica, directory in
            XCTAssertTrue(try isUnavailable(replica, heartbeatTo: "d", 255))
            waitUntilItBelongs(directory)
            XCTAssertTrue(directory.identity.isWitness)
        }
    }

    func testRejectedJoiningNodeRetriesWithoutAdoptingCluster() throws {
        try withServer(answering: .unprocessableContent) { server in
            try withNode(joining: JoinRequest(urls: [server.url], kind: .voter)) { replica, directory in
                XCTAssertTrue(try isUnavailable(replica, heartbeatTo: "d", 255))
                let asked = server.questions.count
                waitUntil { server.questions.count >= asked + 2 }
                XCTAssertNil(directory.identity.cluster)
            }
        }
    }

    /// The cluster may need the node's vote to elect a primary. But it may address the node before the change is
    /// committed, and if the change never commits, the node must request to join again.
    func testJoiningNodeAdoptsAClusterThatHasNoPrimaryAndKeepsRequestingToJoin() throws {
        let server = try MembersServer(of: cluster) { _ in Response(status: .serviceUnavailable) }
        defer { server.stop() }
        try withNode(joining: JoinRequest(urls: [server.url], kind: .voter)) { replica, directory in
            XCTAssertTrue(try isUnavailable(replica, heartbeatTo: "d", 255))
            waitUntilItBelongs(directory)
            let asked = server.questions.count
            waitUntil { server.questions.count > asked }
            XCTAssertEqual(server.questions.last?.url, "http://d:1")
        }
    }

    /// The change that added the node was never committed, and its log is empty, so it joins as a new node.
    func testNodeUnknownToItsClusterRequestsToJoinAgain() throws {
        try withServer(answering: .unprocessableContent) { server in
            try withNode(joining: JoinRequest(urls: [server.url], kind: .voter), of: cluster) { _, _ in
                waitUntil { server.questions.count >= 1 }
                XCTAssertEqual(server.questions, [.init(id: "d", url: "http://d:1", incarnation: "00000000000000ff")])
            }
        }
    }

    /// A backup with `--not-primary reject` responds with 421. It or another node may be the primary later.
    func testJoinIsRetriedAfterNotPrimaryResponse() throws {
        guard case .unavailable = ServerLifecycleShell.reply(.misdirectedRequest, []) else { return XCTFail("final") }
    }

    /// The node is an initial member of a cluster, and waits for the bootstrap.
    func testNodeWithoutJoinRequestDoesNotAdoptCluster() throws {
        try withNode(joining: nil) { replica, directory in
            XCTAssertTrue(try isUnavailable(replica, heartbeatTo: "d", 255))
            XCTAssertNil(directory.identity.cluster)
        }
    }

    // MARK: Helpers

    private func withServer(
        answering status: HTTPResponse.Status,
        _ body: (MembersServer) throws -> Void
    ) throws {
        let server = try MembersServer(of: cluster) { _ in Response(status: status) }
        defer { server.stop() }
        try body(server)
    }

    private func waitUntil(line: UInt = #line, _ condition: () -> Bool) {
        let end = Clocks.monotonic() + .seconds(15)
        while !condition(), Clocks.monotonic() < end { usleep(2000) }
        XCTAssertTrue(condition(), "not within 15 s", line: line)
    }

    private func withNode(
        joining: JoinRequest?,
        of cluster: ClusterID? = nil,
        _ body: (NodeRuntime, DataDirectory) throws -> Void
    ) throws {
        let directory = try DataDirectory.open(
            on: FaultyDisk(seed: 1),
            node: "d",
            incarnation: Incarnation(255),
            settings: StorageSettings()
        )
        if let cluster { try directory.adopt(cluster: cluster, bootstrap: nil) }
        let client = HTTPClient(name: "added")
        defer { client.close() }
        var configuration = NodeConfiguration(id: "d", url: "http://d:1", members: [], joining: joining, seed: 1)
        configuration.checksTokens = true
        if joining == nil {
            let listed = [("c", "http://127.0.0.1:1"), ("d", "http://d:1")]
            configuration.members = listed.map { ListedMember(id: NodeID($0), kind: .voter, url: $1) }
        }
        let replica = NodeRuntime(
            configuration: configuration,
            directory: directory,
            store: nil,
            client: client,
            logger: LocalCluster.logger,
            onFailure: { reason in XCTFail(reason) }
        )
        replica.start()
        defer { replica.stop() }
        try body(replica, directory)
    }

    private func waitUntilItBelongs(_ directory: DataDirectory) {
        waitUntil { directory.identity.cluster != nil }
        XCTAssertEqual(directory.identity.cluster, cluster)
    }

    /// Sends the replica a heartbeat for this identity, and returns whether it responds as unavailable.
    private func isUnavailable(_ replica: NodeRuntime, heartbeatTo node: NodeID, _ incarnation: UInt64) throws -> Bool {
        let envelope = RequestEnvelope(
            cluster: cluster,
            from: MemberIdentity(id: "a", incarnation: Incarnation(1)),
            to: MemberIdentity(id: node, incarnation: Incarnation(incarnation)),
            hlc: .zero,
            body: ReplicateBody()
        )
        let body = try WireJSON.encode(envelope)
        let answered = expectation(description: "an answer")
        let response = Mutex<PeerHTTPResponse?>(nil)
        let digest = ContentDigest.fieldValue(of: body)
        replica.handleRPC(path: PeerPath.replicate, body: body, digest: digest) { given in
            response.withLock { $0 = given }
            answered.fulfill()
        }
        wait(for: [answered], timeout: 15)
        if case .unavailable = response.withLock({ $0 }) { return true }
        return false
    }
}
