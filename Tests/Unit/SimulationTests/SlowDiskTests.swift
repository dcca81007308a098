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

    /// The primary dies, and each write of a voter that the election needs outlasts the request for its vote.
    func testElectionEndsAlthoughANeededVoterIsVerySlow() throws {
        try skipUnlessExhaustive()
        let cases: [(nodes: String, slow: NodeID, killed: [NodeID])] = [
            ("2+w", "w", ["a"]), ("3", "c", ["a"]), ("5", "e", ["a", "b"]),
        ]
        for (nodes, slow, killed) in cases {
            var scenario = Scenario(seed: 2, topology: try XCTUnwrap(Topology(nodes)), knobs: Knobs())
            (scenario.knobs.clients, scenario.knobs.duration, scenario.knobs.lateAnswers) = (1, 25_000_000, 0)
            // The server accepts the reply to an append for much longer than it waits for a vote.
            scenario.knobs.appendStall = 10_000_000
            scenario.faults = [TimedFault(at: 500_000, .slowDisk(slow, 1_600_000))]
            scenario.faults += killed.map { TimedFault(at: 1_000_000, .crash($0, power: nil, operations: 0)) }
            let world = World(scenario)
            world.oracle.pauses = CommitPauses(from: .zero, through: .zero + .seconds(25))
            XCTAssertEqual(world.run(), [], nodes)
            XCTAssertLessThan(try XCTUnwrap(world.oracle.pauses?.longest), .seconds(20), nodes)
        }
    }

    /// A write of 500 ms is too short for the rule about hung disks.
    func testErraticDiskCausesAnElectionOnlyIfTheOthersAreBetter() throws {
        try skipUnlessExhaustive()
        for (erratic, leaders) in [(["a"], 2), (["a", "b", "c"], 1)] as [([NodeID], Int)] {
            var scenario = Scenario(seed: 1, topology: try XCTUnwrap(Topology("3")), knobs: Knobs())
            (scenario.knobs.clients, scenario.knobs.duration) = (1, 30_000_000)
            scenario.faults = erratic.map { TimedFault(at: 500_000, .erraticDisk($0, 500_000)) }
            let world = World(scenario)
            var counted = 0
            world.schedule(.action { [unowned world] in counted = world.oracle.leaders.count }, in: .seconds(29))
            XCTAssertEqual(world.run(), [])
            XCTAssertEqual(counted, leaders, "\(erratic)")
        }
    }
}
