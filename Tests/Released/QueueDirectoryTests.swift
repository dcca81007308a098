import Foundation
import TandemSecurity
import XCTest

/// The current program continues from the secured clusters and backups that `Directories/make-queues` archived.
final class QueueDirectoryTests: SecuredArchiveTestCase {
    func testAStoppedNodeKeepsItsQueuesAndCredentials() async throws {
        try unpack("queues-one-025dcf9")
        try await start(archive.nodes)
        try assertSameResponses()
        try assertCredentialsWork()
        try assertWorkContinues()
    }

    func testAKilledPairKeepsItsQueuesAndCredentials() async throws {
        try unpack("queues-pair-025dcf9")
        try await start(archive.nodes)
        try assertSameResponses()
        try assertCredentialsWork()
        try assertWorkContinues()
    }

    func testNodeServesTheSameDataAfterItsCheckpointAndIndexAreDeleted() async throws {
        try unpack("queues-one-025dcf9")
        try archive.run(["rm", "a/checkpoint", "a/view.db"])
        try await start(archive.nodes)
        try assertSameResponses()
    }

    func testBackupFromAReleasedVersionIsRestoredWithItsQueuesAndCredentials() async throws {
        try unpack("queues-pair-025dcf9")
        try await restoreBackup()
        // A restore removes the retention policy, and with it the gaps, and pauses push consumers.
        try assertSameResponses(except: ["/retention", "/consumers/hooks"], ignoring: ["gap"])
        assertContains(try call(200, "GET /consumers/hooks"), ["paused": true], at: "hooks")
        try assertCredentialsWork()
        try assertWorkContinues()
    }

    func testStoredBackoffsAndSchedulesAreDueWhenOpenedAYearLater() async throws {
        try unpack("queues-one-025dcf9", after: 365 * 86400)
        try await start(archive.nodes)
        var contents: [String] = []
        try await waitUntil("four jobs are delivered") {
            // The lease of the job "leased" has run out too, which may start a new backoff.
            contents += try leaseJobs().filter { $0 != "leased" }
            return contents.count >= 4
        }
        XCTAssertEqual(contents.sorted(), ["in the snapshot", "unread", "waiting", "with a key"])
    }

    // MARK: Assertions

    private func assertSameResponses(except excluded: Set<String> = [], ignoring fields: Set<String> = []) throws {
        try assertRecordedResponses(count: 13, except: excluded, ignoring: fields)
        try call(410, "GET /messages/\(archive.text(of: "deleted.txt"))")
        try call(404, "GET /consumers/removed")
    }

    private func assertCredentialsWork() throws {
        let mailbox = "GET /messages?recipient=bob"
        try call(200, mailbox, options: bearer("bob"))
        try call(403, "GET /messages?recipient=jobs", options: bearer("bob"))
        // One revocation is in the snapshot, and the other in the log.
        for user in ["eve", "mallory"] {
            assertContains(try call(401, mailbox, options: bearer(user)), ["type": "/problems/token-revoked"], at: user)
        }

        let claims = #"{"iss":"shop","sub":"bob","iat":\#(now),"exp":\#(now + 3600),"scope":["receive:bob"]}"#
        let content = [#"{"alg":"HS256"}"#, claims].map { JWT.base64URL(Array($0.utf8)) }.joined(separator: ".")
        let signature = Crypto.hmac(Array(content.utf8), key: Array(try archive.text(of: "shop.key").utf8))
        try call(200, mailbox, options: ["--oauth2-bearer", "\(content).\(JWT.base64URL(signature))"])

        let key = try archive.text(of: "sqs.env").matches(of: /=(.*)/).map { String($0.1) }.joined(separator: ":")
        let signed = ["--aws-sigv4", "aws:amz:us-east-1:sqs", "--user", key]
        let target = ["--header", "X-Amz-Target: AmazonSQS.ReceiveMessage"]
        let received = try call(200, "POST /", #"{"QueueUrl":"tasks"}"#, options: signed + target)
        assertContains(received, ["Messages": [["Body": "for SQS"]]], at: "ReceiveMessage")
    }

    private func assertWorkContinues() throws {
        let scheduled = try XCTUnwrap(call(200, "GET /scheduled")["scheduled"] as? [[String: Any]])
        let draft = #"{"sender":"shop","recipient":"jobs","content":"with a key","deliver":"200d"}"#
        let key = try bearer("admin") + ["--header", "Idempotency-Key: reminder"]
        let original = try XCTUnwrap(scheduled.last).filter { $0.key != "message" }
        assertContains(try call(202, "POST /messages", draft, options: key), original, at: "the repeated schedule")

        try call(204, "POST /consumers/jobs/ack", #"{"leases":["\#(archive.text(of: "lease.txt"))"]}"#)
        assertContains(try call(200, "POST /consumers/jobs/redrive", "{}"), ["count": 1], at: "redrive")
        XCTAssertEqual(try leaseJobs(), ["dead", "unread"])
        assertContains(try call(200, "GET /consumers/jobs"), ["leased": 2, "waiting": 1, "dead": 0], at: "jobs")
    }
}
