import Foundation
import TandemBroker
import TandemRaft
import TandemSimulatedDisk
import TestSelection
import XCTest

@testable import TandemMessageIndex

/// Expiry, skipping and the row budget in index searches.
final class SearchTests: XCTestCase {
    private let now = Timestamp(millisecondsSinceEpoch: 1_800_000_000_000)

    func testExpiredRowsAreNotRead() throws {
        let store = try index(
            (1...10_000).map {
                IndexedMessage(id: $0, sender: "a", recipient: "inbox", expires: $0 == 5000 ? nil : now)
            }
        )
        for newestFirst in [false, true] {
            let matches = try store.search(query(store, sender: nil, newestFirst: newestFirst))
            XCTAssertEqual(matches.ids, [5000])
            XCTAssertLessThanOrEqual(matches.rowsRead, 2)
        }
    }

    func testSearchBySenderAndRecipientReadsFewRowsIfEitherNameIsRare() throws {
        for (sender, recipient) in [("a", "inbox"), ("z", "other")] {
            var records = (1...10_000).map { IndexedMessage(id: $0, sender: sender, recipient: recipient) }
            records[4999] = IndexedMessage(id: 5000, sender: "z", recipient: "inbox")
            let store = try index(records)
            for newestFirst in [false, true] {
                let matches = try store.search(query(store, sender: "z", newestFirst: newestFirst))
                XCTAssertEqual(matches.ids, [5000])
                XCTAssertLessThanOrEqual(matches.rowsRead, 4)
            }
        }
    }

    func testSearchesThatExhaustTheirRowBudgetResumeWithoutLoss() throws {
        try skipUnlessExhaustive()
        var random = SeededGenerator(seed: 16)
        var expected: [UInt64] = []
        let records = (1...20_000 as ClosedRange<UInt64>).map { id in
            let time = now.millisecondsSinceEpoch - 1 + UInt64.random(in: 0...2, using: &random)
            let expires = Bool.random(using: &random) ? Timestamp(millisecondsSinceEpoch: time) : nil
            let isMatch = Int.random(in: 0..<700, using: &random) == 0 || id > 19_990
            if isMatch, expires ?? .latest > now { expected.append(id) }
            let (sender, recipient) = isMatch ? ("z", "inbox") : id % 2 == 0 ? ("a", "inbox") : ("z", "other")
            return IndexedMessage(id: id, sender: sender, recipient: recipient, expires: expires)
        }
        let store = try index(Array(records.prefix(19_000)))
        try store.feed(records, through: 20_000, chain: .empty)
        for newestFirst in [false, true] {
            var query = query(store, sender: "z", newestFirst: newestFirst)
            query.rowBudget = 4
            var pages: [[UInt64]] = []
            while pages.count < 1000 {
                let matches = try store.search(query)
                pages.append(matches.ids)
                guard let last = matches.stoppedAt else { break }
                if newestFirst { query.through = last - 1 } else { query.after = last }
            }
            XCTAssertGreaterThan(pages.count, 1)
            XCTAssertEqual(pages.flatMap { $0 }, newestFirst ? expected.reversed() : expected)
        }
    }

    func testParticipantsMatchInFilesAndInMemory() throws {
        var random = SeededGenerator(seed: 2)
        // Searches in memory scan for a frequent name, and follow the lists of a rare one.
        let names = ["rare", "other"] + Array(repeating: ["a", "b", "c"], count: 15).joined()
        var pairs = (0..<3000).map { _ in (0..<2).map { _ in names[Int.random(in: names.indices, using: &random)] } }
        for position in [500, 2500] { pairs[position] = ["rare", "rare"] }
        let records = pairs.enumerated().map { IndexedMessage(id: UInt64($0 + 1), sender: $1[0], recipient: $1[1]) }
        let store = try index(Array(records.prefix(2000)))
        try store.feed(records, through: 3000, chain: .empty)
        let searches: [(participants: [String], recipients: [String]?)] = [
            (["a"], nil), (["rare"], nil), (["a", "b"], nil), (["a", "rare"], nil), (["a", "absent"], nil),
            (["a"], ["a", "b"]), (["rare"], ["other"]), (["absent"], ["rare"]), (["rare"], []),
        ]
        for (wanted, recipients) in searches {
            let positions = pairs.indices.filter {
                Set(wanted).isSubset(of: pairs[$0]) || recipients?.contains(pairs[$0][1]) == true
            }
            let expected = positions.map { UInt64($0 + 1) }
            for newestFirst in [false, true] {
                var query = query(store, sender: nil, newestFirst: newestFirst)
                query.recipients = recipients?.map { ExactText($0) }
                query.participants = wanted.map { ExactText($0) }
                for limit in [10, 3000] {
                    query.limit = limit
                    let ordered = newestFirst ? expected.reversed() : expected
                    XCTAssertEqual(try store.search(query).ids, Array(ordered.prefix(limit)), "\(wanted)")
                }
            }
        }
    }

    private func query(_ store: MessageIndexStore, sender: String?, newestFirst: Bool) -> IndexQuery {
        IndexQuery(
            recipient: "inbox",
            sender: sender,
            after: 0,
            through: store.position.index.rawValue,
            newestFirst: newestFirst,
            limit: 100,
            now: now
        )
    }

    private func index(_ records: [IndexedMessage]) throws -> MessageIndexStore {
        let directory = FileManager.default.temporaryDirectory.path + "/tandem-search-\(UUID())"
        try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
        let store = MessageIndexStore.open(path: directory + "/view.db") { _ in true }
        addTeardownBlock {
            try store.close()
            try FileManager.default.removeItem(atPath: directory)
        }
        try store.feed(records, through: LogIndex(UInt64(records.count)), chain: .empty)
        try store.write()
        return store
    }
}
