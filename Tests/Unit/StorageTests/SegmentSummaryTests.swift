import TandemRaft
import TandemSimulatedDisk
import TestSelection
import XCTest

@testable import TandemStorage

/// Startup reads the summary of a sealed, fully applied segment instead of scanning it. The recovered log is the same
/// even if a summary is lost, and corruption in a skipped segment is detected before it is served.
final class SegmentSummaryTests: CorruptionTestCase {
    private let summary = "log/0000000001.summary"

    /// Builds a log whose entries are all applied, so that startup can skip its first segment.
    private func makeAppliedLog(sealed: Bool = true) throws -> (FaultyDisk, LogModel) {
        let (disk, model) = try makeLog(sealed: sealed)
        let directory = try open(disk)
        keepCheckpoint(in: directory)
        if sealed { try directory.close() }
        let copy = disk.copy()
        XCTAssertNotNil(copy.bytes(of: summary))
        XCTAssertNotNil(copy.bytes(of: "checkpoint"))
        return (copy, model)
    }

    func testStartupSkipsSummarizedSegment() throws {
        let (disk, model) = try makeAppliedLog()
        // Corrupt the first entry's payload.
        let damaged = flipped(disk, bit: 3, ofByte: 64 + 40 + 40, in: first)
        let directory = try open(damaged)
        XCTAssertEqual(directory.recovered.corruption, [])
        XCTAssertEqual(directory.recovered.checkpoint?.entry, model.last)
        XCTAssertThrowsError(try directory.log.entry(at: 1)) { error in
            XCTAssertEqual(
                (error as? StorageError)?.code,
                .damaged(Corruption(file: first, offset: 104, entries: 1...1))
            )
        }
        XCTAssertEqual(try contents(of: open(disk)).entries, model.entries)
    }

    /// A node needs all membership entries to start, so it must detect corrupt ones immediately.
    func testB14StartupVerifiesEveryMembershipEntry() throws {
        let disk = FaultyDisk(seed: 3)
        let directory = try open(disk)
        var chain = ChainValue.empty
        for number in 1...40 as ClosedRange<UInt64> {
            let entry = Entry(
                id: EntryID(term: 1, index: LogIndex(number)),
                kind: number == 2 ? .membership : .command,
                payload: Array("entry number \(number)".utf8),
                after: chain
            )
            chain = entry.chain
            try directory.persist([Persist(token: PersistToken(number), entries: [entry])])
        }
        keepCheckpoint(in: directory)
        try directory.close()
        let bytes = try XCTUnwrap(disk.bytes(of: first))
        for (number, isFound) in [(1, false), (2, true), (3, false)] {
            let payload = Array("entry number \(number)".utf8)
            let place = try XCTUnwrap(bytes.indices.first { bytes[$0...].starts(with: payload) })
            let recovered = try open(flipped(disk.copy(), bit: 2, ofByte: place, in: first)).recovered
            XCTAssertNotNil(recovered.checkpoint)
            XCTAssertEqual(recovered.corruption.map(\.entries), isFound ? [2...2] : [])
        }
    }

    /// Applied entries are committed. Later ones may not be, so the node must know immediately whether it still has
    /// them.
    func testSegmentWithUnappliedEntriesIsScanned() throws {
        let (disk, model) = try makeLog(sealed: true)
        let directory = try open(disk)
        let early = try XCTUnwrap(model.entries.first)
        directory.keepCheckpoint(at: early.id, chain: early.chain) { [] }
        try directory.close()
        let copy = flipped(disk.copy(), bit: 3, ofByte: 64 + 40 + 40 + 200, in: first)
        XCTAssertEqual(try open(copy.copy()).recovered.corruption.map(\.file), [first])
        // Without a checkpoint nothing is known to be committed.
        copy.plant(nil, at: "checkpoint")
        XCTAssertEqual(try open(copy).recovered.corruption.map(\.file), [first])
    }

    /// The corruption is detected at startup, by a read or by a scrub, and is never served.
    func testBitFlipsInSkippedSegmentAreDetectedAndRepaired() throws {
        try skipUnlessExhaustive()
        let (disk, model) = try makeAppliedLog()
        for offset in 0..<(try end(of: first, on: disk)) {
            let context = "byte \(offset)"
            let copy = flipped(disk, bit: offset % 8, ofByte: offset, in: first)
            let directory = try open(copy)
            try checkServed(directory, model.entries, context)
            var scrub = ScrubCursor(directory.log)
            while try !scrub.step(bytesMax: 1000).isRoundComplete {}
            let isNoticed = !directory.recovered.corruption.isEmpty || !directory.log.corruption.isEmpty
            XCTAssertTrue(isNoticed, context)
            try directory.repair([])
            try repair(directory, from: model.entries, context)
            XCTAssertEqual(try contents(of: directory).entries, model.entries, context)
            XCTAssertEqual(try contents(of: open(copy.reboot(.lost))).entries, model.entries, context)
        }
    }

    /// The checkpoint's entry is replaced by a different entry at the same index.
    func testCheckpointFromAnotherHistoryIsIgnored() throws {
        let (disk, model) = try makeAppliedLog()
        var directory = try open(disk)
        XCTAssertNotNil(directory.recovered.checkpoint)
        var other = model
        other.truncate(after: LogIndex(model.last.index.rawValue - 2))
        var generator = SeededGenerator(seed: 8)
        for count in [1, 2, 3] {
            let entries = Workload.entries(count, term: Term(99), after: other, using: &generator)
            try directory.persist([
                Persist(token: PersistToken(UInt64(count)), truncateAfter: other.last.index, entries: entries)
            ])
            try directory.close()
            directory = try open(disk)
            XCTAssertNil(directory.recovered.checkpoint, "\(count)")
            XCTAssertEqual(try contents(of: directory).entries, other.entries + entries, "\(count)")
        }
    }

    // MARK: Invalid summaries

    private func checkRenewed(_ disk: FaultyDisk, _ model: LogModel, _ expected: [UInt8], _ context: String) throws {
        let directory = try open(disk)
        XCTAssertEqual(directory.recovered.corruption, [], context)
        XCTAssertEqual(try contents(of: directory).entries, model.entries, context)
        XCTAssertEqual(disk.bytes(of: summary), expected, context)
    }

    func testCorruptTruncatedOrMissingSummaryIsRebuilt() throws {
        try skipUnlessExhaustive()
        let (disk, model) = try makeAppliedLog()
        let bytes = try XCTUnwrap(disk.bytes(of: summary))
        for offset in bytes.indices {
            try checkRenewed(
                flipped(disk, bit: offset % 8, ofByte: offset, in: summary),
                model,
                bytes,
                "byte \(offset)"
            )
            let shorter = disk.copy()
            shorter.plant(Array(bytes[..<offset]), at: summary)
            try checkRenewed(shorter, model, bytes, "\(offset) bytes")
        }
        let longer = disk.copy()
        longer.plant(bytes + [0], at: summary)
        try checkRenewed(longer, model, bytes, "longer")
        let missing = disk.copy()
        missing.plant(nil, at: summary)
        try checkRenewed(missing, model, bytes, "missing")
        let unreadable = disk.copy()
        unreadable.spoil(0..<bytes.count, of: summary)
        XCTAssertEqual(try contents(of: open(unreadable)).entries, model.entries)
    }

    /// The summary is intact and has the right segment number, but was built from different contents.
    func testSummaryThatDoesNotMatchItsSegmentIsRebuilt() throws {
        let (disk, model) = try makeAppliedLog()
        let bytes = try XCTUnwrap(disk.bytes(of: summary))
        for seed in 5...25 as ClosedRange<UInt64> {
            let other = FaultyDisk(seed: 2)
            let directory = try open(other)
            var generator = SeededGenerator(seed: seed)
            var otherModel = LogModel()
            for token in 1...8 as ClosedRange<UInt64> {
                let part = Persist(
                    token: PersistToken(token),
                    entries: Workload.entries(2, term: 1, after: otherModel, payloadBytesMax: 30, using: &generator)
                )
                try directory.persist([part])
                otherModel.apply(part)
            }
            let foreign = try XCTUnwrap(other.bytes(of: summary))
            XCTAssertNotEqual(foreign, bytes)
            let copy = disk.copy()
            copy.plant(foreign, at: summary)
            try checkRenewed(copy, model, bytes, "seed \(seed)")
        }
    }

    /// A repair changes the offsets of the segment's records.
    func testRepairDeletesSummaryBeforeRewritingSegment() throws {
        try skipUnlessExhaustive()
        let (disk, model) = try makeAppliedLog()
        let old = try XCTUnwrap(disk.bytes(of: summary))
        let damaged = flipped(disk, bit: 1, ofByte: 64 + 40 + 40, in: first)
        let rehearsal = damaged.copy()
        let directory = try open(rehearsal)
        var scrub = ScrubCursor(directory.log)
        while try !scrub.step(bytesMax: 1000).isRoundComplete {}
        let start = rehearsal.operations
        try repair(directory, from: model.entries, "rehearsal")
        XCTAssertNotEqual(rehearsal.bytes(of: summary), old)
        for operation in start + 1...rehearsal.operations {
            for fault in [FaultyDisk.Fault.powerCutBefore, .powerCutAfter, .powerCutWithin] {
                for fate in [PowerLossEffect.lost, .kept, .drawn] {
                    let copy = damaged.copy()
                    let directory = try open(copy)
                    var scrub = ScrubCursor(directory.log)
                    while try !scrub.step(bytesMax: 1000).isRoundComplete {}
                    copy.inject(fault, at: operation)
                    XCTAssertThrowsError(try directory.repair(model.entries))
                    let context = "operation \(operation) \(fault) \(fate)"
                    let again = try open(copy.reboot(fate))
                    try checkServed(again, model.entries, context)
                    try repair(again, from: model.entries, context)
                    XCTAssertEqual(try contents(of: again).entries, model.entries, context)
                }
            }
        }
    }

    func testCorruptionFoundAtStartupForcesFullScan() throws {
        let (disk, _) = try makeAppliedLog()
        let copy = flipped(disk, bit: 3, ofByte: 64 + 40 + 40, in: first)
        XCTAssertEqual(try open(copy.copy()).recovered.corruption, [])
        copy.flip(bit: 3, ofByte: 64 + 40 + 40, in: second)
        let directory = try open(copy)
        XCTAssertEqual(directory.recovered.corruption.map(\.file), [first, second])
        XCTAssertNil(directory.recovered.checkpoint)
    }

    /// If the tail is lost, other data may be lost too.
    func testLostTailForcesFullScan() throws {
        let disk = FaultyDisk(seed: 1)
        let directory = try open(disk)
        var (model, applied) = (LogModel(), LogModel())
        var generator = SeededGenerator(seed: 4)
        for token in 1...40 as ClosedRange<UInt64> {
            let entries = Workload.entries(2, term: 1, after: model, payloadBytesMax: 30, using: &generator)
            let part = Persist(token: PersistToken(token), entries: entries)
            try directory.persist([part])
            model.apply(part)
            if disk.bytes(of: "log/0000000003.log") == nil { applied = model }
        }
        directory.keepCheckpoint(at: applied.last, chain: applied.lastChain) { [] }
        try directory.close()
        let copy = flipped(disk.copy(), bit: 3, ofByte: 64 + 40 + 40, in: first)
        XCTAssertEqual(try open(copy.copy()).recovered.corruption, [])
        for name in try copy.list("log") where name.hasSuffix(".log") && name > "0000000002.log" {
            copy.plant(nil, at: "log/" + name)
        }
        XCTAssertEqual(try open(copy).recovered.corruption.map(\.file), [first])
    }

    /// Derived files must not use space that the log needs.
    func testSummaryIsNotWrittenWhenDiskSpaceIsLow() throws {
        let (disk, model) = try makeAppliedLog()
        let bytes = try XCTUnwrap(disk.bytes(of: summary))
        for (diskSpace, isMade) in [(bytes.count * 3 / 2, false), (bytes.count * 2, true)] {
            let copy = disk.copy()
            copy.plant(nil, at: summary)
            copy.setCapacity(copy.usedBytes + diskSpace)
            XCTAssertEqual(try contents(of: open(copy)).entries, model.entries)
            XCTAssertEqual(copy.bytes(of: summary), isMade ? bytes : nil, "\(diskSpace) bytes")
        }
    }

    func testSummariesOfDeletedSegmentsAreRemoved() throws {
        let (disk, model) = try makeAppliedLog()
        let directory = try open(disk)
        let entry = model.entries[model.entries.count - 2]
        try directory.trim(to: StoredSnapshot(entry: entry.id, chain: entry.chain, membership: [], state: [1]))
        XCTAssertNil(disk.bytes(of: first))
        XCTAssertNil(disk.bytes(of: summary))
        try directory.close()
        // Simulate a crash between the deletion of a segment and that of its summary.
        let (other, _) = try makeAppliedLog()
        let copy = disk.copy()
        copy.plant(other.bytes(of: summary), at: summary)
        copy.plant(other.bytes(of: summary), at: "log/0000000009.summary")
        XCTAssertEqual(try contents(of: open(copy)).entries, Array(model.entries.suffix(1)))
        XCTAssertEqual(try copy.list("log").filter { $0.hasSuffix(".summary") }, [])
    }

    /// After a trim, the first segment may start with a truncation back to the snapshot's entry.
    func testFirstSegmentMayStartAfterSnapshotEntry() throws {
        try skipUnlessExhaustive()
        for cut in 5...40 as ClosedRange<UInt64> {
            let disk = FaultyDisk(seed: 1)
            let directory = try openFormed(disk)
            var model = LogModel()
            var generator = SeededGenerator(seed: 4)
            var base = StoredSnapshot(entry: .zero, chain: .empty, membership: [], state: [1])
            for token in 1...60 as ClosedRange<UInt64> {
                var part = Persist(token: PersistToken(token))
                if token == cut {
                    model.truncate(after: LogIndex(model.last.index.rawValue - 4))
                    part.truncateAfter = model.last.index
                    (base.entry, base.chain) = (model.last, model.lastChain)
                }
                part.entries = Workload.entries(2, term: 1, after: model, payloadBytesMax: 100, using: &generator)
                try directory.persist([part])
                model.apply(part)
            }
            try directory.trim(to: base)
            model.trim(to: base)
            keepCheckpoint(in: directory)
            try directory.close()
            let again = try openFormed(disk)
            XCTAssertEqual(again.recovered.corruption, [], "cut \(cut)")
            XCTAssertEqual(try contents(of: again).entries, model.entries, "cut \(cut)")
        }
    }

    // MARK: Random workloads

    func testSummariesMatchSegmentsAfterAppendsAndTruncations() throws {
        try skipUnlessExhaustive()
        var used = 0
        for seed in 1...60 as ClosedRange<UInt64> {
            let disk = FaultyDisk(seed: seed)
            let directory = try openFormed(disk)
            for call in Workload(seed: seed, calls: 40).calls { try directory.persist(call) }
            used += try checkSummaries(of: directory, on: disk, "seed \(seed)")
        }
        XCTAssertGreaterThan(used, 240)
    }

    func testSummariesMatchSegmentsAfterTrimsAndInstalls() throws {
        try skipUnlessExhaustive()
        var used = 0
        for seed in 1...60 as ClosedRange<UInt64> {
            let disk = FaultyDisk(seed: seed)
            let directory = try openFormed(disk)
            for step in SnapshotWorkload(seed: seed, steps: 40).steps { try step.run(on: directory) }
            used += try checkSummaries(of: directory, on: disk, "seed \(seed)")
        }
        XCTAssertGreaterThan(used, 0)
    }

    /// Checks that startup recovers the same log with and without summaries, and rebuilds identical summaries.
    ///
    /// - Returns: the number of summaries.
    private func checkSummaries(of directory: DataDirectory, on disk: FaultyDisk, _ context: String) throws -> Int {
        keepCheckpoint(in: directory)
        let expected = try contents(of: directory)
        try directory.close()
        let again = try openFormed(disk.copy())
        XCTAssertEqual(try contents(of: again).entries, expected.entries, context)
        XCTAssertEqual(again.recovered.checkpoint?.entry, expected.last, context)
        let names = try disk.list("log").filter { $0.hasSuffix(".summary") }
        let bare = disk.copy()
        XCTAssertEqual(try openFormed(bare).log.summary, again.log.summary, context)
        for name in names {
            XCTAssertEqual(bare.bytes(of: "log/" + name), disk.bytes(of: "log/" + name), "\(context), \(name)")
        }
        return names.count
    }

    func testWitnessLogIsRecoveredFromSummaries() throws {
        let disk = FaultyDisk(seed: 1)
        let directory = try openFormed(disk)
        for call in Workload(seed: 4, calls: 60, isWitness: true).calls { try directory.persist(call) }
        keepCheckpoint(in: directory)
        let expected = try contents(of: directory)
        try directory.close()
        XCTAssertGreaterThan(try disk.list("log").filter { $0.hasSuffix(".summary") }.count, 2)
        XCTAssertEqual(try contents(of: openFormed(disk)).entries, expected.entries)
    }
}
