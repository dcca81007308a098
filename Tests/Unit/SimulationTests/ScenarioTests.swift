import Foundation
import TandemRaft
import TandemSimulatedDisk
import TestSelection
import XCTest

@testable import TandemSimulation

final class ScenarioTests: XCTestCase {
    private let folder = URL(fileURLWithPath: #filePath).deletingLastPathComponent().appendingPathComponent("Scenarios")

    func testScenarioTextRoundTrips() throws {
        try skipUnlessExhaustive()
        for seed in 1...200 as ClosedRange<UInt64> {
            let scenario = Swarm.scenario(seed: seed)
            XCTAssertEqual(try Scenario(text: scenario.description), scenario, "seed \(seed)")
        }
    }

    func testEveryFaultRoundTripsAsText() {
        let faults: [InjectedFault] = [
            .crash("a", power: nil, operations: 3), .crash("a", power: .lost, operations: 0),
            .trap("b", power: .kept, operation: 2), .trap("b", power: .drawn, operation: 2), .start("a"), .pause("a"),
            .resume("a"), .cut("a", "b"), .restoreLink("a", "b"), .set(.lossPermille, 7), .slowDisk("a", 5),
            .hangDisk("a"), .narrowLinks("a", 600), .loseTail("b"), .erraticDisk("c", 7),
            .fillDisk("a"), .healDisk("a"), .failDisk("a", operation: 9), .jumpClock("a", -5), .rateClock("a", 8),
            .crowdDisk("a", operation: 3), .lackFile("b", operation: 4),
            .transfer(nil), .transfer("b"), .wipe("c"), .flip("a", .log, 17), .flip("b", .base, 0),
            .backUp("b"), .restore("b"),
            .membership(.join("f", as: "b", .voter)), .membership(.join("f", as: "b", .voter, rejoin: true)),
            .membership(.readdress("a")),
            .membership(.join("g", as: "g", .learner)), .membership(.join("h", as: "w", .witness)),
            .membership(.remove(nil)), .membership(.remove("a")), .membership(.demote("c")), .promote("a"),
            .promote("b", .acceptsLoss), .promote("c", .unaware),
        ]
        for fault in faults { XCTAssertEqual(InjectedFault(words: fault.words), fault) }
    }

    func testParseErrorReportsTheLineNumber() {
        for line in [
            "seed x", "nodes 2+w+w", "speed 3", "heartbeat", "at 5 crash a", "at 5 crash a lost x", "at x",
            "at 5 join f f king",
        ] {
            XCTAssertThrowsError(try Scenario(text: "seed 1\n" + line)) { error in
                XCTAssertEqual((error as? Scenario.Unreadable)?.line, 2, line)
            }
        }
        XCTAssertThrowsError(try Scenario(text: "nodes 2\nat 1 start c"))
    }

    func testTopologyParserAcceptsOnlyValidTopologies() {
        for text in ["1", "2", "3", "5", "2+w", "3+l", "2+w+l"] { XCTAssertEqual(Topology(text)?.description, text) }
        for text in ["", "0", "6", "3+w", "2+x", "2+w+w", "w"] { XCTAssertNil(Topology(text), text) }
    }

    /// Each file begins with a comment that states the invariant that it protects.
    func testRegressionScenariosPass() throws {
        try skipUnlessExhaustive()
        let names = try FileManager.default.contentsOfDirectory(atPath: folder.path).filter { $0.hasSuffix(".txt") }
        XCTAssertFalse(names.isEmpty)
        try replay(names.sorted())
    }

    /// Few seeds reach these states, so mutants name this test.
    func testFullBackupIsFreedInEitherRole() throws {
        try skipUnlessExhaustive()
        try replay(["full-backup-gets-no-snapshot.txt", "primary-without-reserve.txt"])
    }

    private func replay(_ names: [String]) throws {
        for name in names {
            let text = try String(contentsOf: folder.appendingPathComponent(name), encoding: .utf8)
            XCTAssertTrue(text.hasPrefix("# "), "\(name) does not state its invariant")
            XCTAssertEqual(World(try Scenario(text: text)).run(), [], name)
        }
    }
}
