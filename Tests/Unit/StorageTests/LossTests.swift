import TandemRaft
import TandemSimulatedDisk
import TandemStorage
import TestSelection
import XCTest

/// The tail of the log is lost. The directory opens, reports that acknowledged entries may be missing, and continues
/// after the remaining ones (Pitfalls.md B8, B18).
final class LossTests: CorruptionTestCase {
    /// Checks that the directory opens, keeps a prefix of the log, and reports the loss at every startup.
    private func checkLoss(_ disk: FaultyDisk, _ model: LogModel, _ context: String) throws {
        let directory = try open(disk)
        let last = directory.log.summary.last.index
        let kept = Array(model.entries.prefix(Int(last.rawValue)))
        XCTAssertEqual(directory.recovered.lostFrom, last.next, context)
        try checkServed(directory, kept, context)
        try repair(directory, from: kept, context)
        XCTAssertEqual(try contents(of: directory).entries, kept, context)
        try directory.persist([Persist(token: PersistToken(1), entries: Array(model.entries[kept.count...]))])
        let again = try open(disk.reboot(.lost))
        XCTAssertEqual(again.recovered.lostFrom, last.next, context)
        XCTAssertEqual(again.recovered.corruption, [], context)
        XCTAssertEqual(try contents(of: again).entries, model.entries, context)
        XCTAssertNotNil(again.obstacle, context)
    }

    func testB8MissingLastSegmentIsReportedAsLostTail() throws {
        let (disk, model) = try makeLog(sealed: true)
        disk.plant(nil, at: second)
        try checkLoss(disk, model, "the last segment is missing")
    }

    func testB18MissingLogIsReportedAsLostTail() throws {
        let (disk, model) = try makeLog(sealed: true)
        for path in [first, second] { disk.plant(nil, at: path) }
        try checkLoss(disk, model, "the whole log is missing")
    }

    func testTruncatedLastSegmentIsReportedAsLostTail() throws {
        try skipUnlessExhaustive()
        let (disk, model) = try makeLog(sealed: true)
        let bytes = try XCTUnwrap(disk.bytes(of: second))
        for length in 0..<bytes.count {
            let copy = disk.copy()
            copy.plant(Array(bytes[..<length]), at: second)
            try checkLoss(copy, model, "\(length) bytes")
        }
    }

    func testZeroedLastSegmentIsReportedAsLostTail() throws {
        let (disk, model) = try makeLog(sealed: true)
        disk.plant([UInt8](repeating: 0, count: 832), at: second)
        try checkLoss(disk, model, "the last segment is zeros")
        XCTAssertEqual(try disk.list("log").filter { $0.hasSuffix(".damaged") }, ["0000000002.log.damaged"])
    }

    /// The node crashed just after the log rolled over, so the new segment has only a header.
    func testCorruptHeaderOfEmptyLastSegmentLosesNothing() throws {
        try skipUnlessExhaustive()
        let (disk, _) = try makeLog(sealed: false)
        let bytes = try XCTUnwrap(disk.bytes(of: second))
        disk.plant(Array(bytes[..<64]) + [UInt8](repeating: 0, count: bytes.count - 64), at: second)
        let model = LogModel(entries: try contents(of: open(disk.copy())).entries)
        XCTAssertGreaterThan(model.entries.count, 4)
        for bit in 0..<64 * 8 {
            let damaged = flipped(disk, bit: bit % 8, ofByte: bit / 8, in: second)
            try checkRepairable(damaged, model, "bit \(bit)")
        }
    }

    /// The loss is persisted before the log continues, so a crash cannot erase the evidence.
    func testLostTailIsStillReportedAfterPowerCutDuringStartup() throws {
        try skipUnlessExhaustive()
        let (disk, model) = try makeLog(sealed: true)
        let damages: [(FaultyDisk) -> Void] = [
            { $0.plant(nil, at: self.second) },
            { $0.plant([UInt8](repeating: 0, count: 832), at: self.second) },
            { $0.plant(Array(($0.bytes(of: self.second) ?? []).prefix(300)), at: self.second) },
            { disk in for path in [self.first, self.second] { disk.plant(nil, at: path) } },
        ]
        for (number, corruption) in damages.enumerated() {
            let damaged = disk.copy()
            corruption(damaged)
            let rehearsal = damaged.copy()
            let expected = try open(rehearsal).recovered.lostFrom
            XCTAssertNotNil(expected)
            for operation in 1...rehearsal.operations {
                for fault in [FaultyDisk.Fault.powerCutBefore, .powerCutAfter, .powerCutWithin] {
                    let copy = damaged.copy()
                    copy.inject(fault, at: operation)
                    XCTAssertThrowsError(try open(copy))
                    let next = copy.reboot()
                    XCTAssertEqual(try open(next).recovered.lostFrom, expected, "\(number), \(operation) \(fault)")
                    try checkLoss(next.copy(), model, "\(number), \(operation) \(fault)")
                }
            }
        }
    }

    /// Zeros at the end look like a torn write, so only another file can reveal the loss.
    func testZeroedTailIsLostIfAnotherFileShowsThatItWasApplied() throws {
        let (intact, model) = try makeLog(sealed: true)
        let (start, last) = (model.entries[1], try XCTUnwrap(model.entries.last))
        let base = StoredSnapshot(entry: start.id, chain: start.chain, membership: [1], state: [2])
        for evidence in ["none", "checkpoint", "outdated checkpoint", "usage", "snapshot"] {
            let disk = intact.copy()
            let directory = try open(disk)
            if evidence.hasSuffix("checkpoint") { directory.keepCheckpoint(at: last.id, chain: last.chain) { [] } }
            if evidence == "outdated checkpoint" { try directory.trim(to: base) }
            if evidence == "usage" { directory.saveUsage(Checkpoint(entry: last.id, chain: last.chain, state: [])) }
            if evidence == "snapshot" { try directory.trim(to: base, applied: last.index) }
            try directory.close()
            XCTAssertNil(try open(disk.copy()).lostFrom, evidence)
            try zero(second, from: try end(of: second, on: disk) - 150, on: disk)
            let again = try open(disk)
            XCTAssertLessThan(again.log.summary.last, last.id)
            XCTAssertEqual(again.lostFrom, evidence == "none" ? nil : again.log.summary.last.index.next, evidence)
        }
    }

    func testZeroedTailIsLostIfItsSegmentHasASummary() throws {
        let (disk, _) = try makeLog(sealed: true)
        try zero(second, from: 64, on: disk)
        try zero(first, from: try end(of: first, on: disk) - 150, on: disk)
        XCTAssertNotNil(try open(disk).lostFrom)
    }

    private func zero(_ path: String, from offset: Int, on disk: FaultyDisk) throws {
        let bytes = try XCTUnwrap(disk.bytes(of: path))
        disk.plant(Array(bytes[..<offset]) + [UInt8](repeating: 0, count: bytes.count - offset), at: path)
    }

    /// A locally created snapshot covers entries that the log no longer has.
    func testSnapshotAheadOfLogIsReportedAsLostTail() throws {
        let (disk, model) = try makeLog(sealed: true)
        let before = disk.copy()
        let directory = try open(disk)
        let entry = try XCTUnwrap(model.entries.last)
        let base = StoredSnapshot(entry: entry.id, chain: entry.chain, membership: [1], state: [2])
        try directory.trim(to: base)
        for path in ["base", "base.copy"] { before.plant(disk.bytes(of: path), at: path) }
        // Without the seal, recovery drops the corrupt last batch as a torn write.
        let stop = try end(of: second, on: before)
        for offset in stop - 60..<stop { before.flip(bit: 0, ofByte: offset, in: second) }
        let again = try open(before)
        XCTAssertEqual(again.recovered.lostFrom, entry.index.next)
        XCTAssertEqual(again.log.summary.base, entry.id)
        XCTAssertEqual(again.log.summary.last, entry.id)
        XCTAssertEqual(try open(before.reboot(.lost)).log.summary, again.log.summary)
    }
}
