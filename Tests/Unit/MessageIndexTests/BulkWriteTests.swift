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
