import TandemRaft
import TandemSimulatedDisk
import TandemStorage
import XCTest

/// Which read errors stop a start, and how an operator continues.
final class ReadErrorTests: ReadErrorTestCase {
    private func open(_ disk: FaultyDisk, _ consent: LossConsent) throws -> DataDirectory {
        try DataDirectory.open(on: disk, node: "a", incarnation: 11, settings: settings(), consent: consent)
    }

    private func assertRefuses(_ disk: FaultyDisk, _ consent: LossConsent = .refused, advising advice: String) throws {
        func files() throws -> [[UInt8]?] { try (segments(of: disk) + ["vote"]).map(disk.bytes(of:)) }
        let before = try files()
        XCTAssertThrowsError(try open(disk, consent)) { XCTAssertTrue("\($0)".contains(advice), "\($0)") }
        XCTAssertTrue(try files() == before)
    }

    /// The position of the last sector that has a part of a batch.
    private func lastUsed(of sectors: [Sector], on disk: FaultyDisk) throws -> Int {
        let position = try sectors.lastIndex { sector in
            let bytes = try XCTUnwrap(disk.bytes(of: sector.path))
            return sector.bytes.contains { $0 >= 64 && bytes[$0] != 0 }
        }
        return try XCTUnwrap(position)
    }

    func testUnreadableSectorOfTheLastBatchStopsTheStart() throws {
        let (disk, model) = try makeLog(.unsealed)
        let sectors = try sectors(of: disk)
        let last = try lastUsed(of: sectors, on: disk)
        for sector in sectors[(last - 1)...last] {
            let faulty = spoiled(disk, [sector])
            try assertRefuses(faulty, advising: "Check the disk, and start the node again")
            checkCleanStart(faulty, finds: [model], "\(sector)")
        }
    }

    func testUnreadableUnusedSpaceNeedsNoOperator() throws {
        let (disk, model) = try makeLog(.sealed)
        let sectors = try sectors(of: disk)
        let unused = try sectors[(lastUsed(of: sectors, on: disk) + 1)...]
        XCTAssertFalse(unused.isEmpty)
        let directory = try open(spoiled(disk, unused))
        XCTAssertNil(directory.obstacle)
        XCTAssertEqual(try contents(of: directory), model)
    }

    /// An append to a bad block can fail, so no segment with one may stay in use.
    func testUnreadableSectorOfThePreparedSegmentIsReplaced() throws {
        for hasContinued in [false, true] {
            let (disk, original) = try makeLog(.sealed)
            var model = original
            let directory = try open(disk)
            var number: UInt64 = 9
            while directory.diskSpace.preparedBytes == 0 {
                try append(batch: number, to: directory, &model)
                number += 1
            }
            let path = try XCTUnwrap(segments(of: disk).last)
            let empty = disk.bytes(of: path)
            var before = (disk: disk.copy(), model: model)
            if hasContinued {
                // The process dies between the mark that ends a segment and the first batch of the next.
                while disk.bytes(of: path) == empty {
                    before.model = model
                    try append(batch: number, to: directory, &model)
                    number += 1
                }
                before.disk = disk.copy()
                before.disk.plant(empty, at: path)
            }
            let restarted = try open(spoiled(before.disk, [Sector(path: path, bytes: 512..<1024)]))
            XCTAssertNil(restarted.obstacle)
            model = before.model
            for batch in number..<number + 8 { try append(batch: batch, to: restarted, &model) }
            XCTAssertEqual(try contents(of: restarted).entries, model.entries)
        }
    }

    func testFindingASectorTakesFewReads() throws {
        let disk = FaultyDisk(seed: 1)
        let settings = settings(segmentBytes: 2 << 20, firstSegmentBytes: 2 << 20)
        let directory = try openFormed(disk, settings: settings)
        var model = LogModel()
        try append(batch: 1, to: directory, &model)
        let sound = disk.copy()
        _ = try open(sound, settings: settings)
        let faulty = spoiled(disk, [Sector(path: "log/0000000001.log", bytes: 70_144..<70_656)])
        XCTAssertEqual(try contents(of: open(faulty, settings: settings)).entries, model.entries)
        XCTAssertLessThan(faulty.reads, sound.reads + 100)
    }

    func testUnreadableEssentialFileAdvisesToKeepTheDirectory() throws {
        let (disk, _) = try makeLog(.trimmed)
        for paths in [["identity"], ["vote"], ["base", "base.copy"]] {
            let faulty = spoiled(disk, paths.map { Sector(path: $0, bytes: 0..<8192) })
            try assertRefuses(faulty, advising: "run tandem doctor. If this is the only node, use tandem restore.")
        }
    }

    func testSalvageKeepsReadableBatchesAndUnreadableSegments() throws {
        for shape in [Shape.unsealed, .trimmed] {
            let (disk, model) = try makeLog(shape)
            let sectors = try sectors(of: disk)
            for first in try 0...lastUsed(of: sectors, on: disk) {
                let faulty = spoiled(disk, sectors[first...])
                let directory = try open(faulty, .acceptedIfAlone)
                let loss = try directory.findLoss()
                XCTAssertEqual(loss.end, try firstLost(ifZeroed: sectors[first...], of: disk), "sector \(first)")
                try directory.discard(loss, directives: [])
                var kept = try contents(of: directory)
                XCTAssertEqual(kept.base, model.base)
                for number in 9...14 as ClosedRange<UInt64> { try append(batch: number, to: directory, &kept) }
                XCTAssertEqual(try contents(of: open(faulty.copy())), kept)
                checkCleanStart(faulty, finds: [kept], "sector \(first)")
                for sector in sectors[first...] where sector.bytes.lowerBound == 0 {
                    XCTAssertTrue(faulty.bytes(of: sector.path + ".damaged") == disk.bytes(of: sector.path))
                }
            }
        }
    }

    private func firstLost(ifZeroed sectors: ArraySlice<Sector>, of disk: FaultyDisk) throws -> LogIndex {
        let copy = disk.copy()
        for sector in sectors {
            let zeros = [UInt8](repeating: 0, count: sector.bytes.count)
            try copy.open(sector.path, creating: false).write(zeros, at: sector.bytes.lowerBound)
        }
        return try open(copy).log.summary.last.index.next
    }

    func testSalvageOfAMemberChangesNothingUnlessItIsAlone() throws {
        let (disk, _) = try makeLog(.unsealed, members: ["a", "b"])
        let faulty = spoiled(disk, try sectors(of: disk)[6...])
        try assertRefuses(faulty, advising: "keep this directory")
        try assertRefuses(faulty, .acceptedIfAlone, advising: "b at http://b")
        XCTAssertNotNil(try open(faulty, .accepted).lostFrom)
    }

    func testUnreadableMirrorIsRestored() throws {
        let (disk, model) = try makeLog(.trimmed)
        let mirrors = ["base", "base.copy"].map { Sector(path: $0, bytes: 0..<512) }
        for mirror in mirrors {
            let faulty = spoiled(disk, [mirror])
            XCTAssertEqual(try contents(of: open(faulty)), model)
            XCTAssertEqual(try open(faulty.reboot(.lost)).recovered.corruption, [])
        }
        assertThrows("ioError", try open(spoiled(disk, mirrors)))
    }

    func testOnlySalvageGivesUpAnUnreadableVote() throws {
        let (disk, model) = try makeLog(.unsealed)
        for slot in [0..<512, 4096..<4608] {
            let faulty = spoiled(disk, [Sector(path: "vote", bytes: slot)])
            try assertRefuses(faulty, advising: "tandem salvage --accept-loss")
            XCTAssertTrue(try open(faulty, .acceptedIfAlone).findLoss().isEmpty)
            let restarted = try open(faulty.reboot(.lost))
            XCTAssertEqual(restarted.hardState.term, model.last.term)
            XCTAssertEqual(try contents(of: restarted).entries, model.entries)
        }
    }
}
