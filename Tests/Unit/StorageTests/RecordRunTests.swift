import Synchronization
import TandemRaft
import TandemSimulatedDisk
import XCTest

@testable import TandemStorage

/// Older segments keep one offset for each run of small entries, and readers search the run.
final class RecordRunTests: CorruptionTestCase {
    override func open(_ disk: FaultyDisk) throws -> DataDirectory {
        try openFormed(disk, settings: settings(segmentBytes: 12_288, firstSegmentBytes: 12_288))
    }

    /// Builds a closed log of applied entries, whose segments also hold truncated records.
    private func makeLog(batches: UInt64, on disk: FaultyDisk) throws -> (DataDirectory, LogModel) {
        let directory = try open(disk)
        var model = LogModel()
        var generator = SeededGenerator(seed: 6)
        for token in 1...batches {
            var part = Persist(token: PersistToken(token))
            if token % 5 == 0 { part.truncateAfter = LogIndex(model.last.index.rawValue - 4) }
            var after = model
            after.applyLog(part)
            part.entries = Workload.entries(20, term: Term(token), after: after, payloadBytesMax: 30, using: &generator)
            try directory.persist([part])
            model.apply(part)
        }
        keepCheckpoint(in: directory)
        try directory.close()
        return (directory, model)
    }

    func testOlderSegmentsUseUnderHalfAByteForEachEntry() throws {
        let disk = FaultyDisk(seed: 1)
        let (written, model) = try makeLog(batches: 55, on: disk)
        for directory in [written, try open(disk)] {
            let older = directory.log.positions.withLock { $0.segments.dropLast(3).map(\.records) }
            let bytes = older.reduce(0) { $0 + 4 * ($1.offsets.count + $1.starts.count) }
            XCTAssertLessThan(2 * bytes, older.reduce(0) { $0 + $1.count })
            XCTAssertEqual(try contents(of: directory).entries, model.entries)
            XCTAssertEqual(try directory.log.chains(1...model.last.index), model.entries.map(\.chain))
            for entry in model.entries.prefix(300) {
                XCTAssertEqual(try directory.log.scatteredEntry(at: entry.index), entry)
                XCTAssertEqual(try directory.log.entry(at: entry.index), entry)
            }
        }
        XCTAssertLessThan(try XCTUnwrap(disk.bytes(of: "log/0000000001.summary")).count, 700)
    }

    func testSizesOfAdjacentRangesAddUp() throws {
        let (directory, model) = try makeLog(batches: 55, on: FaultyDisk(seed: 1))
        let total = directory.log.bytes(of: 0...LogIndex(.max))
        let sizes = model.entries.map { directory.log.bytes(of: $0.index...$0.index) }
        XCTAssertEqual(sizes.reduce(0, +), total)
        XCTAssertGreaterThanOrEqual(try XCTUnwrap(sizes.min()), RecordHeader.byteCount)
        XCTAssertEqual(directory.log.positions.withLock { $0.segments.reduce(0) { $0 + $1.heldBytes } }, total)
    }

    /// Entry 77 was truncated and written again, so the segment has another valid record with its index.
    func testCorruptHeaderHidesNoLaterEntryOfItsRun() throws {
        let disk = FaultyDisk(seed: 1)
        let (_, model) = try makeLog(batches: 13, on: disk)
        for index in [10, 20, 76, 77, 78] as [LogIndex] {
            let offset = try XCTUnwrap(open(disk.copy()).log.positions.withLock { $0.record(of: index) }).offset()
            // The bytes are those of the length and of the index.
            for byte in [0, 8] {
                let directory = try open(flipped(disk, bit: 4, ofByte: offset + byte, in: first))
                assertThrows("damaged", try directory.log.entry(at: index))
                XCTAssertEqual(directory.log.corruption, [.init(file: first, offset: offset, entries: index...index)])
                let later = model.entries[Int(index.rawValue) + 1]
                XCTAssertEqual(try directory.log.scatteredEntry(at: later.index), later)
                try repair(directory, from: model.entries, "entry \(index), byte \(byte)")
                XCTAssertEqual(try contents(of: directory).entries, model.entries)
            }
        }
    }

    func testEachEntryButTheFirstOfASegmentIsReadWithItsPredecessor() throws {
        let (directory, model) = try makeLog(batches: 55, on: FaultyDisk(seed: 1))
        let positions = directory.log.positions.withLock { $0 }
        for entry in model.entries {
            let isFirst = positions.segments.contains { $0.first == entry.index }
            XCTAssertEqual(try positions.pair(endingAt: entry.index)?.read(), isFirst ? nil : entry)
        }
    }

    func testScatteredReadVerifiesEveryByteOfItsRecord() throws {
        let disk = FaultyDisk(seed: 1)
        let (_, model) = try makeLog(batches: 13, on: disk)
        for entry in [model.entries[9], model.entries[76]] {
            let record = try XCTUnwrap(open(disk.copy()).log.positions.withLock { $0.record(of: entry.index) })
            let offset = try record.offset()
            for byte in 0..<RecordHeader.byteCount + entry.payload.count {
                let directory = try open(flipped(disk, bit: 4, ofByte: offset + byte, in: first))
                assertThrows("damaged", try directory.log.scatteredEntry(at: entry.index))
            }
        }
    }

    func testScanSkipsTruncatedRecordsAndEndsBeforeCorruption() throws {
        let disk = FaultyDisk(seed: 1)
        let (intact, model) = try makeLog(batches: 13, on: disk)
        var hashes: [Int] = []
        try intact.log.scan(1...model.last.index) { hashes.append($0.hashValue) }
        XCTAssertEqual(hashes, model.entries.map(\.hashValue))

        let index = try XCTUnwrap(model.entries.dropFirst(10).first { !$0.payload.isEmpty }).index
        let offset = try XCTUnwrap(intact.log.positions.withLock { $0.record(of: index) }).offset()
        for byte in [0, RecordHeader.byteCount] {
            let log = try open(flipped(disk, bit: 4, ofByte: offset + byte, in: first)).log
            XCTAssertEqual(try log.scan(1...model.last.index) { XCTAssertLessThan($0.index, index) }, index.previous)
            XCTAssertEqual(log.corruption, [.init(file: first, offset: offset, entries: index...index)])
            assertThrows("damaged", try log.scan(index...model.last.index) { XCTFail("visited \($0.id)") })
        }
    }

    func testUnreadableSectorHidesNoOtherEntryOfItsRun() throws {
        let disk = FaultyDisk(seed: 1)
        let (_, model) = try makeLog(batches: 13, on: disk)
        let directory = try open(disk)
        disk.spoil(1024..<1536, of: first)
        for entry in [model.entries[3], model.entries[45]] {
            XCTAssertEqual(try directory.log.entry(at: entry.index), entry)
        }
        var scrub = ScrubCursor(directory.log)
        while try !scrub.step(bytesMax: 1 << 20).isRoundComplete {}
        XCTAssertLessThan(directory.log.corruption.lostRanges.joined().count, 16)
        try repair(directory, from: model.entries, "sector")
        XCTAssertEqual(try contents(of: directory).entries, model.entries)
    }

    func testTruncationMayEndWithinARun() throws {
        let disk = FaultyDisk(seed: 1)
        var (_, model) = try makeLog(batches: 13, on: disk)
        let directory = try open(disk)
        var part = Persist(token: PersistToken(1), truncateAfter: 30)
        var after = model
        after.applyLog(part)
        var generator = SeededGenerator(seed: 7)
        part.entries = Workload.entries(5, term: 99, after: after, using: &generator)
        try directory.persist([part])
        model.apply(part)
        XCTAssertEqual(try contents(of: directory).entries, model.entries)
    }
}
