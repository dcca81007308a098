import TandemRaft
import TandemSimulatedDisk
import TestSelection
import XCTest

@testable import TandemStorage

/// A snapshot that is corrupt or does not match the log never causes data to be deleted (Pitfalls.md B16).
final class SnapshotCorruptionTests: CorruptionTestCase {
    private var generator = SeededGenerator(seed: 13)

    /// Builds a log of 40 entries, trimmed through entry 30. Returns the disk and the expected contents.
    private func makeTrimmed() throws -> (FaultyDisk, LogModel) {
        let disk = FaultyDisk(seed: 1)
        let directory = try openFormed(disk)
        var model = LogModel()
        for token in 1...20 as ClosedRange<UInt64> {
            let part = Persist(
                token: PersistToken(token),
                entries: Workload.entries(2, term: 1, after: model, payloadBytesMax: 200, using: &generator)
            )
            try directory.persist([part])
            model.apply(part)
        }
        let entry = model.entries[29]
        let base = StoredSnapshot(entry: entry.id, chain: entry.chain, membership: [1, 2], state: [3, 4, 5])
        try directory.trim(to: base)
        model.trim(to: base)
        try directory.close()
        return (disk.copy(), model)
    }

    private func files(on disk: FaultyDisk) throws -> [String: [UInt8]?] {
        var files: [String: [UInt8]?] = [:]
        for name in try disk.list("") where name != "log" && name != "lock" { files[name] = disk.bytes(of: name) }
        for name in try disk.list("log") { files["log/" + name] = disk.bytes(of: "log/" + name) }
        return files
    }

    func testBitFlipInSnapshotIsRepairedFromMirror() throws {
        try skipUnlessExhaustive()
        let (disk, model) = try makeTrimmed()
        let before = try files(on: disk)
        for path in ["base", "base.copy"] {
            for offset in 0..<(disk.bytes(of: path)?.count ?? 0) {
                let copy = disk.copy()
                copy.flip(bit: offset % 8, ofByte: offset, in: path)
                let directory = try openFormed(copy)
                XCTAssertEqual(directory.recovered.corruption, [Corruption(file: path, offset: 0)])
                XCTAssertEqual(try contents(of: directory), model)
                try directory.close()
                XCTAssertEqual(try files(on: copy)[path], before[path], "\(path), byte \(offset)")
            }
        }
    }

    func testB16CorruptSnapshotNeverCausesDeletion() throws {
        let (disk, _) = try makeTrimmed()
        for path in ["base", "base.copy"] { disk.flip(bit: 1, ofByte: 70, in: path) }
        let before = try files(on: disk)
        assertThrows("damaged", try openFormed(disk))
        XCTAssertEqual(try files(on: disk), before)
    }

    /// Builds before the first release used a different layout with the same version number. Such a file must be
    /// rejected, not misread.
    func testSnapshotInPrereleaseLayoutIsUnsupported() throws {
        let (disk, _) = try makeTrimmed()
        let bytes = try XCTUnwrap(disk.bytes(of: "base"))
        // That layout had an epoch number and ID before the lengths.
        for epoch in [0, 1, UInt8.max] {
            var old = bytes[..<80] + [UInt8](repeating: epoch, count: 16) + bytes[80..<bytes.count - 4]
            var checksum = CRC32C()
            checksum.update(old)
            for place in 0..<4 { old.append(UInt8(truncatingIfNeeded: checksum.value >> UInt32(8 * place))) }
            for path in ["base", "base.copy"] { disk.plant(Array(old), at: path) }
            let before = try files(on: disk)
            assertThrows("unsupported", try openFormed(disk))
            XCTAssertEqual(try files(on: disk), before)
        }
    }

    func testMissingSnapshotOfATrimmedLogIsReportedAsCorruption() throws {
        let (disk, model) = try makeTrimmed()
        let one = disk.copy()
        one.plant(nil, at: "base")
        XCTAssertEqual(try contents(of: openFormed(one)), model)
        for path in ["base", "base.copy"] { disk.plant(nil, at: path) }
        let before = try files(on: disk)
        let directory = try openFormed(disk)
        let lost = try XCTUnwrap(directory.recovered.corruption.first?.entries)
        XCTAssertEqual(lost.lowerBound, 1)
        for (path, bytes) in before where path.hasPrefix("log") { XCTAssertEqual(disk.bytes(of: path), bytes, path) }
        // The later entries are still readable, and a peer's snapshot can be installed.
        XCTAssertEqual(try directory.log.entry(at: 39), model.entries[8])
        let base = StoredSnapshot(entry: EntryID(term: 2, index: 60), chain: ChainValue(5), membership: [], state: [])
        try directory.install(base)
        XCTAssertEqual(try contents(of: openFormed(disk.reboot(.lost))), LogModel(base: base))
    }

    func testSnapshotFromAnotherNodeIsRejected() throws {
        let (disk, _) = try makeTrimmed()
        let other = FaultyDisk(seed: 2)
        let directory = try DataDirectory.open(on: other, node: "b", incarnation: 99, settings: settings())
        try directory.adopt(cluster: cluster, bootstrap: nil)
        try directory.install(
            StoredSnapshot(entry: EntryID(term: 1, index: 30), chain: .empty, membership: [], state: [])
        )
        try directory.close()
        for path in ["base", "base.copy"] { disk.plant(other.bytes(of: path), at: path) }
        assertThrows("foreign", try openFormed(disk))
    }

    /// The snapshot predates the last trim, so the entries between it and the log are missing.
    func testStaleSnapshotLeavesRepairableGap() throws {
        let (disk, model) = try makeTrimmed()
        let (old, oldCopy) = (disk.bytes(of: "base"), disk.bytes(of: "base.copy"))
        let directory = try openFormed(disk)
        let last = try XCTUnwrap(model.entries.last)
        var longer = model
        for token in 1...20 as ClosedRange<UInt64> {
            let entries = Workload.entries(2, term: 2, after: longer, payloadBytesMax: 200, using: &generator)
            try directory.persist([Persist(token: PersistToken(token), entries: entries)])
            longer.entries += entries
        }
        let entry = longer.entries[25]
        XCTAssertGreaterThan(entry.index, last.index)
        try directory.trim(to: StoredSnapshot(entry: entry.id, chain: entry.chain, membership: [], state: []))
        try directory.close()
        disk.plant(old, at: "base")
        disk.plant(oldCopy, at: "base.copy")
        let again = try openFormed(disk)
        let lost = try XCTUnwrap(again.recovered.corruption.first?.entries)
        XCTAssertEqual(lost.lowerBound, 31)
        XCTAssertEqual(again.log.summary.last, longer.last)
        try again.repair(longer.entries.filter { $0.index <= lost.upperBound.next })
        XCTAssertEqual(try contents(of: again), longer)
        XCTAssertEqual(try contents(of: openFormed(disk.reboot(.lost))), longer)
    }

    // MARK: Corruption in logs with a snapshot

    /// Corrupts random ranges of logs that were trimmed, replaced and closed. Corruption before the snapshot is
    /// ignored, and the rest is repaired.
    func testRandomCorruptionInLogWithSnapshotIsRepaired() throws {
        try skipUnlessExhaustive()
        var damaged = 0
        for seed in 1...250 as ClosedRange<UInt64> {
            let disk = FaultyDisk(seed: seed)
            let directory = try openFormed(disk)
            var model = LogModel()
            for step in SnapshotWorkload(seed: seed, steps: 40).steps {
                try step.run(on: directory)
                step.apply(to: &model)
            }
            try directory.close()
            var generator = SeededGenerator(seed: seed)
            guard let used = try usedBytes(of: disk) else { continue }
            let copy = disk.copy()
            for _ in 0..<Int.random(in: 1...4, using: &generator) {
                let (path, count) = used[Int.random(in: used.indices, using: &generator)]
                let start = Int.random(in: 0..<count, using: &generator)
                let length = Bool.random(using: &generator) ? 1 : Int.random(in: 1...500, using: &generator)
                var bytes = copy.bytes(of: path) ?? []
                for offset in start..<min(count, start + length) { bytes[offset] ^= 0x24 }
                copy.plant(bytes, at: path)
            }
            let context = "seed \(seed)"
            let again = try openFormed(copy)
            XCTAssertNil(again.recovered.lostFrom, context)
            damaged += again.log.corruption.isEmpty ? 0 : 1
            try checkServed(again, model.entries, context)
            try repair(again, from: model.entries, context)
            XCTAssertEqual(try contents(of: again), model, context)
            let settled = try openFormed(copy.reboot(.lost))
            XCTAssertEqual(settled.recovered.corruption, [], context)
            XCTAssertEqual(try contents(of: settled), model, context)
        }
        XCTAssertGreaterThan(damaged, 30)
    }

    /// The segments in use and their used lengths, excluding the final seal. Nil if the log has no seal.
    private func usedBytes(of disk: FaultyDisk) throws -> [(String, Int)]? {
        let paths = try disk.list("log").map { "log/" + $0 }
        var used = try paths.map { ($0, try end(of: $0, on: disk)) }.filter { $0.1 > 64 }
        guard let last = used.popLast(), let bytes = disk.bytes(of: last.0), bytes[(last.1 + 7) & ~7 - 16] == 2 else {
            return nil
        }
        return used + [(last.0, last.1 - 56)]
    }

    // MARK: Files left by a crash (modelled on canonical/raft's test_uv_load.c)

    func testPartiallyWrittenSnapshotsAreIgnored() throws {
        let (disk, model) = try makeTrimmed()
        disk.plant([1, 2, 3], at: "base.new")
        disk.plant([4], at: "base.copy.new")
        let directory = try openFormed(disk)
        XCTAssertEqual(try contents(of: directory), model)
        XCTAssertEqual(directory.recovered.corruption, [])
    }

    /// Simulates a crash after the snapshot was written, but before the segments were deleted.
    func testSegmentsCoveredBySnapshotAreDeletedAtStartup() throws {
        let disk = FaultyDisk(seed: 1)
        let directory = try openFormed(disk)
        var model = LogModel()
        for token in 1...20 as ClosedRange<UInt64> {
            let part = Persist(
                token: PersistToken(token),
                entries: Workload.entries(2, term: 1, after: model, payloadBytesMax: 200, using: &generator)
            )
            try directory.persist([part])
            model.apply(part)
        }
        let entry = model.entries[29]
        let base = StoredSnapshot(entry: entry.id, chain: entry.chain, membership: [], state: [])
        let whole = disk.copy()
        try directory.trim(to: base)
        model.trim(to: base)
        let kept = try disk.list("log")
        XCTAssertGreaterThan(try whole.list("log").count, kept.count)
        for path in ["base", "base.copy"] { whole.plant(disk.bytes(of: path), at: path) }
        let next = whole.copy()
        XCTAssertEqual(try contents(of: openFormed(next)), model)
        XCTAssertEqual(try next.list("log"), kept)
        XCTAssertNil(next.bytes(of: first))
    }

    func testMissingSegmentAfterSnapshotIsRepaired() throws {
        let (disk, model) = try makeTrimmed()
        let names = try disk.list("log").filter { $0.hasSuffix(".log") }
        XCTAssertGreaterThan(names.count, 1)
        for name in names.dropLast() {
            let copy = disk.copy()
            copy.plant(nil, at: "log/" + name)
            let directory = try openFormed(copy)
            let lost = try XCTUnwrap(directory.recovered.corruption.first?.entries)
            XCTAssertEqual(lost.lowerBound, 31)
            try directory.repair(model.entries.filter { $0.index <= lost.upperBound.next })
            XCTAssertEqual(try contents(of: directory), model)
            XCTAssertEqual(try contents(of: openFormed(copy.reboot(.lost))), model)
        }
    }
}
