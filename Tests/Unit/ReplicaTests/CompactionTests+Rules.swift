import TandemBroker
import TandemRaft
import XCTest

@testable import TandemReplica
@testable import TandemRetention

extension CompactionTests {
    func testRetentionRuleIsRefusedIfItConflicts() throws {
        let told = Told<DirectiveOutcome>()
        let second = RetentionRule(name: "second", recipient: "jobs", isPrefix: false)
        try setRule("jobs")
        replica.turn(
            .retain(.setRule(second), completion: told.record),
            .retain(.removeRule("x"), completion: told.record)
        )
        XCTAssertEqual(told.all, [.refused(.conflict("jobs")), .refused(.noSuchRule)])
    }
}
