import TandemBroker
import TandemRaft
import TandemReplica
import XCTest

@testable import TandemNodeRuntime

final class RevocationTests: XCTestCase {
    private var cluster: LocalCluster?

    override func tearDownWithError() throws { try cluster?.tearDown() }

    private func makeCluster(_ count: Int, witness: Bool = false) throws -> LocalCluster {
        let cluster = try LocalCluster(count, witness: witness)
        (self.cluster, cluster.checksTokens) = (cluster, true)
        return cluster
    }

    func testANodeThatRestartsAloneKnowsTheRevocationsInItsLog() throws {
        let cluster = try makeCluster(2, witness: true)
        try cluster.startAll()
        XCTAssertEqual(try cluster.revoke(.bob), .set)
        try cluster.eventually("every node has the revocation") {
            cluster.replicas.allSatisfy { $0.revocations.list.entries == [.bob] } ? true : nil
        }
        try cluster.stopAll()
        for node in cluster.nodes {
            // As after a crash, these nodes no longer know that the entry is committed.
            if node.id != "a" { try FileManager.default.removeItem(atPath: node.path + "/checkpoint") }
            let replica = try cluster.open(node)
            XCTAssertFalse(replica.revocations.isComplete)
            replica.start()
            try cluster.eventually("the log is read") { replica.revocations.isComplete ? true : nil }
            XCTAssertTrue(replica.revocations.revokes(issuer: "shop", subject: "bob", issuedAt: 100), "\(node.id)")
            try cluster.stop(node)
        }
    }
}

extension Revocation {
    static let bob = Revocation(issuer: "shop", subject: "bob", through: 100)
}

extension LocalCluster {
    func revoke(_ revocation: Revocation) throws -> DirectiveOutcome {
        let replica = try XCTUnwrap(primary().running?.replica)
        return try wait { replica.revoke(revocation, completion: $0) }
    }
}
