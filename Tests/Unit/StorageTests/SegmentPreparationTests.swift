import Foundation
import TandemRaft
import TandemSimulatedDisk
import TestSelection
import XCTest

@testable import TandemStorage

/// An append that needs the next segment does not wait until that segment is filled with zeros.
final class SegmentPreparationTests: StorageTestCase {
    private let large = StorageSettings(segmentBytes: 8 << 20, firstSegmentBytes: 2 << 20, preparesInBackground: false)

    /// A batch that does not fit into the first segment.
    private func overflowingBatch() -> Persist {
        let id = EntryID(term: Term(1), index: LogIndex(1))
        let entry = Entry(id: id, kind: .command, payload: [UInt8](repeating: 7, count: 2 << 20), after: .empty)
        return Persist(token: PersistToken(1), entries: [entry])
    }

    private func operationsOfOverflow(segmentBytes: Int) throws -> Int {
        var settings = large
        settings.segmentBytes = segmentBytes
        let disk = FaultyDisk(seed: 1)
        let directory = try openFormed(disk, settings: settings)
        let before = disk.operations
        try directory.persist([overflowingBatch()])
        XCTAssertEqual(directory.log.storedBytes, settings.firstSegmentBytes + segmentBytes)
        return disk.operations - before
    }

    func testAppendCostDoesNotGrowWithSegmentSize() throws {
        XCTAssertEqual(try operationsOfOverflow(segmentBytes: 8 << 20), try operationsOfOverflow(segmentBytes: 5 << 20))
    }

    func testNextSegmentIsFilledOnlyWhileBatchesAreSmall() throws {
        /// The disk operations of the append that starts the preallocation.
        func mostOperations(batchBytes: Int) throws -> Int {
            let disk = FaultyDisk(seed: 1)
            let directory = try openFormed(disk, settings: large)
            var (chain, most) = (ChainValue.empty, 0)
            for index in 1...(3 << 19) / batchBytes {
                let id = EntryID(term: Term(1), index: LogIndex(UInt64(index)))
                let payload = [UInt8](repeating: 7, count: batchBytes)
                let entry = Entry(id: id, kind: .command, payload: payload, after: chain)
                let before = disk.operations
                try directory.persist([Persist(token: PersistToken(UInt64(index)), entries: [entry])])
                (chain, most) = (entry.chain, max(most, disk.operations - before))
            }
            XCTAssertEqual(directory.log.storedBytes, large.firstSegmentBytes)
            return most
        }
        // Filling takes a write and a sync for each of the seven further MiB, instead of one allocation.
        // The large batch itself takes two more writes, because its payload is not copied.
        XCTAssertEqual(try mostOperations(batchBytes: 32 << 10) - (mostOperations(batchBytes: 128 << 10) - 2), 13)
    }

    func testPowerCutDuringOnDemandSegmentCreationLosesNoAcknowledgedWrite() throws {
        try skipUnlessExhaustive()
        let batch = overflowingBatch()
        let formed = FaultyDisk(seed: 1)
        try openFormed(formed, settings: large).close()
        let count = try operationsOfOverflow(segmentBytes: large.segmentBytes)
        for operation in 1...count + 1 {
            let disk = formed.copy()
            let directory = try open(disk, settings: large)
            disk.inject(.powerCutWithin, at: disk.operations + operation)
            let isAcknowledged = (try? directory.persist([batch])) != nil
            XCTAssertTrue(isAcknowledged || operation <= count)
            let entries = try contents(of: open(disk.reboot(.lost), settings: large)).entries
            XCTAssertTrue(entries == batch.entries || (entries.isEmpty && !isAcknowledged), "operation \(operation)")
        }
    }

    func testSegmentHasFullSizeWhenZeroFillIsInterrupted() throws {
        try skipUnlessExhaustive()
        let path = NSTemporaryDirectory() + "tandem-storage-\(UUID().uuidString)"
        let disk = try RealDisk(path: path)
        addTeardownBlock { try FileManager.default.removeItem(atPath: path) }
        try disk.createDirectory("log")
        let header = SegmentHeader(cluster: cluster, incarnation: 1, sequence: 2, capacity: 8 << 20)
        var chunks = 0
        let segment = try SegmentFile.create(header, on: disk) {
            chunks += 1
            return chunks == 3
        }
        XCTAssertEqual(chunks, 3)
        var expected = header.encoded()
        expected += [UInt8](repeating: 0, count: header.capacity - expected.count)
        XCTAssertTrue(try segment.file.read(at: 0, count: header.capacity + 1) == expected)
    }
}
