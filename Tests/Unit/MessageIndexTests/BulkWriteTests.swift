import Foundation
import TandemBroker
import TandemRaft
import XCTest

@testable import TandemMessageIndex

final class BulkWriteTests: XCTestCase {
    private let directory = FileManager.default.temporaryDirectory.path + "/tandem-bulk-\(UUID())"

    override func setUpWithError() throws {
        try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
    }

    override func tearDownWithError() throws { try FileManager.default.removeItem(atPath: directory) }

    /// The first write numbers its names in bulk. The second looks them up, and adds others.
    func testEveryListSurvivesWritesOfSeveralStatements() throws {
        let names = ["Zo\u{EB}", "Zoe\u{308}"] + (0..<3 * BulkInsert.rowsPerStatement).map { "user-\($0)" }
        let messages = (1...2000).map { id in
            let count = id <= 1000 ? 2 * BulkInsert.rowsPerStatement : names.count
            return IndexedMessage(id: UInt64(id), sender: names[id * id % count], recipient: names[id * 7 % count])
        }
        let store = MessageIndexStore.open(path: directory + "/view.db") { _ in true }
        for last in [1000, 2000] {
            try store.feed(Array(messages[..<last]), through: LogIndex(UInt64(last)), chain: .empty, isBurst: true)
            try store.write()
        }
        func ids(recipient: String? = nil, sender: String? = nil) throws -> [UInt64] {
            try store.search(IndexQuery(recipient: recipient, sender: sender, after: 0, through: 2000, limit: 2000)).ids
        }
        for name in names {
            XCTAssertEqual(try ids(recipient: name), messages.filter { $0.recipient == ExactText(name) }.map(\.id))
            XCTAssertEqual(try ids(sender: name), messages.filter { $0.sender == ExactText(name) }.map(\.id))
        }
        try store.close()
    }

    /// Returns a block with one short message for each id. No two consecutive messages share a name.
    private func block(of ids: ClosedRange<UInt64>, at entry: UInt64) throws -> IndexedBlock {
        let drafts = (0..<3).map { Draft(sender: "s\($0)", recipient: "r\($0)", content: "") }
        let payloads = drafts.map { Command.unstampedPayload(of: $0) }
        var carry = Carry(ids: ids)
        carry.items = ids.map { Carry.Item(id: $0, payload: payloads[Int($0 % 3)]) }
        return try IndexedBlock(payload: carry.payload, at: entry)
    }

    func testBlocksStayInMemoryDuringABurstAndAreWrittenAfterIt() throws {
        let store = MessageIndexStore.open(path: directory + "/view.db") { _ in true }
        let large = try block(of: 1...33_000, at: 40_001)
        XCTAssertGreaterThan(large.sliceCount, 1 << 16)
        try store.feed([], blocks: [large], through: LogIndex(40_001), chain: .empty, isBurst: true)
        try store.feed([], through: LogIndex(40_002), chain: .empty, isBurst: true)
        XCTAssertEqual(store.writtenPosition, .start)
        try store.feed([], through: LogIndex(40_003), chain: .empty)
        XCTAssertEqual(store.writtenPosition.index, LogIndex(40_002))
        XCTAssertEqual(store.shards.count, 1)
        try store.close()
    }

    func testLargeBurstEndsItsShardAndStaysSearchableAfterARestart() throws {
        let burst: UInt64 = 1 << 19
        let last = burst + 2
        let rare = [1, burst, burst + 1]
        let messages = (1...last).map { id in
            IndexedMessage(id: id, sender: "alice", recipient: rare.contains(id) ? "rare" : "usual")
        }
        let query = IndexQuery(recipient: "rare", sender: nil, after: 0, through: last, limit: 10)
        let store = MessageIndexStore.open(path: directory + "/view.db") { _ in true }
        try store.feed(messages.dropLast(2), through: LogIndex(burst), chain: .empty, isBurst: true)
        try store.feed(messages.suffix(2), through: LogIndex(last), chain: .empty)
        XCTAssertEqual(store.shards.map(\.start), [.zero, LogIndex(burst)])
        XCTAssertEqual(try store.search(query).ids, rare)
        try store.write()
        try store.close()

        let reopened = MessageIndexStore.open(path: directory + "/view.db") { _ in true }
        XCTAssertEqual(try reopened.search(query).ids, rare)
        try reopened.close()
    }
}
