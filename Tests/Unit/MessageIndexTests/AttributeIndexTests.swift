import Foundation
import TandemBroker
import TandemRaft
import TandemSimulatedDisk
import TandemStorage
import XCTest

@testable import TandemMessageIndex

final class AttributeIndexTests: XCTestCase {
    private typealias Attributes = [ExactText: ExactText]

    private var directory: String = ""

    override func setUpWithError() throws {
        directory = FileManager.default.temporaryDirectory.path + "/tandem-view-\(UInt64.random(in: 0 ... .max))"
        try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
    }

    override func tearDownWithError() throws { try FileManager.default.removeItem(atPath: directory) }

    private func open() -> MessageIndexStore { MessageIndexStore.open(path: directory + "/view.db") { _ in true } }

    private func stored(_ name: ExactText, _ value: ExactText) -> ArraySlice<UInt8> {
        StoredFields.encodedAttribute(name: name, value: value)[...]
    }

    private func feed(
        _ store: MessageIndexStore,
        _ entries: ClosedRange<UInt64>,
        _ messages: [UInt64: Attributes] = [:]
    )
        throws
    {
        var batch = AttributeBatch(first: entries.lowerBound)
        for (index, attributes) in messages.sorted(by: { $0.key < $1.key }) {
            for (name, value) in attributes { batch.add(stored: stored(name, value), at: index) }
        }
        try store.feed([], attributes: batch, through: LogIndex(entries.upperBound), chain: ChainValue(1))
    }

    /// The runs of candidates that a scan would read, in ascending order.
    private func runs(
        _ store: MessageIndexStore,
        _ match: [ExactText: [ExactText]],
        in entries: ClosedRange<UInt64>,
        newestFirst: Bool = false
    ) throws -> [ClosedRange<UInt64>] {
        var search = AttributeSearch(match)
        var runs: [ClosedRange<UInt64>] = []
        var (first, last) = (entries.lowerBound, entries.upperBound)
        while first <= last {
            let matches = try store.find(&search, around: newestFirst ? last : first)
            let covered = (first...last).clamped(to: matches.entries)
            let run = matches.firstRun(in: covered, newestFirst: newestFirst)
            if let run {
                XCTAssertFalse(matches.rulesOut(run.lowerBound) || matches.rulesOut(run.upperBound))
                runs.append(run)
            }
            if newestFirst { last = (run ?? covered).lowerBound - 1 } else { first = (run ?? covered).upperBound + 1 }
        }
        return newestFirst ? runs.reversed() : runs
    }

    func testStoredHashAndPostingNeverChange() {
        let hash = AttributeHash(stored: stored("order", "40417"))
        XCTAssertEqual(hash.value, 0xA811_593C)
        XCTAssertEqual(hash.row, 0x13C)
        var posting = AttributePosting(hash, offset: 70)
        XCTAssertEqual(posting.bits, 0xA810_0046)
        posting.extendToGroup()
        XCTAssertEqual(posting.bits, 0xA811_0046)
    }

    func testPayloadAndFilterHaveTheSameBytesForAnAttribute() throws {
        var draft = Draft(sender: "alice", recipient: "bob", content: "hello")
        draft.attributes = ["a": "", "name": "Zoe\u{308}"]
        var visited: [[UInt8]] = []
        let message = try IndexedMessage(payload: Command.unstampedPayload(of: draft), id: 7) {
            visited.append(Array($0))
        }
        XCTAssertEqual(message, IndexedMessage(id: 7, sender: "alice", recipient: "bob"))
        XCTAssertEqual(visited, [Array(stored("a", "")), Array(stored("name", "Zoe\u{308}"))])
    }

    func testRareValueIsFoundInMemoryAndInFilesAndAcrossTables() throws {
        var store = open()
        let wanted: [UInt64] = [1, 65_536, 65_537, 140_000]
        let expected = wanted.map { $0...$0 }
        try feed(store, 1...140_000, Dictionary(uniqueKeysWithValues: wanted.map { ($0, ["order": "17"]) }))
        for isReopened in [false, true] {
            if isReopened {
                try store.close()
                store = open()
            }
            XCTAssertEqual(try runs(store, ["order": ["17"]], in: 1...140_000), expected)
            XCTAssertEqual(try runs(store, ["order": ["17"]], in: 1...140_000, newestFirst: true), expected)
            XCTAssertEqual(try runs(store, ["order": ["18"]], in: 1...140_000), [])
            XCTAssertEqual(try runs(store, ["order": ["17"], "kind": ["paid"]], in: 1...140_000), [])
        }
    }

    func testFrequentValueTakesOnePostingForEachGroupExceptInBlocks() {
        let hash = AttributeHash(stored: stored("kind", "paid"))
        for (isInBlock, expected) in [(false, 10), (true, 640)] {
            var table = AttributeTable(startingAt: 1)
            for index in UInt64(1)...640 {
                table.extend(toward: index)
                for _ in 0..<2 { table.add(hash, isInBlock: isInBlock) }
            }
            XCTAssertEqual(table.postingCount, expected)
        }
    }

    func testEntriesThatASnapshotSkippedStayCandidates() throws {
        let store = open()
        try feed(store, 101...200)
        try feed(store, 501...600)
        let expected: [ClosedRange<UInt64>] = [1...100, 201...500, 601...700]
        XCTAssertEqual(try runs(store, ["order": ["17"]], in: 1...700), expected)
        try store.write()
        XCTAssertEqual(try runs(store, ["order": ["17"]], in: 1...700, newestFirst: true), expected)
    }

    func testFileWithoutAttributeTablesIsKeptAndExtended() throws {
        var store = open()
        try store.feed([], through: 100, chain: ChainValue(1))
        try store.close()
        store = open()
        XCTAssertEqual(try runs(store, ["order": ["17"]], in: 1...100), [1...100])
        // This reader connects before the SQL tables exist.
        try store.feed([IndexedMessage(id: 150, sender: "a", recipient: "b")], through: 200, chain: ChainValue(1))
        try store.write()
        let query = IndexQuery(recipient: "b", sender: nil, after: 0, through: 200, limit: 1)
        XCTAssertEqual(try store.search(query).ids, [150])
        try feed(store, 201...300, [250: ["order": "17"]])
        try store.write()
        XCTAssertEqual(try runs(store, ["order": ["17"]], in: 1...300), [1...200, 250...250])
        XCTAssertEqual(store.corruptionCount, 0)
    }

    func testNoMatchIsRuledOutThroughWritesShardsAndRestarts() throws {
        var random = SeededGenerator(seed: 1)
        var store = open()
        var messages: [UInt64: Attributes] = [:]
        var last: UInt64 = 0
        func value(below bound: Int) -> ExactText { ExactText("\(Int.random(in: 0..<bound, using: &random))") }
        for round in 0..<24 {
            let entries = (last + 1)...(last + UInt64.random(in: 1...(round % 8 == 0 ? 90_000 : 500), using: &random))
            var added: [UInt64: Attributes] = [:]
            for _ in 0..<100 {
                added[.random(in: entries, using: &random)] = ["kind": value(below: 3), "order": value(below: 200)]
            }
            try feed(store, entries, added)
            messages.merge(added) { $1 }
            last = entries.upperBound
            switch Int.random(in: 0..<5, using: &random) {
            case 0: try store.write()
            case 1: try store.startShard()
            case 2:
                try store.close()
                store = open()
            default: break
            }
            var match: [ExactText: [ExactText]] = ["order": [value(below: 200), value(below: 200)]]
            if round % 2 == 0 { match["kind"] = [value(below: 3)] }
            let range = UInt64.random(in: 1...last, using: &random)...last
            let found = try runs(store, match, in: range, newestFirst: round % 3 == 0)
            for (index, attributes) in messages where range.contains(index) {
                let isMatch = attributes.count { match[$0.key]?.contains($0.value) == true } == match.count
                if isMatch { XCTAssertTrue(found.contains { $0.contains(index) }, "round \(round), entry \(index)") }
            }
        }
    }
}
