import TandemBroker
import TandemConsumers
import TandemFormat
import TandemRaft
import TandemSimulatedDisk
import TandemStorage
import TestSelection
import XCTest

@testable import TandemNodeRuntime
@testable import TandemReplica
@testable import TandemRetention

extension CompactionTests {
    func testLedgerEqualsAFullScanAfterARestore() throws {
        try skipUnlessExhaustive()
        for seed in 1...UInt64(2) {
            var random = SplitMix64(seed: seed)
            try start()
            try setRule("chat") { $0.limits.maxMessages = 1 }
            for _ in 0..<30 {
                try changeAtRandom(&random)
                try send(2, to: "chat")
            }
            try run(for: 16, step: 4)
            XCTAssertNotNil(replica.directory.base, "seed \(seed): the backup must come from a compacted log")
            for _ in 0..<10 { try changeAtRandom(&random) }

            try replaceNodeWithRestoredBackup()
            for round in 0..<3 {
                try run(for: 8, step: 4)
                XCTAssertEqual(try ledger.basis, broker.appliedIndex, "seed \(seed), round \(round)")
                XCTAssertTrue(try ledger.recount.isIdle)
                XCTAssertNotNil(try ledger.tally(of: "chat"))
                XCTAssertNil(try ledger.differenceFromScan(of: replica.directory.log), "seed \(seed), round \(round)")
                for _ in 0..<5 { try changeAtRandom(&random) }
            }
        }
    }

    private func replaceNodeWithRestoredBackup() throws {
        func open(_ disk: FaultyDisk) throws -> DataDirectory {
            var storage = StorageSettings(preparesInBackground: false)
            (storage.firstSegmentBytes, storage.segmentBytes) = (8192, 8192)
            return try DataDirectory.open(on: disk, node: "a", incarnation: 1, settings: storage)
        }
        var encoder = BackupEncoder(
            log: replica.directory.log,
            base: replica.directory.base,
            through: broker.appliedIndex,
            cluster: TestReplica.cluster,
            format: .latest,
            epoch: 0,
            now: replica.core.clock.time
        )
        let target = FaultyDisk(seed: 2)
        var restorer = BackupRestorer(into: try open(target), url: "http://a")
        while !encoder.isFinished { try restorer.read(encoder.next { XCTFail("\($0)") }) }
        _ = try restorer.finish()

        let disk = target.restartProcess()
        replica = try TestReplica(open(disk), on: disk, settings: replica.core.settings, now: replica.now)
        replica.core.context.step(.campaign)
    }
}
