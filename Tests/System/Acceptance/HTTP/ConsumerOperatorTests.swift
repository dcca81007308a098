import Foundation
import HTTPTypes
import ProcessTestSupport
import XCTest

/// Backlogs, changes to settings, and workers that disconnect, on real nodes.
final class ConsumerOperatorTests: AcceptanceTestCase {
    var path: String { "/consumers/\(party)" }

    override func setUp() async throws {
        try await super.setUp()
        try await node.expect(201, "PUT \(path)", #"{"recipient":"\#(party)","lease":"1h","attempts":1}"#)
    }

    override func tearDown() async throws {
        if !nodes.isEmpty { _ = try await node.send(.delete, path) }
    }

    private func nodes(withRoles roles: [String]) async throws -> [API] {
        var found: [API] = []
        for node in nodes {
            let role = try await node.expect(200, "GET /status").role
            if roles.contains("\(role)") { found.append(node) }
        }
        return found
    }

    private func waitForSample(on node: API, where matches: (Substring) -> Bool, line: UInt = #line) async throws {
        let deadline = ContinuousClock.now + .seconds(60)
        while try await !node.get("/metrics").text.split(separator: "\n").contains(where: matches) {
            guard .now < deadline else { return XCTFail("\(node.url) does not export the sample", line: line) }
            try await Task.sleep(for: .milliseconds(20))
        }
    }

    func testEveryVoterReportsTheBacklogOfAQueueWithoutWorkers() async throws {
        try await node.expect(200, "PATCH \(path)", #"{"keep":true}"#)
        for content in ["1", "2", "3"] { _ = try await send(content) }
        for node in nodes {
            let listed = try await node.expect(200, "GET /consumers?prefix=\(party)").consumers[0]
            XCTAssertEqual("\(listed.unread) \(listed.backlog)", "3 3")
        }
        let sample = #"tandem_consumer_backlog_messages{consumer="\#(party)"} 3"#
        for voter in try await nodes(withRoles: ["primary", "backup"]) {
            try await waitForSample(on: voter) { $0 == sample }
        }
    }

    func testLastAttemptThatTimesOutIsCountedAndListed() async throws {
        _ = try await send("job")
        try await node.expect(200, "POST \(path)/lease", #"{"for":"1s"}"#)
        let sample = #"tandem_consumer_attempts_total{consumer="\#(party)",result="failure"} 1"#
        for primary in try await nodes(withRoles: ["primary"]) {
            try await waitForSample(on: primary) { $0 == sample }
        }
        let failure = try await node.expect(200, "GET \(path)/activity").failures[0]
        XCTAssertEqual("\(failure.attempt) \(failure.reason)", "1 lease expired")
    }

    func testMetricsShowARunningJobAndTheLossOfItsMovedCopy() async throws {
        try await node.expect(200, "PATCH \(path)", #"{"keep":true,"deadTo":"\#(party)-dead"}"#)
        _ = try await send("hangs")
        try await node.expect(200, "POST \(path)/lease")
        let draft = #"{"sender":"shop","recipient":"\#(party)","content":"job","expires":"5s"}"#
        let id = try await node.expect(201, "POST /messages", draft).id
        try await node.expect(200, "POST \(path)/lease")
        try await node.expect(200, "POST \(path)/cancel", #"{"ids":[\#(id)]}"#)
        let ranges: [String: ClosedRange<Double>] = [
            "oldest_running_seconds": 1...300, "moved_total": 1...1, "moved_lost_total": 1...1,
        ]
        for primary in try await nodes(withRoles: ["primary"]) {
            for (metric, range) in ranges {
                let series = #"tandem_consumer_\#(metric){consumer="\#(party)"} "#
                try await waitForSample(on: primary) {
                    $0.hasPrefix(series) && range.contains(Double($0.dropFirst(series.count)) ?? 0)
                }
            }
        }
    }

    func testEditedGetResponseIsAcceptedByPut() async throws {
        let changed = try await node.get(path).text.replacing(#""attempts":1"#, with: #""attempts":7"#)
        let stored = try await node.expect(200, "PUT \(path)", changed)
        XCTAssertEqual("\(stored.attempts) \(stored.lease)", "7 1h")
        let problem = try await node.expect(422, "PUT \(path)", changed.replacing("attempts", with: "atempts"))
        XCTAssertEqual("\(problem.field)", "atempts")
    }

    func testPatchOnAnyNodeChangesOnlyTheGivenSettings() async throws {
        let mergePatch = ["Content-Type": "application/merge-patch+json"]
        for (number, node) in nodes.enumerated() {
            try await node.expect(200, "PATCH \(path)", #"{"labels":{"n\#(number)":"x"}}"#, headers: mergePatch)
        }
        let patched = try await node.expect(200, "PATCH \(path)", #"{"lease":null,"labels":{"n0":null,"new":"y"}}"#)
        XCTAssertEqual("\(patched.lease) \(patched.attempts) \(patched.recipient)", "30s 1 \(party)")
        let labels = try await node.get(path).object()["labels"] as? [String: String]
        XCTAssertEqual(labels?.keys.sorted(), nodes.indices.dropFirst().map { "n\($0)" } + ["new"])

        let before = try await node.get(path).text
        let invalid = [
            (#"{"pasued":null}"#, "pasued"), (#"{"paused":true,"attempts":-1}"#, "attempts"),
            (#"{"after":0}"#, "after"),
            (#"{"paused":true,"deadTo":"\#(party)"}"#, "deadTo"),
        ]
        for (body, field) in invalid {
            let problem = try await node.expect(422, "PATCH \(path)", body)
            XCTAssertEqual("\(problem.field)", field)
        }
        try await node.expect(409, "PUT \(path)", "{}")
        try await node.expect(404, "PATCH \(path)-missing", "{}")
        let after = try await node.get(path).text
        XCTAssertEqual(after, before)
    }

    private func request(_ target: String, to node: API, header: String, body: String) -> String {
        "POST \(target) HTTP/1.1\r\nHost: \(node.url.trimmingPrefix("http://"))\r\n\(header)\r\n"
            + "Content-Length: \(body.utf8.count)\r\n\r\n\(body)"
    }

    func testAJobLeasedToADisconnectedClientReturnsWithoutUsingAnAttempt() async throws {
        let primaries = try await nodes(withRoles: ["primary"])
        let primary = try XCTUnwrap(primaries.first)
        let receive = #"{"QueueUrl":"\#(node.url)/123456789012/\#(party)","WaitTimeSeconds":20}"#
        for node in nodes {
            let longPolls = [
                request("\(path)/lease?wait=20s", to: node, header: "Content-Type: application/json", body: "{}"),
                request("/", to: node, header: "X-Amz-Target: AmazonSQS.ReceiveMessage", body: receive),
            ]
            for longPoll in longPolls {
                let connection = try RawConnection(to: node.url)
                connection.send(longPoll)
                try await waitForSample(on: primary) { sample in
                    sample.hasPrefix("tandem_http_parked_requests") && !sample.contains("peers")
                        && !sample.hasSuffix(" 0")
                }
                _ = consume connection
                _ = try await send("job")
                let job = try await node.expect(200, "POST \(path)/lease?wait=20s").deliveries[0]
                XCTAssertEqual("\(job.attempt)", "1", longPoll)
                try await node.expect(204, "POST \(path)/ack", #"{"leases":["\#(job.lease)"]}"#)
            }
        }
    }

    func testLeaseIsKeptIfTheClientDisconnectsAfterReadingIt() async throws {
        let content = String(repeating: "x", count: 500_000)
        for node in nodes {
            _ = try await send(content)
            let connection = try RawConnection(to: node.url)
            connection.send(request("\(path)/lease?wait=20s", to: node, header: "Connection: close", body: ""))
            XCTAssertGreaterThan(try connection.rest().utf8.count, content.utf8.count)
        }
        let stolen = try await node.expect(200, "POST \(path)/lease?wait=300ms").deliveries
        let leased = try await node.expect(200, "GET \(path)").leased
        XCTAssertEqual("\(stolen.items.count) \(leased)", "0 \(nodes.count)")
    }
}
