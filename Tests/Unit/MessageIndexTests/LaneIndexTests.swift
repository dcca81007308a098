import Foundation
import TandemBroker
import TandemRaft
import TandemSimulatedDisk
import TestSelection
import XCTest

@testable import TandemMessageIndex

/// Searches by lane and by several recipients, in two files and in memory.
final class LaneIndexTests: XCTestCase {
    private var random = SeededGenerator(seed: 52)

    func testSearchesAgreeWithAScanOfTheMessages() throws {
        try skipUnlessExhaustive()
        let records: [IndexedMessage] = messages(groups: 4)
        let store: MessageIndexStore = try index(records)
        for _ in 0..<150 {
            let (after, through) = range()
            let sender: String? = [nil, nil, "s1"][number(3)]
            let newestFirst: Bool = number(2) == 0
            let limit: Int = 1 + number(40)
            var query = IndexQuery(
                recipient: nil,
                sender: sender,
                after: after,
                through: through,
                newestFirst: newestFirst,
                limit: limit
            )
            query.lane = [nil, LaneKey.plain, lane(number(4))][number(3)]
            let mayOmitRecipients: Bool = query.lane?.isPlain == false && number(2) == 0
            query.recipients = mayOmitRecipients ? nil : (0...number(4)).map { _ in ExactText("r\(number(31))") }
            let expected: [UInt64] = records[Int(after)..<Int(through)].filter { record in
                guard query.recipients?.contains(record.recipient) != false else { return false }
                guard sender == nil || record.sender.text == sender else { return false }
                return query.lane == nil || query.lane == record.lane ?? .plain
            }.map(\.id)
            XCTAssertEqual(
                try store.search(query).ids,
                Array((newestFirst ? expected.reversed() : expected).prefix(limit))
            )
        }
    }

    func testEveryLaneIsFoundNoLaterThanItsFirstMessage() throws {
        try skipUnlessExhaustive()
        let records: [IndexedMessage] = messages(groups: 3000)
        let store: MessageIndexStore = try index(records)
        var filter = MessageFilter()
        filter.recipientPrefix = "r1"
        for _ in 0..<20 {
            let (after, through) = range()
            var search = LaneSearch(filter, after: after, limit: 200)
            try store.findLanes(&search, through: through)
            XCTAssertTrue(search.checked == through || search.isFull && search.checked > after)
            let firsts: [LaneKey: UInt64] = Dictionary(uniqueKeysWithValues: search.found.map { ($0.lane, $0.first) })
            XCTAssertTrue(firsts.values.allSatisfy { $0 > after && $0 <= search.checked })
            for record in records[Int(after)..<Int(search.checked)] where record.recipient.hasPrefix("r1") {
                if let lane = record.lane { XCTAssertLessThanOrEqual(firsts[lane] ?? .max, record.id) }
            }
        }
    }

    func testSearchForLanesSkipsTheGroupsOfOtherRecipients() throws {
        var records = (1...6000).map { IndexedMessage(id: $0, sender: "s", recipient: "other", lane: lane(Int($0))) }
        // One is in a file and one is in memory.
        for position in [1500, 5500] { records[position].recipient = "rare" }
        let store = try index(records)
        for (recipient, ids) in [("idle", []), ("rare", [1501, 5501])] as [(String, [UInt64])] {
            var search = LaneSearch(MessageFilter(recipient: recipient), after: 0, limit: 200)
            let messages = IndexQuery(recipient: recipient, sender: nil, after: 0, through: 6000, limit: 1)
            try search.run(in: store, near: messages)
            XCTAssertEqual(search.checked, 6000)
            XCTAssertEqual(search.found.map { $0.first }, ids)
            XCTAssertLessThanOrEqual(search.itemsRead, 2 * ids.count * LaneSummary.itemsMax)
        }
    }

    func testMessagesBehindAnotherGroupsBacklogAreFoundInFewRows() throws {
        var records: [IndexedMessage] = (1...6000).map {
            IndexedMessage(id: $0, sender: "s", recipient: "q", lane: lane(1))
        }
        records[3900].lane = lane(2)
        records[3901].lane = nil
        let store: MessageIndexStore = try index(records)
        for (lane, id) in [(lane(2), 3901 as UInt64), (.plain, 3902)] {
            var query = IndexQuery(recipient: "q", sender: nil, after: 0, through: 6000, limit: 9)
            query.lane = lane
            let matches: IndexMatches = try store.search(query)
            XCTAssertEqual(matches.ids, [id])
            XCTAssertLessThanOrEqual(matches.rowsRead, 4)
        }
    }

    func testPrefixListsNamesUpToTheLimit() throws {
        let store: MessageIndexStore = try index(messages(groups: 4))
        XCTAssertEqual(try store.names(withPrefix: "r2", after: 0, through: 6000, limit: 11)?.count, 11)
        XCTAssertNil(try store.names(withPrefix: "r2", after: 0, through: 6000, limit: 10))
        XCTAssertEqual(try store.names(withPrefix: "", after: 0, through: 6000, limit: 99)?.count, 33, "no lanes")
    }

    private func number(_ count: Int) -> Int { Int.random(in: 0..<count, using: &random) }

    private func range() -> (after: UInt64, through: UInt64) {
        let after: Int = number(6000)
        return (UInt64(after), UInt64(after + 1 + number(6000 - after)))
    }

    private func lane(_ group: Int) -> LaneKey { LaneKey(group: ExactText("g\(group)"), priority: UInt8(group % 10)) }

    private func messages(groups: Int) -> [IndexedMessage] {
        (1...6000).map { (id: UInt64) in
            let lane: LaneKey = number(3) == 0 ? .plain : lane(number(groups))
            return IndexedMessage(id: id, sender: "s\(number(3))", recipient: "r\(number(30))", lane: lane)
        }
    }

    private func index(_ records: [IndexedMessage]) throws -> MessageIndexStore {
        let directory: String = FileManager.default.temporaryDirectory.path + "/tandem-lanes-\(UUID())"
        try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
        let store = MessageIndexStore.open(path: directory + "/view.db") { _ in true }
        addTeardownBlock {
            try store.close()
            try FileManager.default.removeItem(atPath: directory)
        }
        for end in stride(from: 1000, through: 6000, by: 1000) {
            try store.feed(Array(records[..<end]), through: LogIndex(UInt64(end)), chain: .empty)
            if end == 2000 { try store.startShard() }
            if end <= 4000 { try store.write() }
        }
        return store
    }
}
