import TandemSharedAPI
import XCTest

@testable import TandemJetStream

final class SpaceBudgetTests: XCTestCase {
    private let first = Partition(number: 0)
    private let second = Partition(number: 1)

    /// Each letter is a server.
    private func budget(_ servers: [String?], account: SpaceBudget.Account? = nil) -> SpaceBudget {
        let placements = servers.map { $0.map { SpaceBudget.Placement(bytes: 0, servers: $0.map(String.init)) } }
        return SpaceBudget(placements: placements, serverBytes: 100_000, account: account)
    }

    func testPartitionGetsAnEqualShareOfItsMostCrowdedServer() {
        let sizes = ["abc", "cde", "def", nil].map { budget(["abc", $0]).size(of: first) }
        XCTAssertEqual(sizes, [47_500, 47_500, 95_000, 47_500])
    }

    func testMigrationsPredictWithTheSameThresholds() {
        XCTAssertEqual(SpaceBudget.Purpose.history.rawValue, GatewayLayout.historyPercent)
        XCTAssertEqual(SpaceBudget.Purpose.newMessage.rawValue, GatewayLayout.senderPercent)
    }

    func testFullPartitionStopsOnlyItsOwnSenders() {
        var budget = budget(["abc", "abc"])
        budget.use(50_000, in: first)
        XCTAssertEqual(budget.shortage(adding: 1, to: first, for: .newMessage), .partition(first))
        XCTAssertNil(budget.shortage(adding: 1, to: second, for: .newMessage))
        XCTAssertNil(budget.shortage(adding: 1, to: first, for: .outcome))
        XCTAssertTrue(budget.hasSpaceEverywhere(for: .firstAttempt))
        XCTAssertEqual(budget.shortage(adding: 45_001, to: second, for: .oldestOutcome), .server("a"))
    }

    func testLargeResultsLeaveSpaceForOtherOutcomes() {
        var budget = budget(["abc"], account: .init(limit: 3000, bytes: 2910, replicas: 3))
        XCTAssertNil(budget.shortage(adding: 30, to: first, for: .oldestLargeResult))
        XCTAssertEqual(budget.shortage(adding: 31, to: first, for: .oldestLargeResult), .account)
        budget.use(11, in: first)
        XCTAssertEqual(budget.shortage(adding: 1, to: first, for: .oldestLargeResult), .account)
        XCTAssertNil(budget.shortage(adding: 9, to: first, for: .smallResult))
        XCTAssertNil(budget.shortage(adding: 19, to: first, for: .oldestOutcome))
    }

    func testAccountCountsEveryReplica() {
        var budget = budget(["abc", "def"], account: .init(limit: 3000, bytes: 300, replicas: 3))
        budget.use(700, in: first)
        XCTAssertNil(budget.shortage(adding: 100, to: second, for: .newMessage))
        XCTAssertEqual(budget.shortage(adding: 101, to: second, for: .newMessage), .account)
    }
}
