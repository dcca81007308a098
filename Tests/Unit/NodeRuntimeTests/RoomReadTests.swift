import TandemBroker
import TandemMessageQueries
import TandemRaft
import TandemReplica
import TandemRetention
import TestSelection
import XCTest

@testable import TandemNodeRuntime

/// A participant's reads together with rooms, on a real node.
final class RoomReadTests: XCTestCase {
    private var cluster: LocalCluster!
    private var replica: NodeRuntime!

    override func setUpWithError() throws {
        cluster = try LocalCluster(1)
        try cluster.startAll()
        replica = try XCTUnwrap(cluster.primary().running?.replica)
    }

    override func tearDownWithError() throws { try cluster?.tearDown() }

    /// Returns the last id.
    @discardableResult
    private func send(to recipients: [String], bytes: Int = 1) throws -> UInt64 {
        let replica: NodeRuntime = replica
        let drafts = recipients.map { Draft(sender: "b", recipient: $0, content: String(repeating: "x", count: bytes)) }
        let payloads = Command.unstampedPayloads(of: drafts)
        let count = replica.status.messageCount + UInt64(drafts.count)
        _ = try cluster.wait { replica.propose(payloads, copies: 1, hold: .seconds(5), completion: $0) }
        return try cluster.eventually("the messages are stored") { () -> UInt64? in
            let status = replica.status
            return status.messageCount == count ? status.appliedIndex : nil
        }
    }

    /// Follows the pages as a client does, and returns the recipients, or "gap" where it is told of one.
    private func catchUp(rooms: [ExactText], after: UInt64, limit: Int) throws -> [String] {
        var filter = MessageFilter()
        (filter.participants, filter.recipients) = (["a"], rooms)
        var query = MessageQuery(filter, after: after, through: replica.status.appliedIndex, limit: limit)
        (query.excess, query.endsBeforeGap) = (.reportedAsGap, true)
        var events: [String] = []
        while true {
            let page = try replica.reader.readPage(query)
            if page.forgottenThrough == nil {
                events += page.messages.map(\.recipient)
            } else if events.last != "gap" {
                // Compaction may extend the gap between two pages.
                events.append("gap")
            }
            guard page.more || page.forgottenThrough != nil else { return events }
            query.after = page.forgottenThrough ?? page.scannedThrough
        }
    }

    func testOnlyTheLossesOfTheNamedRoomsCauseAGap() throws {
        try skipUnlessExhaustive()
        let position = try send(to: ["room quiet"])
        try send(to: ["room full", "a", "room full", "room full", "room quiet"])
        for _ in 0..<20 { try send(to: Array(repeating: "room busy", count: 20), bytes: 4096) }
        var rule = RetentionRule(name: "rooms", recipient: "room ", isPrefix: true)
        rule.limits.maxMessages = 2
        let replica: NodeRuntime = replica
        XCTAssertEqual(try cluster.wait { [rule] in replica.retain(.setRule(rule), completion: $0) }, .set)
        try cluster.eventually("the busy room is compacted") { () -> Bool? in
            guard let contents = try? replica.reader.snapshot().contents else { return nil }
            let isQuietKnown = replica.reader.lastRemoved(matching: .init(recipient: "room quiet"), in: contents) == 0
            return contents.lastRemoved(for: "room busy") > position + 300 && isQuietKnown ? true : nil
        }
        for limit in [1, 100] {
            XCTAssertEqual(try catchUp(rooms: [], after: position, limit: limit), ["a"])
            XCTAssertEqual(try catchUp(rooms: ["room quiet"], after: position, limit: limit), ["a", "room quiet"])
            XCTAssertEqual(
                try catchUp(rooms: ["room full", "room quiet"], after: position, limit: limit),
                ["gap", "a", "room full", "room full", "room quiet"]
            )
        }
    }

    func testAPrefixWithManyNamesIsLookedUpIfItsMessagesAreRare() throws {
        try skipUnlessExhaustive()
        let rooms = (0..<5 * IndexPlan.namesMax).map { "room \($0)" }
        for start in stride(from: 0, to: rooms.count, by: 640) { try send(to: Array(rooms[start..<start + 640])) }
        // A scan of these would exceed the budget of a page.
        for _ in 0..<40 { try send(to: ["other"], bytes: 1 << 20) }
        let last = try send(to: ["a"])
        try cluster.eventually("the index is complete") { [replica] () -> Bool? in
            replica?.reader.indexer?.position.rawValue ?? 0 >= last ? true : nil
        }
        var filter = MessageFilter()
        (filter.participants, filter.recipientPrefix) = (["a"], "room ")
        let page = try replica.reader.readPage(
            MessageQuery(filter, after: 0, through: last, order: .descending, limit: 9)
        )
        XCTAssertEqual(page.messages.map(\.recipient), ["a"] + rooms.suffix(8).reversed())
    }
}
