import TandemCoding
import XCTest

@testable import Messaging
@testable import TandemBroker

/// The directory with more blocks than one chunk holds.
final class BlockDirectoryTests: XCTestCase {
    /// A carry whose block has one item at each end of its range.
    private func carry(_ ids: ClosedRange<UInt64>, hasMessages: Bool = true) -> Carry {
        var carry = Carry(ids: ids)
        let payload = [hasMessages ? Command.messageKind : RecordPayload.kind]
        carry.items = [ids.lowerBound, ids.upperBound].map { Carry.Item(id: $0, payload: payload) }
        return carry
    }

    /// Block `n` has the ids from `10 n + 1` to `10 n + 10`, and is in entry `100 000 + n`.
    private func directory(blocks count: UInt64) throws -> BlockDirectory {
        var bytes: [UInt8] = []
        bytes.append(littleEndian: UInt32(count))
        for number in 0..<count {
            bytes.append(littleEndian: 100_000 + number)
            carry(10 * number + 1...10 * number + 10).summary?.encode(into: &bytes)
        }
        var reader = ByteReader(bytes[...])
        return try BlockDirectory(from: &reader)
    }

    func testCarryCopiesOnlyTheChunkThatItChanges() throws {
        func buffers(of directory: BlockDirectory) -> Set<UnsafePointer<Block>?> {
            Set(directory.blocks.chunks.map { $0.elements.withUnsafeBufferPointer { $0.baseAddress } })
        }
        let before = try directory(blocks: 4000)
        var after = before
        after.apply(carry(15_001...15_010), at: 200_000)
        XCTAssertEqual(buffers(of: before).count, 4)
        XCTAssertEqual(buffers(of: after).subtracting(buffers(of: before)).count, 1)
        XCTAssertEqual([before, after].map { $0.block(containing: 15_005)?.index }, [101_500, 200_000])
    }

    func testDirectoryMatchesAPlainListAfterSeededCarries() throws {
        var directory = try directory(blocks: 2048)
        var expected = Array(directory.blocks)
        var seed: UInt64 = 65
        func random(below limit: UInt64) -> UInt64 {
            seed = seed &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
            return (seed >> 33) % limit
        }
        for index in 200_000..<200_060 as Range<UInt64> {
            // Prefer the first blocks, which determine `firstMessage` and `oldestIndex`.
            let first = 10 * random(below: index % 3 == 0 ? 4 : 2200) + 1
            let ids = first...first + 10 * random(below: index % 10 == 9 ? 500 : 2) + 9
            let next = random(below: 4) == 0 ? Carry(ids: ids) : carry(ids, hasMessages: random(below: 3) > 0)
            directory.apply(next, at: index)
            expected.removeAll { $0.ids.overlaps(ids) }
            if let summary = next.summary {
                let position = partitionPoint(expected.count) { expected[$0].ids.lowerBound > first }
                expected.insert(Block(index: index, summary: summary), at: position)
            }
            XCTAssertEqual(directory.firstMessage, expected.first(where: \.hasMessages)?.summary.firstMessage)
            XCTAssertEqual(directory.oldestIndex, expected.map(\.index).min())
        }
        XCTAssertEqual(Array(directory.blocks), expected)
        XCTAssertEqual(Array(directory.blocks(storedIn: 0...UInt64.max)), expected.sorted { $0.index < $1.index })
        XCTAssertEqual(directory.newestIndex, expected.map(\.index).max())
        var reader = ByteReader(directory.encoded[...])
        XCTAssertEqual(try BlockDirectory(from: &reader), directory)
    }
}
