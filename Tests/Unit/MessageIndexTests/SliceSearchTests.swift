import Foundation
import TandemBroker
import TandemRaft
import TandemSimulatedDisk
import XCTest

@testable import TandemMessageIndex

/// Searches for carried messages whose blocks are in three files, in memory, or not indexed yet.
final class SliceSearchTests: XCTestCase {
    private static let lastID: UInt64 = 600

    private let directory = FileManager.default.temporaryDirectory.path + "/tandem-slices-\(UUID())"
    private var random = SeededGenerator(seed: 65)
    private var broker = Broker()
    private var store: MessageIndexStore!
    /// The payloads of the carries, by log index.
    private var payloads: [UInt64: [UInt8]] = [:]
    /// The messages that no carry has removed.
    private var stored: [(item: Carry.Item, envelope: Envelope)] = []

    override func setUpWithError() throws {
        try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
        store = MessageIndexStore.open(path: directory + "/view.db") { _ in true }
        for id in 1...Self.lastID {
            // The first half has long runs of one recipient, and the second half has none.
            let recipient = "r\(id < 300 ? Int(id / 40) : number(8))"
            var draft = Draft(
                sender: "s\(number(2))",
                recipient: recipient,
                content: String(repeating: "x", count: 400)
            )
            if number(3) == 0 { draft.group = "g\(number(3))" }
            let item = Carry.Item(id: id, payload: Command.unstampedPayloads(of: [draft])[0])
            stored.append((item, try XCTUnwrap(item.envelope)))
            broker.recordMessage(at: id)
        }
        for first in stride(from: 1, to: Self.lastID, by: 30) {
            try carry(first...first + 29)
            if first == 151 || first == 451 { try store.startShard() }
        }
    }

    override func tearDownWithError() throws {
        try store.close()
        try FileManager.default.removeItem(atPath: directory)
    }

    private func number(_ count: Int) -> Int { Int.random(in: 0..<count, using: &random) }

    private func carry(_ ids: ClosedRange<UInt64>, isIndexed: Bool = true) throws {
        var carry = Carry(ids: ids)
        carry.items = stored.map(\.item).filter { ids.contains($0.id) }
        if let block = broker.directory.block(containing: ids.upperBound), let old = payloads[block.index] {
            carry.remainder = try Carry(payload: old).part(after: ids.upperBound).summary
        }
        let entry = broker.appliedIndex + 1
        payloads[entry] = carry.payload
        broker.apply(carry, at: entry, term: 1, stamp: .zero)
        guard isIndexed else { return }
        let block = try IndexedBlock(payload: carry.payload, at: entry)
        try store.feed([], blocks: [block], through: LogIndex(entry), chain: .empty)
    }

    /// The items of all slices that repeated searches find.
    private func items(
        in ids: ClosedRange<UInt64>,
        _ conditions: [[ExactText]],
        onlyPlain: Bool = false,
        newestFirst: Bool = false,
        limit: Int
    ) throws -> [Carry.Item] {
        var search = SliceSearch(
            ids,
            conditions: conditions,
            onlyPlain: onlyPlain,
            newestFirst: newestFirst,
            limit: limit,
            in: broker.directory,
            indexed: store.position.index.rawValue
        )
        try store.findSlices(&search)
        search.addUnindexedBlocks()
        let found = try search.found.flatMap { slice in
            let items = try read(slice).filter { slice.ids.contains($0.id) }
            return newestFirst ? items.reversed() : items
        }
        guard search.ids != ids else { return found }
        let rest =
            newestFirst ? ids.lowerBound...search.ids.lowerBound - 1 : search.ids.upperBound + 1...ids.upperBound
        return try found + items(in: rest, conditions, onlyPlain: onlyPlain, newestFirst: newestFirst, limit: limit)
    }

    private func read(_ slice: BlockSlice) throws -> [Carry.Item] {
        let payload = try XCTUnwrap(payloads[slice.index])
        guard slice.checksum != nil else { return try Carry(payload: payload).items }
        var checksum = CRC32C()
        checksum.update(payload[slice.bytes])
        XCTAssertEqual(checksum.value, slice.checksum)
        XCTAssertLessThanOrEqual(slice.bytes.count, BlockSlice.bytesMax)
        return try Carry.items(in: Array(payload[slice.bytes]))
    }

    func testSlicesOfARecipientHoldOnlyItsMessages() throws {
        let expected = stored.filter { $0.envelope.recipient == "r3" }.map(\.item)
        let list = IndexedBlock.List.recipient.name("r3")
        XCTAssertEqual(try items(in: 1...Self.lastID, [[list]], limit: 10), expected)
    }

    func testSearchForLanesSkipsPlainMessages() throws {
        let expected = stored.filter { !$0.envelope.lane.isPlain }.map(\.item)
        XCTAssertEqual(try items(in: 1...Self.lastID, [[IndexedBlock.List.anyLane.name()]], limit: 50), expected)
    }

    func testSearchesAgreeWithAScanAfterBlocksAreReplaced() throws {
        for step in 0..<12 {
            // Replace a block, or only its start, and remove some of its messages.
            let block = broker.directory.blocks[number(broker.directory.blocks.count)].ids
            let ids = block.lowerBound...min(block.upperBound, block.lowerBound + UInt64(number(50)))
            stored.removeAll { ids.contains($0.item.id) && number(3) == 0 }
            try carry(ids, isIndexed: step < 10)
            if step == 5 { try store.write() }
        }
        typealias List = IndexedBlock.List
        for _ in 0..<80 {
            let first = 1 + number(Int(Self.lastID))
            let ids = UInt64(first)...min(Self.lastID, UInt64(first + number(300)))
            let recipients = Set((0..<number(3)).map { _ in "r\(number(9))" })
            let sender = [nil, "s1"][number(2)]
            let lane = [nil, LaneKey.plain, LaneKey(group: "g1", priority: LaneKey.plain.priority)][number(3)]
            var conditions = recipients.isEmpty ? [] : [recipients.sorted().map { List.recipient.name(ExactText($0)) }]
            if let sender { conditions.append([List.sender.name(ExactText(sender))]) }
            if let lane, !lane.isPlain { conditions.append([List.lane.name(lane.indexName)]) }
            func matches(_ envelope: Envelope) -> Bool {
                guard recipients.isEmpty || recipients.contains(envelope.recipient) else { return false }
                return envelope.sender == sender ?? envelope.sender && envelope.lane == lane ?? envelope.lane
            }
            let newestFirst = number(2) == 0
            let limit = 1 + number(20)
            let found = try items(
                in: ids,
                conditions,
                onlyPlain: lane == .plain,
                newestFirst: newestFirst,
                limit: limit
            )
            let expected = stored.filter { ids.contains($0.item.id) && matches($0.envelope) }.map(\.item.id)
            XCTAssertEqual(
                try found.filter { try $0.envelope.map(matches) == true }.map(\.id),
                newestFirst ? expected.reversed() : expected
            )
        }
    }

    func testSearchNeedsOnlyTheShardsWithBlocksInItsRange() throws {
        try carry(1...30)
        try store.write()
        let search = SliceSearch(200...260, limit: 9, in: broker.directory, indexed: broker.appliedIndex)
        XCTAssertEqual(store.shards.map(search.needs), [false, true, false])
        try store.close()
        store = MessageIndexStore.open(path: directory + "/view.db") { _ in true }
        XCTAssertEqual(store.shards.map(search.needs), [false, true, false])
        XCTAssertEqual(try items(in: 1...Self.lastID, [], limit: 50), stored.map(\.item))
    }
}
