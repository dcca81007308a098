import Foundation
import TandemRaft
import TandemSimulatedDisk
import TestSelection
import XCTest

@testable import TandemStorage

/// Corruption of the log is always detected, never prevents startup and never causes wrong entries to be served. Intact
/// copies repair it (Pitfalls.md B14, B15, R10).
final class CorruptionTests: CorruptionTestCase {
    func testB15AnyBitFlipInLogIsDetectedAndRepaired() throws {
        try skipUnlessExhaustive()
        let isLong = ProcessInfo.processInfo.environment["TANDEM_LONG_TESTS"] == "1"
        for sealed in [true, false] {
            let (disk, model) = try makeLog(sealed: sealed)
            // A corrupt seal looks like a torn one, and the batch before it is unaffected.
            let seal = sealed ? 56 : 0
            let ends = try [first: end(of: first, on: disk), second: end(of: second, on: disk) - seal]
            var losses = 0
            for path in [first, second] {
                for offset in 0..<(ends[path] ?? 0) + 64 {
                    for bit in sealed && isLong ? 0..<8 : offset % 8..<offset % 8 + 1 {
                        let (corruption, isShorter) = try checkRepairable(
                            flipped(disk, bit: bit, ofByte: offset, in: path),
                            model,
                            mayLoseLastBatch: !sealed,
                            "sealed \(sealed), \(path), byte \(offset).\(bit)"
                        )
                        losses += isShorter ? 1 : 0
                        let isUsed = offset < ends[path] ?? 0
                        let isNoticed = isShorter || corruption.first?.file == path
                        XCTAssertEqual(isNoticed, isUsed, "sealed \(sealed), \(path), byte \(offset).\(bit)")
                    }
                }
            }
            // Without a seal, corruption of the last batch is indistinguishable from a torn write.
            XCTAssertEqual(losses > 0, !sealed)
        }
    }

    func testBitFlipsInWitnessLogAreRepaired() throws {
        try skipUnlessExhaustive()
        let (disk, model) = try makeLog(sealed: true, isWitness: true)
        for path in [first, second] {
            for offset in 0..<(try end(of: path, on: disk)) {
                let copy = flipped(disk, bit: offset % 8, ofByte: offset, in: path)
                try checkRepairable(copy, model, isWitness: true, "\(path), byte \(offset)")
            }
        }
    }

    /// Each seed overwrites a random byte range with zeros, random bytes or bytes from elsewhere in the file.
    func testB14OverwrittenByteRangeIsRepaired() throws {
        try skipUnlessExhaustive()
        let (disk, model) = try makeLog(sealed: true)
        // Keep the seal intact, so that recovery does not mistake corruption for a torn write.
        let limit = try end(of: second, on: disk) - 56
        for seed in 1...UInt64(testSize(200, long: 600)) {
            var generator = SeededGenerator(seed: seed)
            let path = Bool.random(using: &generator) ? first : second
            var bytes = try XCTUnwrap(disk.bytes(of: path))
            let end = path == second ? limit : bytes.count
            let start = Int.random(in: 0..<end, using: &generator)
            let stop = min(end, start + Int.random(in: 1...600, using: &generator))
            let source = Int.random(in: 0..<bytes.count - (stop - start), using: &generator)
            let copied = Array(bytes[source..<source + stop - start])
            let mode = Int.random(in: 0..<3, using: &generator)
            for offset in start..<stop {
                switch mode {
                case 0: bytes[offset] = 0
                case 1: bytes[offset] = UInt8.random(in: 0...255, using: &generator)
                default: bytes[offset] = copied[offset - start]
                }
            }
            let copy = disk.copy()
            copy.plant(bytes, at: path)
            try checkRepairable(copy, model, "seed \(seed): \(path), bytes \(start)..<\(stop), mode \(mode)")
        }
    }

    func testMultipleBitFlipsAreRepaired() throws {
        try skipUnlessExhaustive()
        let (disk, model) = try makeLog(sealed: true)
        let limit = try end(of: second, on: disk) - 56
        for seed in 1...UInt64(testSize(100, long: 300)) {
            var generator = SeededGenerator(seed: seed)
            let copy = disk.copy()
            for _ in 0..<Int.random(in: 2...12, using: &generator) {
                let path = Bool.random(using: &generator) ? first : second
                let end = path == second ? limit : disk.bytes(of: path)?.count ?? 0
                copy.flip(
                    bit: Int.random(in: 0..<8, using: &generator),
                    ofByte: Int.random(in: 0..<end, using: &generator),
                    in: path
                )
            }
            try checkRepairable(copy, model, "seed \(seed)")
        }
    }

    /// The disk returns an I/O error for a sector, either at startup or later.
    func testUnreadableSectorsAreRepaired() throws {
        let (disk, model) = try makeLog(sealed: true)
        for (path, sector) in [(first, 0..<512), (first, 512..<832), (second, 0..<512)] {
            let copy = disk.copy()
            copy.spoil(sector, of: path)
            let (corruption, _) = try checkRepairable(copy, model, "\(path), \(sector)")
            XCTAssertEqual(corruption.first?.file, path)
            let later = disk.copy()
            let directory = try open(later)
            later.spoil(sector, of: path)
            try checkServed(directory, model.entries, "\(path), \(sector)")
            try repair(directory, from: model.entries, "\(path), \(sector)")
            XCTAssertEqual(try contents(of: directory).entries, model.entries)
            XCTAssertEqual(try open(later.reboot(.lost)).recovered.corruption, [])
        }
    }

    /// Truncates the first segment to every length, then extends each segment by one byte.
    func testSegmentWithWrongLengthIsRepaired() throws {
        try skipUnlessExhaustive()
        let (disk, model) = try makeLog(sealed: true)
        let bytes = try XCTUnwrap(disk.bytes(of: first))
        for length in 0..<bytes.count {
            let copy = disk.copy()
            copy.plant(Array(bytes[..<length]), at: first)
            try checkRepairable(copy, model, "\(length) bytes")
        }
        for path in [first, second] {
            let longer = disk.copy()
            longer.plant(try XCTUnwrap(disk.bytes(of: path)) + [0], at: path)
            let (corruption, _) = try checkRepairable(longer, model, path)
            XCTAssertEqual(corruption, [Corruption(file: path, offset: try XCTUnwrap(disk.bytes(of: path)?.count))])
        }
    }

    func testBitFlipIsToleratedInOneVoteSlotButFatalInTheIdentityFile() throws {
        try skipUnlessExhaustive()
        let (disk, model) = try makeLog(sealed: true)
        let directory = try open(disk)
        try directory.persist([Persist(token: PersistToken(1), hardState: HardState(term: 9, vote: "b"))])
        try directory.close()
        for path in ["vote", "identity"] {
            let bytes = try XCTUnwrap(disk.bytes(of: path))
            for offset in bytes.indices {
                let copy = flipped(disk, bit: offset % 8, ofByte: offset, in: path)
                if path == "identity" {
                    assertThrows("damaged", try open(copy))
                } else {
                    // The other slot has the same vote.
                    let found = try contents(of: open(copy))
                    XCTAssertEqual(found, LogModel(hardState: HardState(term: 9, vote: "b"), entries: model.entries))
                }
            }
        }
        let both = disk.copy()
        both.flip(bit: 0, ofByte: 40, in: "vote")
        both.flip(bit: 0, ofByte: 4096 + 40, in: "vote")
        assertThrows("damaged", try open(both))
    }

    /// The next vote must overwrite the corrupt slot, or a torn write would destroy the only intact one.
    func testVoteSurvivesTornWriteAfterOneSlotIsCorrupted() throws {
        for offset in [0, 4096] {
            for fault in [FaultyDisk.Fault.powerCutWithin, .powerCutAfter] {
                for fate in [PowerLossEffect.lost, .kept, .drawn] {
                    let disk = FaultyDisk(seed: 3)
                    let directory = try open(disk)
                    let old = HardState(term: 9, vote: "b"), new = HardState(term: 10, vote: "c")
                    try directory.persist([Persist(token: PersistToken(1), hardState: old)])
                    try directory.copyVote()
                    disk.flip(bit: 1, ofByte: offset + 40, in: "vote")
                    disk.inject(fault, at: disk.operations + 1)
                    XCTAssertThrowsError(
                        try directory.persist([Persist(token: PersistToken(2), hardState: new)])
                    )
                    let found = try open(disk.reboot(fate)).hardState
                    XCTAssertTrue([old, new].contains(found), "\(offset) \(fault) \(fate): \(found)")
                }
            }
        }
    }

    func testCorruptionReportNamesFileOffsetAndEntries() throws {
        let (disk, _) = try makeLog(sealed: true)
        // The offset is in the first entry's payload, after the segment header, base record and record header.
        let copy = flipped(disk, bit: 3, ofByte: 64 + 40 + 40, in: first)
        let directory = try open(copy)
        let corruption = Corruption(file: first, offset: 104, entries: 1...1)
        XCTAssertEqual(directory.recovered.corruption, [corruption])
        XCTAssertThrowsError(try directory.log.entry(at: 1)) { error in
            XCTAssertEqual((error as? StorageError)?.code, .damaged(corruption))
            XCTAssertTrue("\(error)".contains(first), "\(error)")
        }
        XCTAssertThrowsError(try directory.log.entries(from: 1, through: 6, bytesMax: 1 << 20))
    }

    // MARK: Missing and foreign files

    func testMissingFirstSegmentIsRepaired() throws {
        let (disk, model) = try makeLog(sealed: true)
        let copy = disk.copy()
        copy.plant(nil, at: first)
        let (corruption, _) = try checkRepairable(copy, model, "the first segment is missing")
        XCTAssertEqual(corruption.map(\.file), [first])
        XCTAssertEqual(corruption.first?.entries?.lowerBound, 1)
    }

    func testMissingVoteOrIdentityFileIsReportedAsCorruption() throws {
        let (disk, _) = try makeLog(sealed: true)
        for path in ["vote", "identity"] {
            let copy = disk.copy()
            copy.plant(nil, at: path)
            assertThrows("damaged", try open(copy))
        }
    }

    func testB18FileFromAnotherNodeIsRejected() throws {
        let (disk, _) = try makeLog(sealed: true)
        let other = FaultyDisk(seed: 2)
        let directory = try DataDirectory.open(on: other, node: "b", incarnation: 99, settings: settings())
        try directory.adopt(cluster: cluster, bootstrap: nil)
        try directory.close()
        for path in [first, "vote"] {
            let copy = disk.copy()
            copy.plant(other.bytes(of: path), at: path)
            assertThrows("foreign", try open(copy))
        }
        assertThrows("foreign", try DataDirectory.open(on: other.copy(), node: "a", incarnation: 1))
    }

    func testSegmentUnderWrongNameIsTreatedAsCorrupt() throws {
        let (disk, model) = try makeLog(sealed: true)
        disk.plant(disk.bytes(of: second), at: first)
        let (corruption, _) = try checkRepairable(disk, model, "the second segment as the first")
        XCTAssertEqual(corruption.first?.file, first)
    }

    func testUnknownSegmentVersionIsReportedAsUnsupported() throws {
        let (disk, _) = try makeLog(sealed: true)
        var bytes = try XCTUnwrap(disk.bytes(of: first))
        bytes[8] = 2
        var checksum = CRC32C()
        checksum.update(bytes[0..<60])
        for place in 0..<4 { bytes[60 + place] = UInt8(truncatingIfNeeded: checksum.value >> UInt32(8 * place)) }
        disk.plant(bytes, at: first)
        assertThrows("unsupported", try open(disk))
    }
}
