import TandemRaft
import TandemSimulatedDisk
import XCTest

@testable import TandemStorage

/// A large payload is written from its own array, so its batch takes several writes.
final class LargePayloadTests: StorageTestCase {
    private static let large = BatchEncoder.largePayloadBytes

    /// Large payloads come first, next to each other and last, with and without padding.
    private let entries = [large + 3, 5, large - 1, large, large + 1].reduce(into: [Entry]()) { entries, length in
        let id = EntryID(term: 1, index: LogIndex(UInt64(entries.count + 1)))
        let payload = (0..<length).map { UInt8(truncatingIfNeeded: $0 % 251 + length) }
        entries.append(Entry(id: id, kind: .command, payload: payload, after: entries.last?.chain ?? .empty))
    }

    private var batch: [Persist] { [Persist(token: PersistToken(1), entries: entries)] }

    private func openFormed(_ disk: FaultyDisk) throws -> DataDirectory {
        try openFormed(disk, settings: settings(segmentBytes: 512 << 10, firstSegmentBytes: 512 << 10))
    }

    func testThePartsOfABatchAreWrittenWithoutGaps() throws {
        let start = 4096
        var encoder = BatchEncoder(key: 7, start: start, tip: .empty, buffer: [])
        encoder.encode(entries)
        encoder.encodeMark(.commit)
        XCTAssertEqual(encoder.end, start + BatchEncoder.size(of: [.append(entries)]))
        XCTAssertEqual(BatchEncoder.sizeOfLargePayloads(in: [.append(entries)]), 3 * Self.large + 4)
        let file = try FaultyDisk(seed: 1).open("segment", creating: true)
        try encoder.write(to: file)
        XCTAssertEqual(try file.size(), encoder.end)
        XCTAssertTrue(try file.read(at: start, count: encoder.end - start) == encoder.bytes)
    }

    func testTheBatchIsDurableAfterAFullDiskAtAnyOfItsOperations() throws {
        for operation in 1...Self.operationsOfTheBatch {
            let disk = FaultyDisk(seed: UInt64(operation))
            let directory = try openFormed(disk)
            disk.inject(.noRoom, at: disk.operations + operation)
            try insisting { try directory.persist(batch) }
            XCTAssertTrue(try contents(of: directory).entries == entries, "operation \(operation)")
            let recovered = try contents(of: openFormed(disk.reboot(.lost)))
            XCTAssertTrue(recovered.entries == entries, "operation \(operation)")
        }
    }

    func testABatchThatLacksItsLastPartsIsDiscarded() throws {
        for operation in 1..<Self.operationsOfTheBatch - 1 {
            let disk = FaultyDisk(seed: UInt64(operation))
            let directory = try openFormed(disk)
            disk.inject(.error, at: disk.operations + operation)
            XCTAssertThrowsError(try directory.persist(batch), "operation \(operation)")
            let recovered = try contents(of: openFormed(disk.reboot(.kept)))
            XCTAssertEqual(recovered.entries.count, 0, "operation \(operation)")
        }
    }

    /// Two writes for each large payload, one for the mark, and the sync.
    private static let operationsOfTheBatch = 8
}
