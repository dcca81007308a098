import Foundation
import HTTPTypes
import TandemBroker
import TandemHTTPTransport
import TandemMessageQueries
import TandemRaft
import TandemReplica
import TandemStorage
import XCTest

@testable import TandemNodeRuntime

final class ReplicationFormatTests: XCTestCase {
    func testReplicatedMessageIsUnchangedByEncodingAndDecoding() throws {
        let cluster = try LocalCluster(2)
        defer { XCTAssertNoThrow(try cluster.tearDown()) }
        try cluster.startAll()
        let primary = try cluster.primary()
        let content = "e\u{301} \"\\\n\0\u{2028}😀"
        _ = try cluster.send(content, to: primary, recipient: "zoë", copies: 2)
        let last = try XCTUnwrap(primary.running).directory.log.summary.last.index.rawValue
        func message(on node: LocalCluster.Node) throws -> Message {
            _ = try cluster.read(from: node)
            let reader = try XCTUnwrap(node.running?.replica.reader)
            let query = MessageQuery(after: 0, through: last, limit: 1)
            return try XCTUnwrap(cluster.wait { reader.page(query, completion: $0) }.get().messages.first)
        }
        let replicated = try message(on: XCTUnwrap(cluster.nodes.first { $0.id != primary.id }))
        XCTAssertEqual(Array(replicated.content.utf8), Array(content.utf8))
        var served: [UInt8] = []
        served.append(json: replicated)
        for json in try [JSONEncoder().encode(message(on: primary)), JSONEncoder().encode(replicated), Data(served)] {
            XCTAssertEqual(try JSONDecoder().decode(Message.self, from: json), replicated)
        }
    }
}
