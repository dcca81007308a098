import TandemRaft
import TandemSimulatedDisk
import TandemStorage
import TestSelection
import XCTest

/// Tests repair with matching and non-matching copies.
final class RepairTests: CorruptionTestCase {
    /// Builds a log in which the record headers of entries 5 to 8 are corrupt. Entry 9 cannot be verified without them,
    /// so it is also lost.
    private func makeDamaged() throws -> (FaultyDisk, LogModel, DataDirectory) {
        let (disk, model) = try makeLog(sealed: true)
        for entry in copies(model, 5...8) {
            let (path, offset) = try XCTUnwrap(place(of: entry, on: disk))
            disk.flip(bit: 2, ofByte: offset + 9, in: path)
        }
        let directory = try open(disk)
        XCTAssertEqual(directory.recovered.corruption.compactMap(\.entries?.lowerBound).min(), 5)
        XCTAssertEqual(directory.recovered.corruption.compactMap(\.entries?.upperBound).max(), 9)
        return (disk, model, directory)
    }

    /// Locates an entry's record, which starts four bytes before its chain value, index and term.
    private func place(of entry: Entry, on disk: FaultyDisk) -> (path: String, offset: Int)? {
        let numbers = [UInt64(entry.chain.rawValue) << 32, entry.index.rawValue, entry.term.rawValue]
        let pattern = numbers.flatMap { number in (0..<8).map { UInt8(truncatingIfNeeded: number >> (8 * $0)) } }
        for path in [first, second] {
            let bytes = disk.bytes(of: path) ?? []
            for offset in stride(from: 104, to: bytes.count - 32, by: 8)
            where Array(bytes[offset + 4..<offset + 24]) == Array(pattern[4...]) { return (path, offset) }
        }
        return nil
    }

    private func copies(_ model: LogModel, _ range: ClosedRange<Int>) -> [Entry] {
        Array(model.entries[range.lowerBound - 1...range.upperBound - 1])
    }

    func testRepairRejectsCopiesThatDoNotMatchTheLog() throws {
        let (disk, model, directory) = try makeDamaged()
        var generator = SeededGenerator(seed: 77)
        let others = Workload.entries(
            5,
            term: 4,
            after: LogModel(entries: copies(model, 1...4)),
            payloadBytesMax: 40,
            using: &generator
        )
        assertThrows("mismatch", try directory.repair(others))
        var changed = copies(model, 5...9)
        changed[2].payload = [1, 2, 3]
        assertThrows("mismatch", try directory.repair(changed))
        assertThrows("mismatch", try directory.repair(copies(model, 5...9).map(\.withoutPayload)))
        assertThrows("mismatch", try directory.repair(copies(model, 7...9) + copies(model, 5...6)))
        // No copy was accepted, and no other entry became unreadable.
        XCTAssertEqual(directory.log.corruption, directory.recovered.corruption)
        try checkServed(directory, model.entries, "after refused copies")
        try repair(directory, from: model.entries, "after refused copies")
        XCTAssertEqual(try contents(of: open(disk.reboot(.lost))).entries, model.entries)
    }

    /// Copies may arrive one at a time, out of order, or in excess of the request.
    func testRepairAcceptsCopiesOfEntriesInAnyOrder() throws {
        let (disk, model, directory) = try makeDamaged()
        for index in [9, 7, 5, 6, 8] {
            XCTAssertFalse(directory.log.corruption.isEmpty)
            try directory.repair(copies(model, index...index))
        }
        XCTAssertEqual(directory.log.corruption, [])
        XCTAssertEqual(try contents(of: directory).entries, model.entries)
        XCTAssertEqual(try contents(of: open(disk.reboot(.lost))).entries, model.entries)
        try directory.repair(model.entries)
        XCTAssertEqual(try contents(of: directory).entries, model.entries)
    }

    /// The read detects only the first corrupt entry, whose copy cannot be verified against the corrupt second one.
    func testB15RepairFindsCorruptionNextToDetectedEntry() throws {
        let (disk, model) = try makeLog(sealed: true)
        let directory = try open(disk)
        let places = model.entries.indices.dropFirst(2).dropLast(2)
        let first = try XCTUnwrap(places.first { model.entries[$0...$0 + 1].allSatisfy { $0.payload.count > 1 } })
        for entry in model.entries[first...first + 1] {
            let (path, offset) = try XCTUnwrap(place(of: entry, on: disk))
            disk.flip(bit: 2, ofByte: offset + 33, in: path)
        }
        assertThrows("damaged", try directory.log.entry(at: model.entries[first].index))
        XCTAssertEqual(directory.log.corruption.lostRanges.map(\.count), [1])
        let sources = [PeerCopies(id: "b", entries: model.entries)]
        let repair = LogRepair(directory: directory, sources: sources, withoutPayloads: false, mustStop: { false })
        XCTAssertEqual(try repair.run(), [])
        XCTAssertEqual(directory.log.corruption, [])
        XCTAssertEqual(try contents(of: open(disk.reboot(.lost))).entries, model.entries)
    }

    /// Corrupts different fields of adjacent entries. If an entry's chain value is lost, the next cannot be verified.
    func testB15AdjacentEntriesWithAnyCorruptFieldsAreRepaired() throws {
        try skipUnlessExhaustive()
        let (disk, model) = try makeLog(sealed: true)
        let found = try XCTUnwrap(model.entries.indices.first { $0 > 2 && $0 % 2 == 0 })
        let neighbours = Array(model.entries[found...found + 2])
        let places = try neighbours.map { try XCTUnwrap(place(of: $0, on: disk)) }
        // The offsets of the chain value, index, checksum and payload. Nil leaves the entry intact.
        let parts: [Int?] = [nil, 4, 9, 29, 32]
        for first in parts.dropFirst() {
            for second in parts {
                for third in parts {
                    let copy = disk.copy()
                    let directory = try open(copy)
                    for ((path, offset), part) in zip(places, [first, second, third]) {
                        if let part { copy.flip(bit: 2, ofByte: offset + part, in: path) }
                    }
                    let context = "\([first, second, third])"
                    let repair = LogRepair(
                        directory: directory,
                        sources: [PeerCopies(id: "b", entries: model.entries)],
                        withoutPayloads: false,
                        mustStop: { false }
                    )
                    // Repair each time a read fails.
                    for neighbour in neighbours where (try? directory.log.entry(at: neighbour.index)) != neighbour {
                        XCTAssertEqual(try repair.run(), [], context)
                        XCTAssertEqual(directory.log.corruption, [], context)
                    }
                    XCTAssertEqual(try contents(of: directory).entries, model.entries, context)
                }
            }
        }
    }

    /// An entry's chain value is lost, and no peer has the next entry. A copy of the first entry allows the second to
    /// be verified.
    func testUnreplicatedEntryIsReadableAfterItsPredecessorIsRepaired() throws {
        for isOpen in [true, false] {
            let (disk, model) = try makeLog(sealed: true)
            let lost = model.entries[model.entries.count - 3]
            let others = PeerCopies(id: "b", entries: Array(model.entries.dropLast(2)))
            let (path, offset) = try XCTUnwrap(place(of: lost, on: disk))
            if !isOpen { disk.flip(bit: 2, ofByte: offset + 4, in: path) }
            let directory = try open(disk)
            if isOpen { disk.flip(bit: 2, ofByte: offset + 4, in: path) }
            assertThrows("damaged", try directory.log.entry(at: lost.index))
            let nobody = LogRepair(directory: directory, sources: [], withoutPayloads: false, mustStop: { false })
            XCTAssertNotEqual(try nobody.run(), [])
            let repair = LogRepair(directory: directory, sources: [others], withoutPayloads: false, mustStop: { false })
            XCTAssertEqual(try repair.run(), [])
            XCTAssertEqual(directory.log.corruption, [])
            XCTAssertEqual(try contents(of: directory).entries, model.entries)
        }
    }

    /// The peer has trimmed the first of two corrupt entries, so this log must adopt the peer's snapshot. The second
    /// corrupt entry may be the one that is needed to prove that both logs have the same history.
    func testTwoCorruptEntriesAreRepairedWhereverThePeerHasTrimmedItsLog() throws {
        try skipUnlessExhaustive()
        let (disk, model) = try makeLog(sealed: true)
        let places = try model.entries.map { try XCTUnwrap(place(of: $0, on: disk)) }
        for other in places.indices.dropFirst(2) {
            for last in model.entries.dropFirst() {
                for isOpen in [true, false] {
                    let context = "entries 2 and \(other + 1), base \(last.index), open: \(isOpen)"
                    let copy = disk.copy()
                    let opened = try isOpen ? open(copy) : nil
                    for (path, offset) in [places[1], places[other]] { copy.flip(bit: 2, ofByte: offset + 4, in: path) }
                    let directory = try opened ?? open(copy)
                    for lost in [1, other] {
                        assertThrows("damaged", try directory.log.entry(at: model.entries[lost].index))
                    }
                    let base = StoredSnapshot(entry: last.id, chain: last.chain, membership: [], state: [1])
                    var expected = model
                    expected.trim(to: base)
                    let repair = LogRepair(
                        directory: directory,
                        sources: [PeerCopies(id: "b", entries: expected.entries, base: base)],
                        withoutPayloads: false,
                        mustStop: { false }
                    )
                    XCTAssertEqual(try repair.run(), [], context)
                    XCTAssertEqual(try contents(of: directory), expected, context)
                    XCTAssertEqual(try contents(of: open(copy.reboot(.lost))), expected, context)
                }
            }
        }
    }

    /// A truncation record and the entries after it are lost, so the entries that it removed still look valid.
    func testLostTruncationRecordIsRepaired() throws {
        let disk = FaultyDisk(seed: 1)
        let directory = try open(disk)
        var generator = SeededGenerator(seed: 4)
        var model = LogModel()
        for token in 1...4 as ClosedRange<UInt64> {
            var part = Persist(token: PersistToken(token))
            if token == 3 { part.truncateAfter = 2 }
            var after = model
            after.applyLog(part)
            part.entries = Workload.entries(3, term: Term(token), after: after, payloadBytesMax: 9, using: &generator)
            try directory.persist([part])
            model.apply(part)
        }
        try directory.close()
        let bytes = try XCTUnwrap(disk.bytes(of: first))
        // The third batch starts with the truncation record, followed by the new entries 3 and 4.
        let cut = try XCTUnwrap((104..<bytes.count - 24).first { $0 % 8 == 0 && bytes[$0 + 24] == 0x81 })
        for length in stride(from: 8, through: 120, by: 8) {
            let copy = disk.copy()
            copy.plant(bytes[..<cut] + [UInt8](repeating: 0, count: length) + bytes[(cut + length)...], at: first)
            try checkRepairable(copy, model, "\(length) bytes")
        }
    }

    /// Corruption that occurs while the node runs is detected by a read and repaired without a restart.
    func testB15BitFlipsInOpenLogAreDetectedAndRepaired() throws {
        try skipUnlessExhaustive()
        let (disk, model) = try makeLog(sealed: true)
        for path in [first, second] {
            for offset in 0..<(try end(of: path, on: disk)) {
                let copy = disk.copy()
                let directory = try open(copy)
                copy.flip(bit: offset % 8, ofByte: offset, in: path)
                let context = "\(path), byte \(offset)"
                try checkServed(directory, model.entries, context)
                try repair(directory, from: model.entries, context)
                XCTAssertEqual(try contents(of: directory).entries, model.entries, context)
                XCTAssertEqual(
                    try directory.log.chains(0...model.last.index),
                    [.empty] + model.entries.map(\.chain),
                    context
                )
            }
        }
    }

    /// Covers both the startup with corruption and the repair.
    func testRepairCanBeRetriedAfterPowerCutAtEveryOperation() throws {
        try skipUnlessExhaustive()
        let (disk, model, directory) = try makeDamaged()
        try directory.close()
        let damaged = disk.copy()
        let rehearsal = damaged.copy()
        try repair(open(rehearsal), from: model.entries, "rehearsal")
        for operation in 1...rehearsal.operations {
            for fault in [FaultyDisk.Fault.powerCutBefore, .powerCutAfter, .powerCutWithin] {
                let copy = damaged.copy()
                copy.inject(fault, at: operation)
                XCTAssertThrowsError(
                    try {
                        let directory = try open(copy)
                        while !directory.log.corruption.isEmpty { try directory.repair(model.entries) }
                    }()
                )
                try checkRepairable(copy.reboot(), model, "operation \(operation) \(fault)")
            }
        }
    }

    func testRepairFailsSafelyOnFullDiskAndCanBeRetried() throws {
        let (disk, model, directory) = try makeDamaged()
        disk.setWriteBudget(500)
        assertThrows("diskFull", try directory.repair(model.entries))
        try checkServed(directory, model.entries, "on a full disk")
        disk.setWriteBudget(nil)
        try directory.repair(model.entries)
        XCTAssertEqual(directory.log.corruption, [])
        XCTAssertEqual(try contents(of: open(disk.reboot(.lost))).entries, model.entries)
    }

    func testSnapshotBeyondCorruptEntriesClearsCorruption() throws {
        for isInstalled in [true, false] {
            let (disk, model, directory) = try makeDamaged()
            let entry = model.entries[9]
            let base = StoredSnapshot(entry: entry.id, chain: entry.chain, membership: [], state: [1])
            var expected = model
            if isInstalled {
                try directory.install(base)
                expected.install(base)
            } else {
                try directory.trim(to: base)
                expected.trim(to: base)
            }
            XCTAssertEqual(directory.log.corruption.compactMap(\.entries), [])
            XCTAssertEqual(try contents(of: directory), expected)
            let again = try open(disk.reboot(.lost))
            XCTAssertEqual(again.recovered.corruption.compactMap(\.entries), [])
            XCTAssertEqual(try contents(of: again), expected)
        }
    }

    func testRepairedSegmentCanBeRepairedAgain() throws {
        try skipUnlessExhaustive()
        let (disk, model, directory) = try makeDamaged()
        try repair(directory, from: model.entries, "the first time")
        try directory.close()
        for path in [first, second] {
            for offset in stride(from: 0, to: try end(of: path, on: disk), by: 3) {
                let copy = flipped(disk.copy(), bit: offset % 8, ofByte: offset, in: path)
                try checkRepairable(copy, model, "\(path), byte \(offset)")
            }
        }
    }
}
