import Dispatch
import TandemBroker
import TandemMessageQueries
import TandemReplica
import XCTest

@testable import TandemNodeRuntime

/// Lists by attribute alone, beside other reads on a real node.
final class AttributeScanTests: XCTestCase {
    func testScansNeitherWaitForSubscribersNorDelayOtherReads() throws {
        let cluster = try LocalCluster(1)
        defer { XCTAssertNoThrow(try cluster.tearDown()) }
        try cluster.startAll()
        let node = try cluster.primary()
        _ = try cluster.send("x", to: node)
        let replica = try XCTUnwrap(node.running?.replica)
        let list = MessageQuery(after: 0, through: replica.status.appliedIndex, limit: 10)
        var scan = list
        scan.filter.match = ["kind": ["rare"]]
        scan.isScan = true

        // Each of these reads keeps its thread until the test ends.
        let gate = DispatchSemaphore(value: 0)
        let readCount = 4
        defer { for _ in 0..<2 * readCount { gate.signal() } }
        for _ in 0..<readCount { replica.reader.read(forFollower: true, { _ in }, { gate.wait() }) }
        XCTAssertFalse(try cluster.wait { [scan] in replica.reader.page(scan, completion: $0) }.get().more)
        for _ in 0..<readCount { replica.reader.page(scan) { _ in gate.wait() } }
        XCTAssertFalse(try cluster.wait { replica.reader.page(list, completion: $0) }.get().more)
    }
}
