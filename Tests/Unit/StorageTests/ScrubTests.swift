import Foundation
import TandemRaft
import TandemSimulatedDisk
import TandemStorage
import TestSelection
import XCTest

/// Scrubbing finds corruption in entries that no client reads.
final class ScrubTests: CorruptionTestCase {
    /// Scrubs until the round is complete, and returns the corruption found.
    private func round(_ scrub: inout ScrubCursor, bytesMax: Int = 100) throws -> [Corruption] {
        var corruption: [Corruption] = []
        for _ in 0..<1000 {
            let step = try scrub.step(bytesMax: bytesMax)
            corruption += step.corruption
            XCTAssertLessThanOrEqual(step.bytes, bytesMax + 400)
            if step.isRoundComplete { return corruption }
        }
        XCTFail("the round does not end")
        return corruption
    }

    func testScrubDetectsBitFlipAtEveryOffset() throws {
        try skipUnlessExhaustive()
        let (disk, model) = try makeLog(sealed: true)
        for path in [first, second] {
            let stop = try end(of: path, on: disk)
            for offset in 64..<stop + 64 where offset < disk.bytes(of: path)?.count ?? 0 {
                let copy = disk.copy()
                let directory = try open(copy)
                var scrub = ScrubCursor(directory.log)
                XCTAssertEqual(try round(&scrub), [])
                copy.flip(bit: offset % 8, ofByte: offset, in: path)
                let context = "\(path), byte \(offset)"
                let found = try round(&scrub)
                XCTAssertEqual(found.isEmpty, offset >= stop, context)
                XCTAssertEqual(found, directory.log.corruption, context)
                try directory.repair([])
                try repair(directory, from: model.entries, context)
                XCTAssertEqual(try round(&scrub), [], context)
                XCTAssertEqual(try contents(of: directory).entries, model.entries, context)
            }
        }
    }

    func testScrubDetectsUnreadableSector() throws {
        let (disk, model) = try makeLog(sealed: true)
        let directory = try open(disk)
        var scrub = ScrubCursor(directory.log)
        disk.spoil(512..<832, of: first)
        XCTAssertEqual(try round(&scrub).first?.file, first)
        try repair(directory, from: model.entries, "after a scrub")
        XCTAssertEqual(try round(&scrub), [])
    }

    func testScrubCompletesWithAnyChunkSize() throws {
        let (disk, _) = try makeLog(sealed: true)
        let directory = try open(disk)
        for bytesMax in [1, 56, 57, 300, 100_000] {
            var scrub = ScrubCursor(directory.log)
            XCTAssertEqual(try round(&scrub, bytesMax: bytesMax), [], "\(bytesMax)")
        }
    }

    /// The log is appended to, trimmed and replaced between steps.
    func testScrubOfChangingLogReportsNoFalseCorruption() throws {
        try skipUnlessExhaustive()
        for seed in 1...20 as ClosedRange<UInt64> {
            let directory = try openFormed(FaultyDisk(seed: seed))
            var scrub = ScrubCursor(directory.log)
            for step in SnapshotWorkload(seed: seed, steps: 60).steps {
                try step.run(on: directory)
                XCTAssertEqual(try scrub.step(bytesMax: 200).corruption, [], "seed \(seed)")
            }
            _ = try round(&scrub)
            XCTAssertEqual(try round(&scrub), [], "seed \(seed)")
        }
    }

    /// The file system frees a deleted file's space only after the file is closed.
    func testScrubDoesNotKeepDeletedSegmentOpen() throws {
        let path = NSTemporaryDirectory() + "tandem-scrub-\(UUID().uuidString)"
        defer { try? FileManager.default.removeItem(atPath: path) }
        let disk = try RealDisk(path: path)
        let directory = try DataDirectory.open(on: disk, node: "a", incarnation: 1, settings: settings())
        try directory.adopt(cluster: cluster, bootstrap: [1, 2, 3])
        var (model, generator) = (LogModel(), SeededGenerator(seed: 1))
        for token in 1...40 as ClosedRange<UInt64> {
            let entries = Workload.entries(2, term: 1, after: model, payloadBytesMax: 200, using: &generator)
            let part = Persist(token: PersistToken(token), entries: entries)
            try directory.persist([part])
            model.apply(part)
        }
        var scrub = ScrubCursor(directory.log)
        XCTAssertFalse(try scrub.step(bytesMax: 100).isRoundComplete)
        let entry = model.entries[60]
        try directory.trim(to: StoredSnapshot(entry: entry.id, chain: entry.chain, membership: [7], state: [1]))
        XCTAssertFalse(FileManager.default.fileExists(atPath: "\(path)/\(first)"))
        let open = try FileManager.default.contentsOfDirectory(atPath: "/proc/self/fd").compactMap {
            try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/fd/\($0)")
        }
        XCTAssertEqual(open.filter { $0.contains(path) && $0.hasSuffix(" (deleted)") }, [])
        XCTAssertEqual(try round(&scrub), [])
    }
}
