import Foundation
import HTTPTypes
import ProcessTestSupport
import TandemClient
import TandemHTTPClient
import TandemHTTPTransport
import TandemTesting
import XCTest

/// Rules, quotas and usage on real nodes. Each test has its own cluster, because retention is cluster-wide.
///
/// The cleaner looks at the log at once after a rule changes, and otherwise every ten seconds, so rules are set last.
final class RetentionRuleRouteTests: SystemTestCase {
    private static let http = HTTPClient(name: "retention")
    private var cluster: ThrowawayCluster?

    override func tearDown() async throws {
        await cluster?.stop(printingLogs: testRun?.totalFailureCount != 0)
    }

    /// Starts a pair with a witness, and returns it with its backup.
    private func start() async throws -> (cluster: ThrowawayCluster, backup: API) {
        let cluster = try await ThrowawayCluster.start(nodes: 2, witness: true, flags: TestEnvironment.steady)
        self.cluster = cluster
        let primary: String = try await cluster.primary()
        let backup: String = try XCTUnwrap(cluster.voters.first { $0 != primary })
        return (cluster, API(url: cluster.url(of: backup), client: Self.http))
    }

    private func eventually(_ what: String, line: UInt = #line, _ condition: () async throws -> Bool) async throws {
        let deadline: ContinuousClock.Instant = .now + .seconds(60)
        while try await !condition() {
            guard ContinuousClock.now < deadline else { return XCTFail("timed out waiting until \(what)", line: line) }
            try await Task.sleep(for: .milliseconds(50))
        }
    }

    @discardableResult
    private func tandem(_ command: String, input: String = "", status: Int32 = 0, line: UInt = #line) throws -> String {
        let result = try CommandTestCase.run(
            try TandemBinary.locate(),
            command.split(separator: " ").map(String.init),
            input: input,
            // These variables are meant for `tandem consumer`, and must not affect retention.
            environment: [
                "TANDEM_URL": try XCTUnwrap(cluster).urls.joined(separator: ","), "TANDEM_KEEP": "1",
                "TANDEM_PREFIX": "x", "TANDEM_TO": "x",
            ]
        )
        XCTAssertEqual(result.status, status, "\(command): \(result.errors)", line: line)
        return result.output + result.errors
    }

    /// Leases and acknowledges up to `count` jobs.
    private func handle(_ count: Int, on node: API) async throws {
        let leased: JSONValue = try await node.expect(200, "POST /consumers/jobs/lease?wait=20s", #"{"max":\#(count)}"#)
        let leases: [String] = leased.deliveries.items.map { "\($0.lease)" }
        XCTAssertEqual(leases.count, count)
        try await node.expect(204, "POST /consumers/jobs/ack", #"{"leases":\#(leases)}"#)
    }

    func testRetentionSettingsSurviveAFailoverAndInvalidRequestsChangeNothing() async throws {
        let (cluster, backup) = try await start()
        try await backup.expect(200, "PUT /retention/rules/audit", #"{"recipient":"audit","maxAge":"365d"}"#)
        try await backup.expect(
            412,
            "PUT /retention/rules/audit",
            #"{"recipient":"a"}"#,
            headers: ["If-None-Match": "*"]
        )
        try tandem("retention rule set jobs --to jobs --max-age 1d")
        try tandem("retention rule pause jobs")
        XCTAssertTrue(
            try tandem("retention rule set jobs --to-prefix jobs. --until-handled --max-age off").contains("paused")
        )
        try await backup.expect(422, "PATCH /retention/rules/jobs", #"{"recipient":"audit"}"#)
        try tandem("retention rule resume jobs")
        try tandem("retention rule set .. --recipient old")
        try tandem("retention rule remove ..")
        try tandem("retention set --max-age 7d --when-full refuse")
        try tandem("retention set --erase-within 24h")
        try await backup.expect(422, "PUT /retention/rules/second", #"{"recipientPrefix":"jobs."}"#)
        try await backup.expect(422, "PUT /retention/rules/audit", #"{"recipient":"audit","whenFull":"drop"}"#)
        try await backup.expect(404, "DELETE /retention/rules/second")
        XCTAssertTrue(
            try tandem("retention rule add x", status: 2).contains("Use one of: list, set, pause, resume, remove")
        )

        let expected: [MessageRetention.Rule] = [
            .init(name: "audit", scope: .recipient("audit"), maxAge: .seconds(365 * 86_400)),
            .init(name: "jobs", scope: .prefix("jobs."), untilHandled: true),
        ]
        for node in cluster.nodes {
            var rules: [MessageRetention.Rule] = []
            for try await rule in cluster.client(for: node).retentionRules() { rules.append(rule) }
            XCTAssertEqual(rules, expected, node)
        }
        let shown: String = try tandem("retention show")
        let policy: String =
            "messages are retained for 7d\nremoved content is erased within 1d\na full recipient refuses"
        XCTAssertTrue(shown.hasPrefix(policy) && shown.contains("jobs."), shown)

        try await cluster.kill(try await cluster.primary())
        // During a slow election, the command also reports that it is waiting.
        let shownAfterFailover = try tandem("retention show")
        XCTAssertTrue(shownAfterFailover.hasPrefix(shown), shownAfterFailover)
        try tandem("retention set --erase-within off --when-full drop")
        let after: MessageRetention = try await cluster.client().retention()
        var dropping = MessageRetention(maxAge: .seconds(7 * 86_400))
        dropping.whenFull = .drop
        XCTAssertEqual(after, dropping)
    }

    func testFullRecipientRefusesOnlyItsOwnSendersUntilJobsAreHandled() async throws {
        let (cluster, backup) = try await start()
        let job: String = #"{"sender":"shop","recipient":"jobs","content":"job"}"#
        try await backup.expect(201, "PUT /consumers/jobs", #"{"recipient":"jobs","keep":true}"#)
        try tandem("retention rule set jobs --recipient jobs --until-handled --max-messages 3 --when-full refuse")
        let partial: String = try tandem("send --from shop --to jobs", input: "1\n2\n3\n4\n", status: 3)
        XCTAssertTrue(partial.contains("line 4") && partial.contains("jobs has reached its quota"), partial)
        try tandem("send --from shop --to jobs more", status: 75)
        try assertProblem(try await backup.post(json: job), 507, outcome: "not-accepted", mentions: "recipient-full")
        let sqs: String = try await sendWithSQS(to: backup)
        XCTAssertTrue(sqs.contains("#OverLimit") && sqs.contains("jobs has reached its quota"), sqs)
        try tandem("send --from shop --to other hello")

        let primary: TandemClient = cluster.client(for: try await cluster.primary())
        try await eventually("the notice appears") {
            try await primary.status().notices?.first?.name == "recipient-full"
        }
        let problems: [ClusterStatus.Problem] = try await primary.status().problems
        XCTAssertEqual(problems.map(\.name).filter { $0 == "recipient-full" }, [])
        XCTAssertTrue(try tandem("status").contains("recipient-full: Full recipients"))

        try await handle(3, on: backup)
        try await backup.expect(201, "POST /messages", job)
    }

    private func sendWithSQS(to node: API) async throws -> String {
        var headers = HTTPFields()
        headers[try XCTUnwrap(.init("X-Amz-Target"))] = "AmazonSQS.SendMessage"
        let body = Array(#"{"QueueUrl":"jobs","MessageBody":"job"}"#.utf8)
        let request = HTTPClientRequest(
            method: .post,
            url: node.url,
            headers: headers,
            body: body,
            timeout: .seconds(30)
        )
        return String(decoding: try await node.client.send(request).body, as: UTF8.self)
    }

    func testRetryWithAKeyIsDeduplicatedAfterTheHandledJobIsRemoved() async throws {
        let (cluster, backup) = try await start()
        let client: TandemClient = cluster.client()
        func sendJob() async throws -> Message {
            try await client.send(from: "shop", to: "jobs", content: "first", idempotencyKey: "once")
        }
        try await backup.expect(201, "PUT /consumers/jobs", #"{"recipient":"jobs","keep":true}"#)
        let audit: Message = try await client.send(
            from: "shop",
            to: "audit",
            content: String(repeating: "a", count: 999)
        )
        let handled: Message = try await sendJob()
        try await handle(1, on: backup)
        let unhandled: Message = try await client.send(from: "shop", to: "jobs", content: "second")
        try await client.setRetentionRule(.init(name: "queue", scope: .recipient("jobs"), untilHandled: true))
        // So little garbage is not worth a pass, unless it must be erased.
        try await client.setRetentionOptions(erasure: .within(.seconds(60)))

        try await eventually("the job is removed") { try await client.messages().messages == [audit, unhandled] }
        let replayed: Message = try await sendJob()
        XCTAssertEqual(replayed, handled)
        let stored: [Message] = try await client.messages().messages
        XCTAssertEqual(stored, [audit, unhandled])

        try await eventually("the usage includes the messages") {
            try await backup.expect(200, "GET /retention/usage").recipients.items.count == 2
        }
        let usage: JSONValue = try await backup.expect(200, "GET /retention/usage")
        let rows: [String] = usage.recipients.items.map { "\($0.recipient) \($0.messages) \($0.unhandledMessages)" }
        XCTAssertEqual(rows, ["audit 1 0", "jobs 1 1"])
        XCTAssertEqual("\(usage.recipients[1].rule)", "queue")
        let table: String = try tandem("retention usage --limit 1")
        XCTAssertTrue(table.contains("\naudit ") && !table.contains("jobs"), table)
    }
}
