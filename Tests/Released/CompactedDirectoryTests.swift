import Foundation
import TandemSecurity
import XCTest

/// The current program continues from the clusters and backups that `Directories/make-compacted` archived.
final class CompactedDirectoryTests: SecuredArchiveTestCase {
    func testAStoppedNodeKeepsItsCarriedMessagesAndSettings() async throws {
        try unpack("compacted-one-7392f355")
        try await start(archive.nodes)
        try assertSameResponses()
        try assertRemovedWriteIsRecognized()
        try assertWorkContinues()
        try assertQuotaRefuses()
    }

    func testAKilledPairKeepsItsCarriedMessagesAndSettings() async throws {
        try unpack("compacted-pair-7392f355")
        try await start(archive.nodes)
        try assertSameResponses()
        try assertRemovedWriteIsRecognized()
        try assertWorkContinues()
    }

    func testNodeServesTheSameDataAfterItsCheckpointAndIndexAreDeleted() async throws {
        try unpack("compacted-one-7392f355")
        try archive.run(["rm", "a/checkpoint", "a/view.db"])
        try await start(archive.nodes)
        try assertSameResponses()
    }

    func testBackupOfACompactedClusterIsRestored() async throws {
        try unpack("compacted-pair-7392f355")
        try await restoreBackup()
        // A restore pauses the rules that remove messages, and the recurring messages.
        try assertSameResponses(except: ["/retention/rules", "/recurring/yearly"])
        let rules = ["audit", "bulk", "inboxes"].map { ["name": $0] }
        assertContains(try call(200, "GET /retention/rules"), ["rules": rules], at: "rules")
        assertContains(try call(200, "GET /recurring/yearly"), ["cron": "30 2 1 JUL *"], at: "yearly")
        try assertWorkContinues()
    }

    func testRecurringMessageIsStoredWhenOpenedAYearLater() async throws {
        try unpack("compacted-one-7392f355", after: 365 * 86400)
        try await start(archive.nodes)
        let occurrence: [String: Any] = ["content": "yearly", "recurring": ["due": "2027-07-01T00:30:00.000Z"]]
        let page = try call(200, "GET /messages?recipient=reports&wait=20s")
        assertContains(page, ["messages": [occurrence]], at: "reports")
    }

    private func assertSameResponses(except excluded: Set<String> = []) throws {
        try assertRecordedResponses(count: 11, except: excluded, ignoring: ["backlogAgeSeconds"])
        try call(410, "GET /messages/\(archive.text(of: "removed.txt"))")
    }

    /// Only a hash of the idempotency key is left of this write.
    private func assertRemovedWriteIsRecognized() throws {
        let draft = #"{"sender":"shop","recipient":"bulk","content":"with a key"}"#
        let key = try bearer("admin") + ["--header", "Idempotency-Key: once"]
        let id = try XCTUnwrap(Int(archive.text(of: "removed.txt")))
        assertContains(try call(201, "POST /messages", draft, options: key), ["id": id], at: "the retry")
    }

    private func assertWorkContinues() throws {
        // "a1" is still leased, and "b1" was acknowledged.
        XCTAssertEqual(try leaseJobs(), ["urgent", "b2"])
        try call(204, "POST /consumers/jobs/ack", #"{"leases":["\#(archive.text(of: "lease.txt"))"]}"#)
        XCTAssertEqual(try leaseJobs(), ["a2"])

        let duplicate = #""MessageBody":"again","MessageGroupId":"g","MessageDeduplicationId":"first""#
        try callQueue("SendMessage", duplicate)
        let received = try callQueue("ReceiveMessage", #""MaxNumberOfMessages":10"#)
        assertContains(received, ["Messages": [["Body": "first"], ["Body": "second"]]], at: "the FIFO queue")

        let event = #"{"ref":"main"}"#
        let signature = Crypto.hmac(Array(event.utf8), key: Array("hook secret".utf8))
        let header = "X-Hub-Signature-256: sha256=" + signature.map { String(format: "%02x", $0) }.joined()
        try call(200, "POST /hooks/github", event, options: ["--header", header])
    }

    @discardableResult
    private func callQueue(_ action: String, _ fields: String) throws -> [String: Any] {
        let options = try bearer("admin") + ["--header", "X-Amz-Target: AmazonSQS.\(action)"]
        return try call(200, "POST /", #"{"QueueUrl":"tasks.fifo",\#(fields)}"#, options: options)
    }
}
