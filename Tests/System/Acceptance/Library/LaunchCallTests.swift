import TandemClient
import TandemTesting
import XCTest

/// The calls that a program repeats at every launch leave an operator's changes as they are.
final class LaunchCallTests: SecuredClusterTestCase {
    func testSettingATimetableOrARuleEndsNoPause() async throws {
        let client: TandemClient = try await start(nodes: 1).client()
        let message = OutgoingMessage(sender: "cron", recipient: "reports", content: "daily")
        var recurring = RecurringMessage(name: "report", .every(.seconds(3600)), message: message, paused: true)
        var rule = MessageRetention.Rule(name: "reports", scope: .recipient("reports"), maxMessages: 9, paused: true)
        try await client.setRecurring(recurring)
        try await client.setRetentionRule(rule)

        (recurring.paused, rule.paused) = (false, false)
        let pauses: [Bool] = [
            try await client.setRecurring(recurring).paused,
            try await client.setRecurring(keepingPause: recurring).paused,
            try await client.setRetentionRule(rule).paused,
            try await client.setRetentionRule(keepingPause: rule).paused,
        ]
        XCTAssertEqual(pauses, [true, true, true, true])

        let resumed: [Bool] = [
            try await client.setRecurring("report", paused: false).paused,
            try await client.setRetentionRule("reports", paused: false).paused,
        ]
        XCTAssertEqual(resumed, [false, false])
    }
}
