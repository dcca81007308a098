import TandemRaft
import TandemSimulatedDisk
import TandemStorage
import TestSelection
import XCTest

/// Fails each read of an operation in turn. The operation may fail, but the next start must find everything.
final class ReadErrorSweepTests: ReadErrorTestCase {
    override func setUpWithError() throws { try skipUnlessExhaustive() }

    /// Fails each read once, twice so that a retry fails too, and from then on.
    private func sweep(
        _ disk: FaultyDisk,
        _ name: String,
        operation: (FaultyDisk) throws -> Void,
        check: (FaultyDisk, String) throws -> Void
    ) throws {
        let sound = disk.copy()
        try operation(sound)
        var points = 0
        for first in 1...sound.reads {
            for last in [first, first + 1, .max] {
                let faulty = disk.copy()
                faulty.failReads(first...last)
                try toleratingStorageErrors { try operation(faulty) }
                try check(faulty, "\(name), reads \(first) to \(last)")
                points += 1
            }
        }
        print("Read error sweep, \(name): \(points) points")
    }

    private func toleratingStorageErrors(_ operation: () throws -> Void) throws {
        do { try operation() } catch is StorageError {}
    }

    private func reportLoss(on disk: FaultyDisk) throws {
        let directory = try open(disk)
        _ = try directory.findLoss()
        try directory.close()
    }

    private func repair(_ disk: FaultyDisk, from model: LogModel) throws {
        let directory = try open(disk)
        var scrub = ScrubCursor(directory.log)
        while try !scrub.step(bytesMax: 1 << 20).isRoundComplete {}
        let peer = PeerCopies(id: "b", entries: model.entries, base: model.base)
        _ = try LogRepair(directory: directory, sources: [peer], withoutPayloads: false) { false }.run()
    }

    func testStart() throws {
        for shape in Shape.allCases {
            let (disk, model) = try makeLog(shape)
            try sweep(disk, "start, \(shape)") {
                let directory = try open($0)
                XCTAssertEqual(directory.log.summary.last, model.last)
                XCTAssertEqual(directory.hardState, model.hardState)
            } check: {
                checkCleanStart($0, finds: [model], $1)
            }
        }
    }

    func testSalvageReport() throws {
        for shape in Shape.allCases {
            let (disk, model) = try makeLog(shape)
            try sweep(disk, "salvage report, \(shape)", operation: reportLoss) {
                checkCleanStart($0, finds: [model], $1)
            }
        }
    }

    func testSnapshotInstallation() throws {
        let base = snapshot(at: EntryID(term: 9, index: 90), chain: ChainValue(5))
        for shape in Shape.allCases {
            let (disk, model) = try makeLog(shape)
            var acknowledged = model
            try sweep(disk, "snapshot installation, \(shape)") {
                acknowledged = model
                let directory = try open($0)
                try directory.install(base)
                acknowledged.install(base)
                try append(batch: 9, to: directory, &acknowledged)
                try directory.close()
                _ = try open($0)
            } check: {
                checkCleanStart($0, finds: [acknowledged], $1)
            }
        }
    }

    func testRepairFromPeer() throws {
        for shape in Shape.allCases {
            let (disk, model) = try makeLog(shape)
            disk.flip(bit: 1, ofByte: 500, in: try segments(of: disk)[1])
            let corrupt = try open(disk.copy()).findLoss().entries
            XCTAssertEqual(corrupt.joined().count, 1)
            try sweep(disk, "repair, \(shape)") {
                try repair($0, from: model)
            } check: { faulty, context in
                let lost = try open(faulty.copy()).findLoss().entries
                XCTAssertTrue(lost.isEmpty || lost == corrupt, "\(context): \(lost)")
                let restarted = faulty.restartProcess()
                try repair(restarted, from: model)
                checkCleanStart(restarted, finds: [model], context)
            }
        }
    }

    /// The runs include the last sector, and those that cross from one segment into the next.
    func testEachRunOfUnreadableSectors() throws {
        for shape in Shape.allCases {
            let (disk, model) = try makeLog(shape)
            let sectors = try sectors(of: disk)
            var points = 0
            for first in sectors.indices {
                for last in first..<sectors.count {
                    let context = "\(shape), sectors \(first) to \(last)"
                    let alone = spoiled(disk, sectors[first...last])
                    try toleratingStorageErrors { try reportLoss(on: alone) }
                    checkCleanStart(alone, finds: [model], context)
                    let member = spoiled(disk, sectors[first...last])
                    try toleratingStorageErrors { try repair(member, from: model) }
                    checkCleanStart(member, finds: [model], "\(context), with a peer")
                    points += 2
                }
            }
            print("Read error sweep, sectors, \(shape): \(points) points")
        }
    }
}
