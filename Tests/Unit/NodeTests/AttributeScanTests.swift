import Dispatch
import TandemBroker
import TandemMessageQueries
import TandemRaft
import TandemReplica
import TandemStateMachine
import XCTest

@testable import TandemNode

/// Lists with attributes and no names, which may be cheap or may scan a long way.
final class AttributeScanTests: XCTestCase {
    private var cluster: LocalCluster!

    override func tearDownWithError() throws { try cluster?.tearDown() }

    func testOnlyALongScanQueuesBehindFollowers() throws {
        cluster = try LocalCluster(1)
        try cluster.startAll()
        let replica = try XCTUnwrap(cluster.primary().running?.replica)
        for kind in ["rare"] + repeatElement("usual", count: 8) + ["rare"] {
            var draft = Draft(sender: "s", recipient: "r", content: "text")
            draft.attributes = ["kind": kind]
            let payloads = Command.unstampedPayloads(of: Array(repeating: draft, count: kind == "rare" ? 1 : 1000))
            _ = try cluster.wait { replica.propose(payloads, copies: 1, hold: .seconds(5), completion: $0) }
        }
        try cluster.eventually("the messages are applied") { replica.status.messageCount == 8002 ? true : nil }
        func page(kind: ExactText, limit: Int) throws -> QueryResult {
            var filter = MessageFilter()
            filter.match = ["kind": [kind]]
            let last = replica.status.appliedIndex
            var query = MessageQuery(filter, after: 0, through: last, order: .descending, limit: limit)
            query.isForFollower = true
            query.triesBriefScan = true
            return try cluster.wait { [query] in replica.reader.page(query, completion: $0) }.get()
        }
        XCTAssertEqual(try page(kind: "rare", limit: 10).messages.count, 2)
        XCTAssertTrue(try page(kind: "rare", limit: 1).hasFurtherMatch)

        let follower = DispatchSemaphore(value: 0)
        defer { follower.signal() }
        replica.reader.read(forFollower: true, { _ in }, { follower.wait() })
        XCTAssertEqual(try page(kind: "usual", limit: 10).messages.count, 10)
    }
}
