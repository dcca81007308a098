import TandemRaft
import TandemSimulatedDisk
import TandemStorage
import XCTest

/// Helpers that build logs to corrupt, and repair them from intact copies.
class CorruptionTestCase: StorageTestCase {
    let first = "log/0000000001.log"
    let second = "log/0000000002.log"

    /// Builds a log of two segments and several batches, optionally sealed. Returns the disk and the expected contents.
    func makeLog(sealed: Bool, isWitness: Bool = false) throws -> (FaultyDisk, LogModel) {
        let disk = FaultyDisk(seed: 1)
        let directory = try open(disk)
        var model = LogModel()
        var generator = SeededGenerator(seed: 4)
        for token in 1...8 as ClosedRange<UInt64> {
            var part = Persist(token: PersistToken(token))
            if token == 3 { part.truncateAfter = 3 }
            var after = model
            after.applyLog(part)
            part.entries = Workload.entries(2, term: Term(token), after: after, payloadBytesMax: 30, using: &generator)
            if token == 5 { part.entries = Self.asMembership(part.entries, after: after) }
            model.apply(part)
            if isWitness { part.entries = part.entries.map(\.withoutPayload) }
            try directory.persist([part])
        }
        if sealed { try directory.close() }
        let copy = disk.copy()
        XCTAssertEqual(try copy.list("log").filter { $0.hasSuffix(".log") }.count, 2)
        return (copy, model)
    }

    private static func asMembership(_ entries: [Entry], after model: LogModel) -> [Entry] {
        var chain = model.lastChain
        return entries.map { entry in
            let changed = Entry(id: entry.id, kind: .membership, payload: entry.payload + [1], after: chain)
            chain = changed.chain
            return changed
        }
    }

    func open(_ disk: FaultyDisk) throws -> DataDirectory {
        try openFormed(disk, settings: settings(segmentBytes: 832, firstSegmentBytes: 832))
    }

    /// Repairs the log as a peer would: supplies the lost entries, and starts earlier after each mismatch.
    func repair(
        _ directory: DataDirectory,
        from entries: [Entry],
        withoutPayloads: Bool = false,
        _ context: String
    ) throws {
        var reach = 0
        while true {
            let ranges = directory.log.corruption.compactMap(\.entries)
            guard let lowest = ranges.first?.lowerBound, let highest = ranges.last?.upperBound else { break }
            guard reach <= entries.count else { return XCTFail("\(context): \(ranges) can't be repaired") }
            do {
                let from = LogIndex(lowest.rawValue - min(lowest.rawValue - 1, UInt64(reach)))
                let copies = entries.filter { from...highest ~= $0.index }
                try directory.repair(copies, withoutPayloads: withoutPayloads)
            } catch {
                guard error.code == .mismatch else { throw error }
            }
            reach = reach * 2 + 1
        }
        XCTAssertEqual(directory.log.corruption, [], context)
    }

    /// Checks that the corrupt directory opens, serves only correct entries, and is complete after a repair and after a
    /// restart. Returns the corruption that recovery found.
    @discardableResult
    func checkRepairable(
        _ disk: FaultyDisk,
        _ model: LogModel,
        isWitness: Bool = false,
        mayLoseLastBatch: Bool = false,
        _ context: String
    ) throws -> (corruption: [Corruption], isShorter: Bool) {
        let directory: DataDirectory
        do { directory = try open(disk) } catch {
            XCTFail("\(context): \(error)")
            return ([], false)
        }
        let corruption = directory.recovered.corruption
        XCTAssertNil(directory.recovered.lostFrom, context)
        let isShorter = mayLoseLastBatch && directory.log.summary.last.index < model.last.index
        let whole = isShorter ? Array(model.entries.dropLast(2)) : model.entries
        try checkServed(directory, isWitness ? whole.map(\.withoutPayload) : whole, context)
        try repair(directory, from: whole, withoutPayloads: isWitness, context)
        let expected = isWitness ? whole.map(\.withoutPayload) : whole
        XCTAssertEqual(try contents(of: directory).entries, expected, context)
        var generator = SeededGenerator(seed: 9)
        let more = Workload.entries(2, term: 99, after: LogModel(entries: expected), using: &generator)
        try directory.persist([Persist(token: PersistToken(1), entries: more)])
        let again = try open(disk.reboot(.lost))
        XCTAssertEqual(again.recovered.corruption, [], context)
        XCTAssertEqual(try contents(of: again).entries, expected + more, context)
        return (corruption, isShorter)
    }

    /// Checks that reading each entry returns either what was written or a corruption error. An entry from an older
    /// term is allowed if later records are unreadable, because they may include the truncation that replaced it.
    func checkServed(_ directory: DataDirectory, _ entries: [Entry], _ context: String) throws {
        XCTAssertEqual(directory.log.summary.last, entries.last?.id ?? directory.base?.entry ?? .zero, context)
        for entry in entries where entry.index <= directory.log.summary.last.index {
            do {
                let found = try directory.log.entry(at: entry.index)
                let highest = directory.log.corruption.compactMap(\.entries?.upperBound).max() ?? 0
                if found.term < entry.term, highest > entry.index { continue }
                XCTAssertEqual(found, entry, context)
            } catch {
                guard case .damaged(let corruption) = error.code else { throw error }
                XCTAssertNotNil(corruption.entries, context)
            }
        }
    }

    func flipped(_ disk: FaultyDisk, bit: Int, ofByte offset: Int, in path: String) -> FaultyDisk {
        let copy = disk.copy()
        copy.flip(bit: bit, ofByte: offset, in: path)
        return copy
    }

    func end(of path: String, on disk: FaultyDisk) throws -> Int {
        try XCTUnwrap(disk.bytes(of: path)?.lastIndex { $0 != 0 }) + 1
    }
}
