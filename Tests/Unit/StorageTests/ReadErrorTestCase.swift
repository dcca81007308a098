import TandemFormat
import TandemRaft
import TandemSimulatedDisk
import TandemStorage
import XCTest

/// Builds directories of several segments, whose reads the tests then fail.
class ReadErrorTestCase: StorageTestCase {
    enum Shape: CaseIterable {
        /// After a power cut: the last batch has no seal, and the last vote no copy.
        case unsealed
        case sealed
        case checkpointed
        case trimmed
        case installed
    }

    struct Sector {
        var path: String
        var bytes: Range<Int>
    }

    func membership(_ names: [NodeID] = ["a"]) -> [UInt8] {
        let members = names.enumerated().map { number, id in
            let incarnation = Incarnation(UInt64(11 + number))
            return Membership.Member(id: id, kind: .voter, incarnation: incarnation, url: "http://\(id)")
        }
        return MembershipCoding.encode(Membership(members, format: .first), cluster: cluster)
    }

    func snapshot(at id: EntryID, chain: ChainValue) -> StoredSnapshot {
        StoredSnapshot(entry: id, chain: chain, membership: membership(), state: [1, 2, 3])
    }

    func makeLog(_ shape: Shape, members: [NodeID] = ["a"]) throws -> (FaultyDisk, LogModel) {
        let disk = FaultyDisk(seed: 1)
        let directory = try open(disk, settings: settings(segmentBytes: 2048))
        let bootstrap = membership(members)
        try directory.adopt(cluster: cluster, bootstrap: bootstrap)
        let first = Entry(id: EntryID(term: 1, index: 1), kind: .membership, payload: bootstrap, after: .empty)
        var model = LogModel(hardState: HardState(term: 1, vote: nil), entries: [first])
        try directory.begin(model.hardState, model.entries)
        for number in 1...8 as ClosedRange<UInt64> {
            if shape == .installed, number == 2 {
                let base = snapshot(at: EntryID(term: 2, index: 20), chain: ChainValue(7))
                try directory.install(base)
                model.install(base)
            }
            try append(batch: number, to: directory, &model)
        }
        if shape == .trimmed {
            let base = snapshot(at: model.entries[1].id, chain: model.entries[1].chain)
            try directory.trim(to: base)
            model.trim(to: base)
        }
        if shape == .checkpointed { keepCheckpoint(in: directory) }
        if shape != .unsealed { try directory.close() }
        return (disk.copy(), model)
    }

    /// Appends three entries, which span more than one sector. The fifth batch replaces two earlier entries.
    func append(batch number: UInt64, to directory: DataDirectory, _ model: inout LogModel) throws {
        var part = Persist(token: PersistToken(number))
        let term = Term(number + 1)
        part.hardState = HardState(term: term, vote: "a")
        if number == 5 { part.truncateAfter = model.last.index.advanced(by: -2) }
        model.apply(part)
        for _ in 1...3 {
            let id = EntryID(term: term, index: model.last.index.next)
            let payload = [UInt8](repeating: UInt8(number), count: 210)
            let entry = Entry(id: id, kind: .command, payload: payload, after: model.lastChain)
            part.entries.append(entry)
            model.entries.append(entry)
        }
        try directory.persist([part])
    }

    func segments(of disk: FaultyDisk) throws -> [String] {
        try disk.list("log").filter { $0.hasSuffix(".log") }.map { "log/" + $0 }
    }

    /// The sectors of all segments, in order.
    func sectors(of disk: FaultyDisk) throws -> [Sector] {
        try segments(of: disk).flatMap { path -> [Sector] in
            let size = try XCTUnwrap(disk.size(path))
            return stride(from: 0, to: size, by: 512).map { Sector(path: path, bytes: $0..<$0 + 512) }
        }
    }

    func spoiled(_ disk: FaultyDisk, _ sectors: some Sequence<Sector>) -> FaultyDisk {
        let copy = disk.copy()
        for sector in sectors { copy.spoil(sector.bytes, of: sector.path) }
        return copy
    }

    /// Checks that a start without read errors finds one of the expected states, and no loss.
    func checkCleanStart(_ disk: FaultyDisk, finds expected: [LogModel], _ context: String) {
        let sound = disk.restartProcess()
        sound.heal()
        do {
            let directory = try open(sound)
            XCTAssertNil(directory.obstacle, context)
            let found = try contents(of: directory)
            XCTAssertTrue(expected.contains(found), "\(context): the log ends at \(found.last)")
        } catch {
            XCTFail("\(context): \(error)")
        }
    }
}
