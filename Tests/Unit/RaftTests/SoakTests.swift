import Foundation
import TandemRaft
import TestSelection
import XCTest

/// Checks the safety invariants on random clusters under random faults, with one seed per run.
///
/// `RAFT_SOAK_SEEDS=20000 swift test -c release …` runs more seeds. `RAFT_SOAK_FIRST` sets the first one.
final class SoakTests: XCTestCase {
    private static let seeds: Int = testSize(15, long: 40)

    private func number(_ name: String, or standard: UInt64) -> UInt64 {
        ProcessInfo.processInfo.environment[name].flatMap(UInt64.init) ?? standard
    }

    func testInvariantsHoldForEverySeed() throws {
        try skipUnlessExhaustive()
        let first = number("RAFT_SOAK_FIRST", or: 1)
        var committed = 0
        var elections = 0
        var settled = 0
        for seed in first..<(first + number("RAFT_SOAK_SEEDS", or: UInt64(Self.seeds))) {
            var soak = Soak(seed: seed)
            soak.run(steps: Soak.steps)
            soak.heal()
            let violations = soak.network.checker.violations
            guard violations.isEmpty else { return XCTFail("seed \(seed), \(soak.plan): \(violations)") }
            committed += soak.network.checker.committed.count
            elections += soak.network.checker.leaderCount
            settled += soak.network.checker.settledCount
        }
        print("soak: \(committed) committed, \(elections) leaders, \(settled) settled")
        // The checks prove nothing if the faults prevent all progress.
        XCTAssertGreaterThan(committed, Self.seeds * 100)
        XCTAssertGreaterThan(elections, Self.seeds * 2)
    }

    /// E8: frequent membership changes during partitions, crashes and slow writes.
    func testE8MembershipChangesUnderFaultsViolateNoInvariant() throws {
        try skipUnlessExhaustive()
        let first = number("RAFT_SOAK_FIRST", or: 1)
        var changes = 0
        for seed in first..<(first + number("RAFT_SOAK_SEEDS", or: UInt64(Self.seeds))) {
            var soak = Soak(seed: seed, changePermille: 30)
            soak.run(steps: Soak.steps)
            soak.heal()
            let violations = soak.network.checker.violations
            guard violations.isEmpty else { return XCTFail("seed \(seed), \(soak.plan): \(violations)") }
            changes += soak.network.checker.committed.count { $0.kind == .membership } - 1
        }
        print("soak: \(changes) changes of membership")
        XCTAssertGreaterThan(changes, Self.seeds * 2)
    }

    func testTheSameSeedGivesTheSameOutputs() throws {
        try skipUnlessExhaustive()
        var trace: UInt64 = 0
        for seed in 1...10 as ClosedRange<UInt64> {
            let records = (0..<2).map { _ in
                var soak = Soak(seed: seed)
                soak.network.keepsRecord = true
                soak.run(steps: Soak.steps / 2)
                return soak.network.machines.map(\.record)
            }
            XCTAssertEqual(records[0], records[1], "seed \(seed)")
            for ready in records[0].joined() { trace = Self.mix(ready, into: trace) }
        }
        // Debug and release builds must print the same trace.
        print("soak: trace \(String(trace, radix: 16))")
    }

    private static func mix(_ ready: Ready, into trace: UInt64) -> UInt64 {
        let numbers = [
            ready.deadline.nanoseconds, UInt64(ready.announcements.count), UInt64(ready.promises.count),
            UInt64(ready.settled.count), ready.committed?.upperBound.rawValue ?? 0, ready.persist?.token.rawValue ?? 0,
            UInt64(ready.persist?.entries.last?.chain.rawValue ?? 0),
        ]
        return numbers.reduce(trace) { ($0 ^ $1) &* 0x0000_0100_0000_01B3 }
    }
}
