import Foundation
import TandemBroker
import TandemRaft
import TandemSimulatedDisk
import XCTest

@testable import TandemMessageIndex

/// Searches for recipients in several files, in memory, and in carried blocks.
final class LatestSearchTests: XCTestCase {
    private let directory = FileManager.default.temporaryDirectory.path + "/tandem-recipients-\(UUID())"
    private let now = Timestamp(millisecondsSinceEpoch: 1_800_000_000_000)
    private var store: MessageIndexStore!

    override func setUpWithError() throws {
        try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
        store = MessageIndexStore.open(path: directory + "/view.db") { _ in true }
    }

    override func tearDownWithError() throws {
        try store.close()
        try FileManager.default.removeItem(atPath: directory)
    }

    private func feed(_ messages: [IndexedMessage], blocks: [IndexedBlock] = []) throws {
        let last = (messages.map(\.id) + blocks.map(\.index)).max() ?? 0
        try store.feed(messages, blocks: blocks, through: LogIndex(last), chain: .empty)
    }

    private func search(_ prefix: ExactText, after: ExactText = "", count: Int, floor: UInt64 = 0) throws
        -> LatestSearch
    {
        let bounds = LatestSearch.Bounds(through: 1 << 40, floor: floor, now: now) { _ in false }
        var search = LatestSearch(prefix: prefix, after: after, count: count, within: bounds)
        _ = try store.find(&search, after: .zero)
        return search
    }

    private func assertPages(match messages: [IndexedMessage], floor: UInt64 = 0, line: UInt = #line) throws {
        let latest = Dictionary(messages.map { ($0.recipient, $0.id) }, uniquingKeysWith: max)
        for (prefix, count): (ExactText, Int) in [("", 7), ("", 1000), ("b", 1), ("é1", 5), ("\u{1}", 9), ("z", 9)] {
            var pages = [try search(prefix, count: count, floor: floor)]
            while let last = pages.last?.last {
                XCTAssertTrue(last.hasPrefix(prefix), line: line)
                pages.append(try search(prefix, after: last, count: count, floor: floor))
            }
            let expected = latest.filter { $0.key.hasPrefix(prefix) }.sorted { $0.key < $1.key }
            let candidates = expected.map { LatestSearch.Candidate(name: $0.key, id: $0.value) }
            XCTAssertEqual(pages.flatMap(\.candidates), candidates, "\(prefix)", line: line)
            XCTAssertTrue(pages.allSatisfy { $0.candidates.count <= count }, line: line)
        }
    }

    /// Some names only send, and lanes add internal ones.
    private func messages(_ ids: ClosedRange<UInt64>, using random: inout SeededGenerator) -> [IndexedMessage] {
        func name(below limit: Int) -> String {
            let stems = ["a", "b", "é", "e\u{301}", "names that share their first 16 bytes "]
            return "\(stems[Int.random(in: stems.indices, using: &random)])\(Int.random(in: 0..<limit, using: &random))"
        }
        return ids.map { id in
            let lane = id % 9 == 0 ? LaneKey(group: "group", priority: 1) : .plain
            return IndexedMessage(id: id, sender: name(below: 60), recipient: name(below: 40), lane: lane)
        }
    }

    private func block(of messages: [IndexedMessage], at entry: UInt64) throws -> IndexedBlock {
        var carry = Carry(ids: messages[0].id...messages[messages.count - 1].id)
        carry.items = messages.map { message in
            let draft = Draft(sender: message.sender.text, recipient: message.recipient.text, content: "")
            return Carry.Item(id: message.id, payload: Command.unstampedPayloads(of: [draft])[0])
        }
        return try IndexedBlock(payload: carry.payload, at: entry)
    }

    func testFilesAndMemoryGiveTheLastIDOfEachRecipient() throws {
        var random = SeededGenerator(seed: 1)
        var all: [IndexedMessage] = []
        for round: UInt64 in 0..<9 {
            if round % 4 == 2 { try store.write() } else if round % 4 == 3 { try store.startShard() }
            let start: UInt64 = round * 60
            let added = messages(start + 1...start + 60, using: &random)
            try feed(added)
            all += added
            try assertPages(match: all)
        }
    }

    /// A new pass of compaction begins at the oldest message.
    func testCarriedMessagesReplaceTheirOriginalsInAnyOrder() throws {
        var random = SeededGenerator(seed: 2)
        let originals = messages(1...600, using: &random)
        try feed(originals)
        let kept = originals.filter { $0.id % 3 == 0 }
        try feed([], blocks: [block(of: Array(kept[80...]), at: 601), block(of: Array(kept[..<120]), at: 602)])
        try assertPages(match: kept, floor: 600)
        try store.write()
        try assertPages(match: kept, floor: 600)
        let later = messages(603...700, using: &random)
        try feed(later)
        try assertPages(match: kept + later, floor: 600)
    }

    func testASearchEndsAmongManyNamesWithoutMessages() throws {
        let count = UInt64(LatestSearch.namesMax)
        try feed((1...count).map { IndexedMessage(id: $0, sender: "s", recipient: "a\($0)", expires: now) })
        try feed([IndexedMessage(id: count + 1, sender: "s", recipient: "b")])
        for isWritten in [false, true] {
            if isWritten { try store.write() }
            let first = try search("", count: 10)
            XCTAssertEqual(first.candidates, [])
            let second = try search("", after: XCTUnwrap(first.last), count: 10)
            XCTAssertEqual(second.candidates, [.init(name: "b", id: count + 1)])
            XCTAssertNil(second.last)
        }
    }
}
