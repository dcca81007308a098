import TandemRaft
import TestSelection
import XCTest

@testable import TandemSimulation

/// Clusters with a round trip of 40 ms, whose jitter reorders the appends. The simulated time makes the speed exact.
final class DistanceTests: XCTestCase {
    private func writes(_ nodes: String, window: Int) throws -> Double {
        var knobs = Knobs()
        (knobs.delayMin, knobs.delayMax) = (16_000, 24_000)
        (knobs.appendsInFlightMax, knobs.appendSpacing) = (window, 500)
        (knobs.clients, knobs.thinkMax, knobs.readPermille, knobs.copiesPermille) = (8, 2000, 0, 0)
        knobs.duration = 2_000_000
        let world = World(Scenario(seed: 1, topology: try XCTUnwrap(Topology(nodes)), knobs: knobs))
        XCTAssertEqual(world.run(), [], nodes)
        return Double(world.statistics.acknowledged)
    }

    func testPipeliningSpeedsUpConcurrentWrites() throws {
        try skipUnlessExhaustive()
        for nodes in ["3", "2+w"] {
            XCTAssertGreaterThan(try writes(nodes, window: 16) / writes(nodes, window: 1), 1.15, nodes)
        }
    }

    func testWaitingWorkersGetLeasesInTheAppendOfTheirMessages() throws {
        try skipUnlessExhaustive()
        var knobs = Knobs()
        (knobs.delayMin, knobs.delayMax) = (16_000, 24_000)
        knobs.workers = 2
        knobs.awaitedQueues = 2
        knobs.duration = 2_000_000
        var statistics = Statistics()
        for seed: UInt64 in 1...2 {
            let world = World(Scenario(seed: seed, topology: try XCTUnwrap(Topology("3")), knobs: knobs))
            XCTAssertEqual(world.run(), [], "seed \(seed)")
            statistics.add(world.statistics)
        }
        XCTAssertGreaterThan(statistics.leasedEarly, 0)
    }
}
