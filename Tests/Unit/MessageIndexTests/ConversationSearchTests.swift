import Foundation
import TandemBroker
import TandemRaft
import TandemSimulatedDisk
import XCTest

@testable import TandemMessageIndex

/// Searches for conversations in several files, in memory, and in carried blocks.
final class ConversationSearchTests: XCTestCase {
    private let directory = FileManager.default.temporaryDirectory.path + "/tandem-conversations-\(UUID())"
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

    private func feed(_ messages: some Collection<IndexedMessage>, blocks: [IndexedBlock] = []) throws {
        let last = (messages.map(\.id) + blocks.map(\.index)).max() ?? 0
        try store.feed(Array(messages), blocks: blocks, through: LogIndex(last), chain: .empty)
    }

    private func search(through: UInt64 = .max, floor: UInt64 = 0, stepsMax: Int = .max) throws -> ConversationSearch {
        var search = ConversationSearch(
            participant: "u:a",
            rooms: ["room"],
            partnerPrefix: "u:",
            markerPrefix: "seen:",
            through: through,
            now: now
        )
        (search.floor, search.stepsMax) = (floor, stepsMax)
        search.isDeleted = { $0 % 97 == 0 }
        _ = try store.find(&search, after: .zero)
        return search
    }

    /// The incoming and outgoing messages and the markers of each conversation.
    private func lists(of search: ConversationSearch) -> [String: [[UInt64]]] {
        var search = search
        let pairs = search.finish().map { ($0.name.text, [$0.incoming.ids, $0.outgoing.ids, $0.markers.ids]) }
        return Dictionary(uniqueKeysWithValues: pairs)
    }

    private func expectedLists(of messages: [IndexedMessage]) -> [String: [[UInt64]]] {
        func ids(from sender: String?, to recipient: String) -> [UInt64] {
            let matches = messages.filter {
                $0.recipient.text == recipient && $0.sender.text == sender ?? $0.sender.text
            }
            return matches.filter { $0.expires == nil && $0.id % 97 != 0 }.map(\.id).suffix(1000).reversed()
        }
        var lists = ["room": [ids(from: nil, to: "room"), [], ids(from: "u:a", to: "seen:room")]]
        for name in ["b", "c"] {
            let markers = ids(from: "u:a", to: "seen:\(name)")
            lists["u:\(name)"] = [ids(from: "u:\(name)", to: "u:a"), ids(from: "u:a", to: "u:\(name)"), markers]
        }
        return lists
    }

    /// Half of them are from one partner, which is more than a search keeps.
    private func randomMessages(count: UInt64) -> [IndexedMessage] {
        var random = SeededGenerator(seed: 127)
        let pairs = [
            ("u:a", "u:b"), ("u:c", "u:a"), ("u:a", "u:c"), ("u:b", "u:c"), ("u:a", "room"), ("u:c", "room"),
            ("u:a", "left room"), ("system", "u:a"), ("u:a", "seen:b"), ("u:a", "seen:room"), ("u:b", "seen:c"),
        ]
        return (1...count).map { id in
            let choice = Int.random(in: 0..<2 * pairs.count, using: &random)
            let (sender, recipient) = choice < pairs.count ? pairs[choice] : ("u:b", "u:a")
            return IndexedMessage(id: id, sender: sender, recipient: recipient, expires: id % 13 == 0 ? now : nil)
        }
    }

    func testFilesAndMemoryGiveTheNewestMessagesOfEachConversation() throws {
        let messages = randomMessages(count: 6000)
        for start in stride(from: 0, to: messages.count, by: 1500) {
            if start == 3000 { try store.startShard() } else { try store.write() }
            try feed(messages[start..<start + 1500])
        }
        XCTAssertEqual(lists(of: try search()), expectedLists(of: messages))
        XCTAssertEqual(lists(of: try search(through: 2000)), expectedLists(of: Array(messages[..<2000])))
    }

    private func block(of messages: [IndexedMessage], at entry: UInt64) throws -> IndexedBlock {
        var carry = Carry(ids: messages[0].id...messages[messages.count - 1].id)
        carry.items = messages.map { message in
            let draft = Draft(sender: message.sender.text, recipient: message.recipient.text, content: "")
            return Carry.Item(id: message.id, payload: Command.unstampedPayloads(of: [draft])[0])
        }
        return try IndexedBlock(payload: carry.payload, at: entry)
    }

    /// A new pass of compaction begins at the oldest message.
    func testOlderMessagesAreFoundIfTheyAreCarriedAfterNewerOnes() throws {
        let messages = randomMessages(count: 600).filter { $0.expires == nil }
        try feed([], blocks: [block(of: Array(messages[200...]), at: 601)])
        try feed([], blocks: [block(of: Array(messages[..<300]), at: 602)])
        XCTAssertEqual(lists(of: try search(floor: 600)), expectedLists(of: messages))
        try store.write()
        XCTAssertEqual(lists(of: try search(floor: 600)), expectedLists(of: messages))
    }

    func testCarriedMessagesAreFoundOnceWithoutTheirOriginals() throws {
        let messages = randomMessages(count: 600).filter { $0.expires == nil }
        for entry: UInt64 in [601, 602] {
            try feed([], blocks: [block(of: messages, at: entry)])
            XCTAssertEqual(lists(of: try search(floor: 600)), expectedLists(of: messages))
            try store.startShard()
            XCTAssertEqual(lists(of: try search(floor: 600)), expectedLists(of: messages))
        }
    }

    func testALongConversationTakesOneStepForEachRowAndManyPartnersEndTheSearch() throws {
        try feed((1...2560).map { IndexedMessage(id: $0, sender: "u:b", recipient: "u:a") })
        try store.write()
        XCTAssertEqual(try search().steps, 11)
        try feed((2561...3000).map { IndexedMessage(id: $0, sender: "u:\($0)", recipient: "u:a") })
        try store.write()
        XCTAssertEqual(lists(of: try search())["u:2999"], [[2999], [], []])
        XCTAssertTrue(try search(stepsMax: 400).isTooLarge)
    }
}
