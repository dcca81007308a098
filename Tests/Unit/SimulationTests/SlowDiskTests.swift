import TandemRaft
import TestSelection
import XCTest

@testable import TandemSimulation

final class SlowDiskTests: XCTestCase {
    /// Each write takes longer than an election timeout, as on a memory card, a network share or an overloaded disk.
    func testNodesWithSlowDisksElectAPrimaryAgain() throws {
        try skipUnlessExhaustive()
        for nodes in ["1", "3", "5", "2+w"] {
            for seed in 1...3 as ClosedRange<UInt64> {
                var scenario = Scenario(seed: seed, topology: try XCTUnwrap(Topology(nodes)), knobs: Knobs())
                scenario.knobs.duration = 20_000_000
                for id in scenario.topology.ids {
                    scenario.faults.append(TimedFault(at: 0, .slowDisk(id, 400_000)))
                    scenario.faults.append(TimedFault(at: 2_000_000, .crash(id, power: nil, operations: 0)))
                    scenario.faults.append(TimedFault(at: 2_100_000, .start(id)))
                }
                let world = World(scenario)
                world.oracle.pauses = CommitPauses(from: .zero, through: .zero + .seconds(20))
                XCTAssertEqual(world.run(), [], "\(nodes), seed \(seed)")
                let longest = try XCTUnwrap(world.oracle.pauses?.longest)
                XCTAssertLessThan(longest, .seconds(12), "\(nodes), seed \(seed)")
            }
        }
    }
}
