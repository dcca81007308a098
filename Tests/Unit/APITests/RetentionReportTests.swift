import APITestSupport
import HTTPTypes
import TandemAPI
import TandemBroker
import TandemConsumers
import TandemRaft
import TandemReplica
import TandemRetention
import XCTest

@testable import TandemNodeRuntime

/// What operators see of compaction and quotas: in `/retention/usage`, `/status` and `/metrics`.
final class RetentionReportTests: APITestCase {
    /// Gives the primary a survey of twelve recipients, from `r12` with 1200 bytes down to `r1`.
    private func finishSurvey() {
        var usage = StorageUsage(measuredAt: Timestamp(millisecondsSinceEpoch: 0))
        usage.recipients = (1...12).reversed().map { number in
            var amount = StorageUsage.Amount()
            amount.messages = number
            amount.bytes = number * 100
            amount.unhandledMessages = 1
            amount.unhandledBytes = 100
            amount.heldMessages = 2
            return StorageUsage.Recipient(name: ExactText("r\(number)"), amount: amount)
        }
        usage.total.messages = 78
        usage.total.bytes = 7800
        usage.total.heldMessages = 24
        replica.update { state in
            state.status.cleaning.usage = usage
            state.status.cleaning.liveBytes = 8000
            state.status.storageBytes = 9000
        }
    }

    private func samples() async throws -> [String] {
        try await ask(.get, "/metrics").text.split(separator: "\n").map { String($0.trimmingPrefix("tandem_")) }
    }

    func testUsageListsTheLargestRecipientsWithTheirRules() async throws {
        try assertProblem(try await ask(.get, "/retention/usage"), 503, "measuring")
        finishSurvey()
        _ = try await ask(.put, "/retention/rules/big", Self.json, #"{"recipient":"r12"}"#)
        let reply: Reply = try await ask(.get, "/retention/usage?limit=2")
        let scheduled: String = #""scheduledBytes":0,"scheduledMessages":0"#
        let unhandled: String = #"\#(scheduled),"unhandledBytes":100,"unhandledMessages":1"#
        let held: String = #""heldBy":[],"heldMessages":2"#
        let expected: [String] = [
            #"{"bytes":7800,"heldMessages":24,"liveBytes":8000,"measuredAt":"1970-01-01T00:00:00.000Z","#,
            #""messages":78,"recipients":["#,
            #"{"bytes":1200,\#(held),"messages":12,"recipient":"r12","rule":"big",\#(unhandled)},"#,
            #"{"bytes":1100,\#(held),"messages":11,"recipient":"r11","rule":null,\#(unhandled)}],"#,
            #"\#(scheduled),"storedBytes":9000,"unhandledBytes":0,"unhandledMessages":0}"#,
        ]
        XCTAssertEqual(reply.text, expected.joined())
    }

    func testUsageNamesOnlyTheConsumersWithUnhandledMessagesOfARecipient() async throws {
        finishSurvey()
        for recipient in ["r12", "r11", "r10"] { replica.store(to: recipient, "job") }
        var all = ConsumerSettings()
        all.filter.recipientPrefix = "r"
        replica.update { state in
            state.consumers.apply(.create("behind", ConsumerSettings(recipient: "r12")))
            state.consumers.apply(.create("finished", ConsumerSettings(recipient: "r12"), after: 1))
            state.consumers.apply(.create("all", all, after: 2))
            state.consumers.addDeadLetter(1, to: "all")
        }
        let recipients = try await ask(.get, "/retention/usage?limit=3").object()["recipients"] as? [[String: Any]]
        XCTAssertEqual(recipients?.map { $0["heldBy"] as? [String] }, [["all", "behind"], [], ["all"]])
    }

    func testOnlyThePrimaryExportsLiveBytesAndTheTenLargestRecipientsOfJobQueues() async throws {
        finishSurvey()
        replica.update { state in
            for number in 1...12 {
                var settings = ConsumerSettings(recipient: ExactText("r\(number)"))
                settings.keep = number < 12
                state.consumers.apply(.create(ExactText("c\(number)"), settings))
            }
            state.status.cleaning.carriedBytes = 5
            state.status.cleaning.removedMessages = 6
            state.status.cleaning.refusedWrites = 7
            state.status.oldestIndex = 8
        }
        let everywhere: [String] = [
            "compaction_carried_bytes_total 5", "compaction_removed_messages_total 6", "quota_refusals_total 7",
            "log_oldest_index 8",
        ]
        let onPrimary: [String] = [
            "storage_live_bytes 8000", #"recipient_bytes{recipient="r11"} 1100"#,
            #"recipient_bytes{recipient=""} 1300"#,
        ]
        let primary: [String] = try await samples()
        XCTAssertEqual((everywhere + onPrimary).filter(primary.contains), everywhere + onPrimary)
        XCTAssertEqual(primary.count { $0.hasPrefix("recipient_bytes") }, 11)
        replica.follow(.b)
        let backup: [String] = try await samples()
        XCTAssertEqual((everywhere + onPrimary).filter(backup.contains), everywhere)
    }

    func testStatusDoesNotListRetentionNoticesAsProblems() async throws {
        replica.update { state in
            state.status.members.removeLast()
            state.status.keepHoldsLog = true
            state.status.cleaning.fullRecipients = ["jobs", "mail"]
        }
        let status: Reply = try await ask(.get, "/status")
        for text in [#""problems":[]"#, "last minute: jobs, mail.", "tandem retention set --keep messages"] {
            XCTAssertTrue(status.text.contains(text), status.text)
        }
        let active: [String] = try await samples().filter { $0.contains("{name=") && $0.hasSuffix(" 1") }
        XCTAssertEqual(active, [#"notice{name="keep-holds-log"} 1"#, #"notice{name="recipient-full"} 1"#])

        _ = try await ask(.put, "/retention", Self.json, #"{"maxAge":"7d","keep":"log"}"#)
        let remaining: [String] = try await samples().filter { $0.contains("{name=") && $0.hasSuffix(" 1") }
        XCTAssertEqual(remaining, [#"notice{name="recipient-full"} 1"#], "the operator has decided")
    }

    func testPausedCleaningAndOverdueErasureAreProblems() {
        var status: ReplicaStatus = replica.status
        XCTAssertEqual(status.retentionProblems, [])
        status.cleaning.obstacle = .degradedPair
        status.isErasureOverdue = true
        XCTAssertEqual(status.retentionProblems.map(\.name), [.cleaningPaused, .erasureOverdue])
        XCTAssertEqual(status.retentionProblems.first?.detail.contains("Start the backup, or free space"), true)
        status.role = .follower
        XCTAssertEqual(status.retentionProblems.map(\.name), [.erasureOverdue])
    }
}
