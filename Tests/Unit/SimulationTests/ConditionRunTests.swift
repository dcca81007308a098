import XCTest

@testable import TandemSimulation

/// Clients that compete with conditional sends.
final class ConditionRunTests: XCTestCase {
    func testCompetingSendsAreLinearizableThroughAFailover() throws {
        let text = """
            seed 1
            nodes 3
            duration 2000000
            clients 8
            thinkMax 5000
            readPermille 0
            delayMax 10000
            conditionPermille 900
            keyPermille 500
            messageKeyPermille 500
            at 400000 crash a lost 2
            at 600000 start a
            """
        let world = World(try Scenario(text: text))
        XCTAssertEqual(world.run(), [])
        XCTAssertGreaterThan(world.statistics.conditionsMet, 10)
        XCTAssertGreaterThan(world.statistics.conditionsFailed, 10)
        XCTAssertGreaterThan(world.statistics.conditionsOutdated, 10)
    }
}
