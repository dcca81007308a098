import Foundation
import TandemRaft
import TandemSimulatedDisk
import TandemStorage
import TestSelection
import XCTest

/// Injects a power cut at every operation while logs are trimmed and replaced. A snapshot is never recovered without
/// the log that follows it, or together with an older log (Pitfalls.md B17).
final class SnapshotCrashTests: StorageTestCase {
    private let faults: [FaultyDisk.Fault] = [.powerCutBefore, .powerCutAfter, .powerCutWithin]
    private let fates: [PowerLossEffect] = [.lost, .kept, .drawn]

    private struct Progress {
        var durable = LogModel()
        var possible = [LogModel()]
    }

    private func run(_ workload: SnapshotWorkload, on disk: FaultyDisk, _ progress: inout Progress) throws {
        let directory = try openFormed(disk)
        for step in workload.steps {
            progress.possible = step.states(from: progress.durable)
            try step.run(on: directory)
            step.apply(to: &progress.durable)
            progress.possible = [progress.durable]
        }
        XCTAssertEqual(directory.base, progress.durable.base)
    }

    private func operations(of workload: SnapshotWorkload) throws -> Int {
        let disk = FaultyDisk(seed: 0)
        var progress = Progress()
        try run(workload, on: disk, &progress)
        XCTAssertEqual(try contents(of: openFormed(disk.reboot(.lost))), progress.durable)
        return disk.operations
    }

    func testB17SnapshotAndLogStayConsistentAfterPowerCutAtEveryOperation() throws {
        try skipUnlessExhaustive()
        for seed in [1, 4, 7] as [UInt64] {
            let workload = SnapshotWorkload(seed: seed, steps: 40)
            let trims = workload.steps.filter { if case .trim = $0 { true } else { false } }.count
            let installs = workload.steps.filter { if case .install = $0 { true } else { false } }.count
            XCTAssertTrue(trims > 1 && installs > 1, "\(trims) trims and \(installs) installs in seed \(seed)")
            for operation in 1...(try operations(of: workload)) {
                for (number, fault) in faults.enumerated() {
                    let fate = fates[(operation + number) % 3]
                    let disk = FaultyDisk(seed: UInt64(operation))
                    disk.inject(fault, at: operation)
                    var progress = Progress()
                    XCTAssertThrowsError(try run(workload, on: disk, &progress))
                    try check(disk.reboot(fate), progress, "seed \(seed), operation \(operation) \(fault) \(fate)")
                }
            }
        }
    }

    private func check(_ disk: FaultyDisk, _ progress: Progress, _ context: String) throws {
        let directory: DataDirectory
        do { directory = try openFormed(disk) } catch {
            return XCTFail("\(context): the next start fails: \(error)")
        }
        let found = try contents(of: directory)
        guard progress.possible.contains(found) else {
            return XCTFail("\(context): base \(String(describing: found.base)) through \(found.last) is not possible")
        }
        XCTAssertEqual(directory.recovered.corruption, [], context)
        var generator = SeededGenerator(seed: 5)
        var model = found
        for token in 1...3 as ClosedRange<UInt64> {
            let entries = Workload.entries(3, term: 1000, after: model, using: &generator)
            var steps = [SnapshotWorkload.Step.persist([Persist(token: PersistToken(token), entries: entries)])]
            if token != 2, !model.entries.isEmpty {
                steps.insert(.trim(SnapshotWorkload.trimmed(model, using: &generator)), at: 0)
            }
            for step in steps {
                try step.run(on: directory)
                step.apply(to: &model)
            }
        }
        XCTAssertEqual(try contents(of: directory), model, context)
        XCTAssertEqual(try contents(of: openFormed(disk.reboot(.lost))), model, context)
    }

    /// The first crash may interrupt a trim or an install.
    func testPowerCutDuringRecoveryDoesNotChangeRecoveredState() throws {
        try skipUnlessExhaustive()
        let workload = SnapshotWorkload(seed: 4, steps: 40)
        for operation in stride(from: 30, through: try operations(of: workload), by: 7) {
            let disk = FaultyDisk(seed: UInt64(operation))
            disk.inject(.powerCutWithin, at: operation)
            var progress = Progress()
            XCTAssertThrowsError(try run(workload, on: disk, &progress))
            let crashed = disk.reboot()
            let rehearsal = crashed.restartProcess()
            let first = try contents(of: openFormed(rehearsal))
            for second in 1...rehearsal.operations {
                for fault in faults {
                    let disk = crashed.restartProcess()
                    disk.inject(fault, at: second)
                    XCTAssertThrowsError(try openFormed(disk))
                    let found = try contents(of: openFormed(disk.reboot()))
                    XCTAssertEqual(found, first, "operation \(operation), then \(second) \(fault)")
                }
            }
        }
    }

    /// An error in an essential operation is fatal, and the next process recovers as it would after a crash.
    func testIOErrorAtEveryOperationLeavesRecoverableState() throws {
        try skipUnlessExhaustive()
        let workload = SnapshotWorkload(seed: 7, steps: 40)
        let count = try operations(of: workload)
        var survived = 0
        for operation in 1...count {
            let disk = FaultyDisk(seed: UInt64(operation))
            disk.inject(.error, at: operation)
            var progress = Progress()
            if (try? run(workload, on: disk, &progress)) != nil { survived += 1 }
            let next = disk.restartProcess()
            let found = try contents(of: openFormed(next))
            XCTAssertTrue(progress.possible.contains(found), "operation \(operation)")
            XCTAssertEqual(try contents(of: openFormed(next.reboot(.lost))), found, "operation \(operation)")
        }
        XCTAssertLessThan(survived, count / 2)
    }

    /// A call that fails on a full disk changes nothing, even if a different call follows. A power cut immediately
    /// after it leaves a valid state.
    func testCallThatFailsOnAFullDiskChangesNothingAtAnyFillLevel() throws {
        try skipUnlessExhaustive()
        let workload = SnapshotWorkload(seed: 1, steps: 40)
        for budget in stride(from: 4_000, through: 70_000, by: 211) {
            let disk = FaultyDisk(seed: UInt64(budget))
            let directory = try openFormed(disk)
            disk.setWriteBudget(budget)
            var model = LogModel()
            for step in workload.steps {
                do { try step.run(on: directory) } catch {
                    XCTAssertEqual(error.code, .diskFull, "budget \(budget)")
                    let crashed = try contents(of: openFormed(Self.roomy(disk.reboot(.kept))))
                    XCTAssertTrue(step.states(from: model).contains(crashed), "budget \(budget)")
                    disk.setWriteBudget(nil)
                    var generator = SeededGenerator(seed: 3)
                    let part = Persist(
                        token: PersistToken(1000),
                        hardState: HardState(term: 900, vote: "a"),
                        entries: Workload.entries(2, term: 900, after: model, using: &generator)
                    )
                    try directory.persist([part])
                    model.apply(part)
                    let between = try contents(of: openFormed(disk.reboot(.lost)))
                    XCTAssertEqual(between, model, "budget \(budget)")
                    break
                }
                step.apply(to: &model)
            }
        }
    }

    private static func roomy(_ disk: FaultyDisk) -> FaultyDisk {
        disk.setWriteBudget(nil)
        return disk
    }
}
