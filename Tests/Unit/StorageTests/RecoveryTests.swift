import TandemRaft
import TandemSimulatedDisk
import TestSelection
import XCTest

@testable import TandemStorage

/// Tests recovery from torn writes and from empty or missing segments (modelled on canonical/raft's test_uv_load.c and
/// LogCabin's SegmentedLogTest).
final class RecoveryTests: StorageTestCase {
    private let first = "log/0000000001.log"
    private let second = "log/0000000002.log"
    private let headerBytes = 64
    private var generator = SeededGenerator(seed: 8)

    /// Builds an unsealed log with the given number of two-entry batches.
    private func makeLog(batches: Int, payload: Int = 40) throws -> (FaultyDisk, LogModel) {
        let disk = FaultyDisk(seed: 1)
        let directory = try openFormed(disk)
        let model = try append(batches, to: directory, LogModel(), payload: payload)
        return (disk.copy(), model)
    }

    private func append(
        _ batches: Int,
        to directory: DataDirectory,
        _ model: LogModel,
        payload: Int = 40,
        firstToken: UInt64 = 1
    ) throws -> LogModel {
        var model = model
        for place in 0..<batches {
            let entries = Workload.entries(
                2,
                term: 3,
                after: model,
                payloadBytesMax: payload,
                using: &generator
            )
            try directory.persist([Persist(token: PersistToken(firstToken + UInt64(place)), entries: entries)])
            model.entries += entries
        }
        return model
    }

    /// The offset after the last non-zero byte.
    private func end(of path: String, on disk: FaultyDisk) throws -> Int {
        try XCTUnwrap(disk.bytes(of: path)?.lastIndex { $0 != 0 }) + 1
    }

    private func flipped(_ offset: Int, on disk: FaultyDisk) -> FaultyDisk {
        let copy = disk.copy()
        copy.flip(bit: 0, ofByte: offset, in: first)
        return copy
    }

    private func zero(_ range: Range<Int>, of path: String, on disk: FaultyDisk) throws {
        var bytes = try XCTUnwrap(disk.bytes(of: path))
        for offset in range { bytes[offset] = 0 }
        disk.plant(bytes, at: path)
    }

    func testNewLogIsEmpty() throws {
        let disk = FaultyDisk(seed: 1)
        XCTAssertEqual(try openFormed(disk).log.summary, .empty)
        let again = try openFormed(disk.reboot(.lost))
        XCTAssertEqual(again.log.summary, .empty)
        XCTAssertEqual(again.recovered.log, .empty)
        XCTAssertFalse(again.recovered.isNew)
    }

    func testUnsealedSegmentWithTrailingZerosIsIntact() throws {
        let (disk, model) = try makeLog(batches: 3)
        XCTAssertEqual(try contents(of: openFormed(disk)).entries, model.entries)
    }

    /// Tears the last batch at every offset, zeroing either the bytes before it or the bytes after it.
    func testB14TornLastBatchIsDroppedAndZeroed() throws {
        try skipUnlessExhaustive()
        let (before, kept) = try makeLog(batches: 2)
        let start = try end(of: first, on: before)
        generator = SeededGenerator(seed: 8)
        let (disk, whole) = try makeLog(batches: 3)
        let stop = try end(of: first, on: disk)
        for cut in start...stop {
            let headOnly = disk.copy()
            try zero(cut..<stop, of: first, on: headOnly)
            let tailOnly = disk.copy()
            // A batch is aligned to 8 bytes, so it may start up to 7 bytes after the last non-zero byte.
            try zero((start + 7) & ~7..<max((start + 7) & ~7, cut), of: first, on: tailOnly)
            for copy in [headOnly, tailOnly] {
                let directory = try openFormed(copy)
                let found = try contents(of: directory).entries
                XCTAssertTrue(found == kept.entries || found == whole.entries, "cut at \(cut)")
                if found == kept.entries { XCTAssertEqual(try end(of: first, on: copy), start, "cut at \(cut)") }
                // The log accepts new writes afterwards.
                let longer = try append(2, to: directory, LogModel(entries: found))
                XCTAssertEqual(try contents(of: openFormed(copy.reboot(.lost))).entries, longer.entries)
            }
        }
    }

    func testB14DamagedBatchBeforeAnIntactOneIsReportedAsCorruption() throws {
        let (disk, _) = try makeLog(batches: 3)
        try zero(headerBytes + 40..<headerBytes + 80, of: first, on: disk)
        let corruption = try openFormed(disk).recovered.corruption
        XCTAssertEqual(corruption, [Corruption(file: first, offset: headerBytes + 40, entries: 1...2)])
    }

    /// A seal proves that the last batch was written completely.
    func testB14DamagedLastBatchOfASealedLogIsReportedAsCorruption() throws {
        let disk = FaultyDisk(seed: 1)
        let directory = try openFormed(disk)
        _ = try append(2, to: directory, LogModel())
        let stop = try end(of: first, on: disk)
        try directory.seal()
        // Corrupt the mark, then the last entry before it.
        let mark = try openFormed(flipped(stop - 1, on: disk))
        XCTAssertEqual(mark.log.summary, directory.log.summary)
        XCTAssertEqual(mark.recovered.corruption, [Corruption(file: first, offset: stop - 56)])
        let entry = try openFormed(flipped(stop - 56 - 8, on: disk))
        XCTAssertEqual(entry.log.summary, directory.log.summary)
        XCTAssertEqual(entry.recovered.corruption.compactMap(\.entries), [4...4])
    }

    func testSealingEmptyOrSealedLogWritesNothing() throws {
        let disk = FaultyDisk(seed: 1)
        let directory = try openFormed(disk)
        let operations = disk.operations
        try directory.seal()
        XCTAssertEqual(disk.operations, operations)
        _ = try append(1, to: directory, LogModel())
        try directory.seal()
        let sealed = disk.operations
        try directory.seal()
        XCTAssertEqual(disk.operations, sealed)
    }

    func testEmptySecondSegmentIsReusedAsThePreallocatedOne() throws {
        let (disk, model) = try makeLog(batches: 8, payload: 100)
        XCTAssertEqual(try disk.list("log").count, 2)
        XCTAssertEqual(try end(of: second, on: disk), headerBytes)
        let directory = try openFormed(disk)
        XCTAssertEqual(directory.diskSpace.preparedBytes, 4096)
        XCTAssertEqual(try contents(of: directory).entries, model.entries)
    }

    func testGarbageInPreallocatedSegmentIsZeroed() throws {
        let (disk, model) = try makeLog(batches: 8, payload: 100)
        disk.flip(bit: 4, ofByte: 1000, in: second)
        XCTAssertEqual(try contents(of: openFormed(disk)).entries, model.entries)
        XCTAssertEqual(try end(of: second, on: disk), headerBytes)
    }

    func testIncompleteSegmentIsReportedAsCorruptionIfTheNextSegmentHasEntries() throws {
        let (disk, model) = try makeLog(batches: 30, payload: 100)
        XCTAssertGreaterThan(try end(of: second, on: disk), headerBytes)
        let stop = try end(of: first, on: disk)
        // Erase the `continued` mark and the end of the batch before it.
        try zero(stop - 140..<stop, of: first, on: disk)
        let directory = try openFormed(disk)
        let lost = try XCTUnwrap(directory.recovered.corruption.first?.entries)
        XCTAssertEqual(directory.log.summary.last, model.last)
        XCTAssertEqual(directory.log.corruption.map(\.file), [first])
        XCTAssertEqual(
            try directory.log.entries(from: 1, through: lost.lowerBound.previous, bytesMax: 1 << 20),
            Array(model.entries.prefix(Int(lost.lowerBound.rawValue) - 1))
        )
    }

    func testMissingMiddleSegmentsAreReportedAsCorruption() throws {
        let (disk, model) = try makeLog(batches: 60, payload: 200)
        XCTAssertGreaterThan(try disk.list("log").count, 3)
        for missing in [[second], [second, "log/0000000003.log"]] {
            let copy = disk.copy()
            for path in missing { copy.plant(nil, at: path) }
            let directory = try openFormed(copy)
            XCTAssertNil(directory.recovered.lostFrom)
            let lost = try XCTUnwrap(directory.recovered.corruption.compactMap(\.entries).first)
            assertThrows("damaged", try directory.log.entry(at: lost.lowerBound))
            try directory.repair(model.entries.filter { $0.index >= lost.lowerBound && $0.index < 120 })
            XCTAssertEqual(try contents(of: directory).entries, model.entries)
            XCTAssertEqual(try contents(of: openFormed(copy.reboot(.lost))).entries, model.entries)
        }
    }

    func testTemporarySegmentFilesAreRemoved() throws {
        let (disk, model) = try makeLog(batches: 2)
        disk.plant([1, 2, 3], at: "log/0000000002.log.new")
        disk.plant([9], at: "log/README")
        let directory = try openFormed(disk)
        XCTAssertEqual(try contents(of: directory).entries, model.entries)
        XCTAssertEqual(try disk.list("log"), ["0000000001.log", "README"])
    }

    func testOversizedBatchGetsLargerSegment() throws {
        let disk = FaultyDisk(seed: 1)
        let directory = try openFormed(disk)
        var model = try append(2, to: directory, LogModel())
        model = try append(1, to: directory, model, payload: 20_000, firstToken: 10)
        model = try append(2, to: directory, model, firstToken: 20)
        XCTAssertEqual(try contents(of: directory).entries, model.entries)
        XCTAssertEqual(try contents(of: openFormed(disk.reboot(.lost))).entries, model.entries)
        let sizes = try disk.list("log").compactMap { try disk.size("log/" + $0) }
        XCTAssertGreaterThan(sizes.max() ?? 0, 4096)
    }

    func testFirstBatchMayExceedFirstSegmentSize() throws {
        let disk = FaultyDisk(seed: 1)
        let directory = try openFormed(disk)
        let model = try append(1, to: directory, LogModel(), payload: 50_000)
        XCTAssertEqual(try contents(of: openFormed(disk.reboot(.lost))).entries, model.entries)
    }

    /// A message may contain any bytes, including a copy of a real mark.
    func testRecoveryIgnoresACopyOfACommitMarkInsideAPayload() throws {
        let (disk, _) = try makeLog(batches: 4)
        let stop = try end(of: first, on: disk)
        let mark = Array(try XCTUnwrap(disk.bytes(of: first))[(stop - 56)..<stop])
        let directory = try openFormed(disk)
        let last = directory.log.summary
        let entry = Entry(
            id: EntryID(term: 3, index: last.last.index.next),
            kind: .command,
            payload: (0..<10).flatMap { _ in mark },
            after: last.lastChain
        )
        try directory.persist([Persist(token: PersistToken(1), entries: [entry])])
        let longer = try end(of: first, on: disk)
        // Erase the batch's real mark. The rest must look like a torn write, not like corruption before a later batch.
        try zero(longer - 56..<longer, of: first, on: disk)
        XCTAssertEqual(try openFormed(disk.copy()).log.summary.last, last.last)
    }
}
