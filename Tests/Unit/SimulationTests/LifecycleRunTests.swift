import TandemRaft
import TestSelection
import XCTest

@testable import TandemSimulation

/// Bootstrap and joining, with faults at chosen points.
final class LifecycleRunTests: XCTestCase {
    private func run(_ script: String, line: UInt = #line) throws -> World {
        let world = World(try Scenario(text: "seed 3\nclients 1\nfirstSegmentBytes 2048\n" + script))
        XCTAssertEqual(world.run(), [], script, line: line)
        return world
    }

    func testAPairFormsAfterAPowerCutInAnyDiskOperation() throws {
        try skipUnlessExhaustive()
        for node in ["a", "b"] {
            for operation in 1...20 {
                let world = try run("nodes 2\nduration 20000\nat 1 trap \(node) drawn \(operation)")
                XCTAssertNotNil(world.formedAt)
            }
        }
    }

    func testANodeRejoinsAfterLosingItsDisk() throws {
        try skipUnlessExhaustive()
        let loss = "at 100000 crash b lost 0\nat 100001 wipe b\n"
        let world = try run("spares 1\nduration 800000\n" + loss + "at 200000 rejoin f b voter")
        XCTAssertEqual(world.oracle.committed.membership["b"], world.machine("f").member(.voter))
    }

    func testRejoinDoesNotRemoveARunningMember() throws {
        let world = try run("nodes 2\nspares 1\nduration 500000\nat 100000 rejoin f b voter")
        XCTAssertEqual(world.statistics.membershipChanges, 0)
        XCTAssertGreaterThan(world.machine("f").boot, 1, "it exits, and its supervisor restarts it")
    }

    func testReportedAddressUpdatesTheMembership() throws {
        let world = try run("duration 300000\nat 100000 move b\nat 100001 readdress b")
        XCTAssertEqual(world.statistics.membershipChanges, 1)
        XCTAssertEqual(world.oracle.committed.membership["b"]?.url, "http://b-1")
    }

    func testWorldIsDeallocatedAfterARun() throws {
        try skipUnlessExhaustive()
        let members = "at 50000 join f f learner\nat 150000 remove f\n"
        let promotion = "at 300000 crash b lost 0\nat 400000 promote a"
        var world: World? = try run("nodes 2\nspares 1\nduration 2000000\n" + members + promotion)
        XCTAssertEqual(world?.lines.count, 2)
        let isFreed = { [weak world, weak oracle = world?.oracle, weak process = world?.machines[0].process] in
            [world == nil, oracle == nil, process == nil]
        }
        world = nil
        XCTAssertEqual(isFreed(), [true, true, true])
    }
}
