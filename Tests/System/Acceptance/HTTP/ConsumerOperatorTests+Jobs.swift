import Foundation
import HTTPTypes
import XCTest

/// The state of one job, searches of dead letters, new filters and totals.
extension ConsumerOperatorTests {
    /// Sends one job for each text, which has further members of the message. Returns their ids.
    private func sendJobs(_ extras: [String]) async throws -> [String] {
        let drafts = extras.map { #"{"sender":"shop","recipient":"\#(party)","content":"job"\#($0)}"# }
        let sent = try await node.expect(201, "POST /messages", "[\(drafts.joined(separator: ","))]")
        return sent.items.map { "\($0.id)" }
    }

    /// Leases the next job, and acknowledges it, or fails it with a reason.
    private func finishJob(failing reason: String? = nil) async throws {
        let lease = try await node.expect(200, "POST \(path)/lease?wait=20s").deliveries[0].lease
        guard let reason else {
            try await node.expect(204, "POST \(path)/ack", #"{"leases":["\#(lease)"]}"#)
            return
        }
        try await node.expect(204, "POST \(path)/nack", #"{"leases":["\#(lease)"],"reason":"\#(reason)"}"#)
    }

    private func assertTotals(_ expected: String, line: UInt = #line) async throws {
        for node in nodes {
            let consumer = try await node.expect(200, "GET \(path)")
            let totals = consumer.totals
            let found =
                "unread \(consumer.unread), expired \(totals.expired), deleted \(totals.deleted), "
                + "discarded \(totals.discarded), skipped \(totals.skipped)"
            XCTAssertEqual(found, expected, line: line)
        }
    }

    func testEveryNodeReportsAndAwaitsTheStateOfAJob() async throws {
        for node in nodes {
            let id = try await sendJobs([""])[0]
            let target = "GET \(path)/messages/\(id)"
            let unread = try await node.expect(200, target + "?wait=1ms")
            XCTAssertEqual("\(unread.id) \(unread.state) \(unread.message.content)", "\(id) unread job")
            let waiting = Task { "\(try await node.expect(200, target + "?wait=25s").state)" }
            let lease = try await node.expect(200, "POST \(path)/lease").deliveries[0].lease
            let leased = try await node.expect(200, target)
            XCTAssertEqual("\(leased.state) \(leased.attempt)", "leased 1")
            try await node.expect(204, "POST \(path)/ack", #"{"leases":["\#(lease)"]}"#)
            let finished = try await waiting.value
            XCTAssertEqual(finished, "done")
        }
        let foreign = try await send("other", to: party + "-other")
        for id in try [XCTUnwrap(foreign["id"] as? Int), 0, 1 << 50] {
            try await node.expect(404, "GET \(path)/messages/\(id)")
        }
    }

    func testEveryNodeShowsAndCancelsARunningJob() async throws {
        try await node.expect(200, "PATCH \(path)", #"{"ordered":true}"#)
        for node in nodes {
            let ids = try await sendJobs(["", ""])
            let name = ["Tandem-Worker": "web-3:4711"]
            let lease = try await node.expect(200, "POST \(path)/lease", "{}", headers: name).deliveries[0].lease
            let running = try await node.expect(200, "GET \(path)/messages/\(ids[0])")
            let next = try await node.expect(200, "GET \(path)/messages/\(ids[1])")
            XCTAssertEqual("\(running.worker) \(next.waitsFor) \(next.blockedBy)", "web-3:4711 group \(ids[0])")
            try await node.expect(200, "POST \(path)/cancel", #"{"ids":[\#(ids[0])]}"#)
            try await node.expect(409, "POST \(path)/ack", #"{"leases":["\#(lease)"]}"#)

            let second = try await node.expect(200, "POST \(path)/lease").deliveries[0].lease
            let trace = "first" + String(repeating: "é", count: 9000) + "last"
            try await node.expect(204, "POST \(path)/nack", #"{"leases":["\#(second)"],"detail":"\#(trace)"}"#)
            let detail = "\(try await node.expect(200, "GET \(path)/messages/\(ids[1])").detail)"
            XCTAssertTrue(detail.hasPrefix("first") && detail.hasSuffix("last") && detail.utf8.count <= 8192)
        }
        for body in ["{}", #"{"ids":[]}"#, #"{"ids":["x"]}"#, #"{"ids":[1],"reason":1}"#] {
            try await node.expect(422, "POST \(path)/cancel", body)
        }
        let longName = ["Tandem-Worker": String(repeating: "x", count: 65)]
        try await node.expect(422, "POST \(path)/lease", "{}", headers: longName)
    }

    func testSendersIDFollowsADelayedJobThroughARedrive() async throws {
        try await node.expect(200, "PATCH \(path)", #"{"deadTo":"\#(party)-dead"}"#)
        func schedule(after delay: String) async throws -> String {
            let draft = #"{"sender":"shop","recipient":"\#(party)","content":"job","deliver":"\#(delay)"}"#
            return "\(try await node.expect(202, "POST /messages", draft).scheduled)"
        }
        func assertJob(_ id: String, is expected: String, line: UInt = #line) async throws {
            let job = try await node.expect(200, "GET \(path)/messages/\(id)")
            XCTAssertEqual("\(job.state) \(job.waitsFor) \(job.outcome)", expected, line: line)
        }
        let late = try await schedule(after: "1h")
        try await assertJob(late, is: "unread due absent")
        try await node.expect(204, "DELETE /scheduled/\(late)")
        try await assertJob(late, is: "done absent deleted")

        let id = try await schedule(after: "300ms")
        let (reader, target) = (node, "GET \(path)/messages/\(id)?wait=25s")
        let waiting = Task { "\(try await reader.expect(200, target).reason)" }
        try await finishJob(failing: "broken")
        let reason = try await waiting.value
        XCTAssertEqual(reason, "broken")
        try await node.expect(200, "GET /messages?recipient=\(party)-dead&wait=20s")
        try await assertJob(id, is: "moved absent moved")
        try await node.expect(200, "POST \(path)/redrive", #"{"moved":true}"#)
        try await assertJob(id, is: "unread worker absent")
        try await finishJob()
        let done = try await node.expect(200, target)
        XCTAssertEqual("\(done.outcome) \(done.message.scheduled)", "acked \(id)")
    }

    func testDeadLettersAreFoundAndRedrivenByGroupAndReason() async throws {
        let ids = try await sendJobs([#","group":"a""#, #","group":"b""#, ""])
        for _ in ids { try await finishJob(failing: "SMTP Timeout") }
        let late = try await sendJobs([#","group":"a""#])[0]
        try await finishJob(failing: "bad address")
        let searches = [
            "reason=timeout": ids, "group=a": [ids[0], late], "group=": [ids[2]], "group=b&reason=bad": [],
        ]
        for (query, expected) in searches {
            let open = try await nodes[nodes.count - 1].expect(200, "GET \(path)/open?\(query)").open
            XCTAssertEqual(open.items.map { "\($0.message.id)" }, expected, query)
        }
        for body in [#"{"reason":"","discard":true}"#, #"{"ids":[1],"group":"a"}"#, #"{"group":1}"#] {
            try await node.expect(422, "POST \(path)/redrive", body)
        }
        let discarded = try await node.expect(200, "POST \(path)/redrive", #"{"group":"b","discard":true}"#).count
        let redriven = try await node.expect(200, "POST \(path)/redrive", #"{"reason":"TIMEOUT"}"#).count
        let dead = try await node.expect(200, "GET \(path)/messages/\(late)")
        XCTAssertEqual("\(discarded) \(redriven) \(dead.state) \(dead.reason)", "1 2 dead bad address")
    }

    func testMovedDeadLettersAreReportedAndRedrivenByReason() async throws {
        try await node.expect(200, "PATCH \(path)", #"{"deadTo":"\#(party)-dead"}"#)
        let ids = try await sendJobs(["", ""])
        for reason in ["first", "second"] { try await finishJob(failing: reason) }
        let first = try await node.expect(200, "GET /messages?recipient=\(party)-dead&wait=20s").messages[0].id
        try await node.expect(200, "GET /messages?recipient=\(party)-dead&after=\(first)&wait=20s")
        let job = try await node.expect(200, "GET \(path)/messages/\(ids[1])")
        XCTAssertEqual("\(job.state) \(job.attempt) \(job.reason)", "moved 1 second")
        let redriven = try await node.expect(200, "POST \(path)/redrive", #"{"moved":true,"reason":"sec"}"#).count
        XCTAssertEqual("\(redriven)", "1")
    }

    func testTotalsAccountForEveryJobThatLeavesWithoutAnAck() async throws {
        for body in [#"{"removeHandled":"1d","keep":false}"#, #"{"removeHandled":"1d","recipient":null}"#] {
            let problem = try await node.expect(422, "PATCH \(path)", body)
            XCTAssertEqual("\(problem.field)", "removeHandled")
        }
        try await node.expect(200, "PATCH \(path)", #"{"removeHandled":"1d"}"#)
        let tagged = #","attributes":{"tier":"gold"}"#
        let ids = try await sendJobs(["", "", "", tagged, tagged, tagged + #","group":"g""#, tagged])
        try await finishJob(failing: "broken")
        try await node.expect(200, "POST \(path)/redrive", #"{"discard":true}"#)
        try await node.expect(204, "DELETE /messages/\(ids[1])")
        let expiring = try await sendJobs([tagged + #","expires":"50ms""#])[0]
        let expired = try await node.expect(200, "GET \(path)/messages/\(expiring)?wait=20s")
        XCTAssertEqual("\(expired.state) \(expired.message)", "done absent")
        try await assertTotals("unread 5, expired 1, deleted 1, discarded 1, skipped 0")

        try await node.expect(200, "PATCH \(path)?skip=true", #"{"match":{"tier":"gold"}}"#)
        try await assertTotals("unread 4, expired 1, deleted 1, discarded 1, skipped 1")
        // The queue has read ahead, so the seek must say that it skips.
        try await node.expect(422, "POST \(path)/seek", #"{"after":\#(ids[3])}"#)
        try await node.expect(204, "POST \(path)/seek", #"{"after":\#(ids[5]),"skip":true}"#)
        try await assertTotals("unread 1, expired 1, deleted 1, discarded 1, skipped 4")
        try await node.expect(200, "PATCH \(path)", #"{"match":null,"recipients":["\#(party)","\#(party)-more"]}"#)
        try await node.expect(200, "PATCH \(path)", #"{"sender":"shop"}"#)
        try await assertTotals("unread 1, expired 1, deleted 1, discarded 1, skipped 4")
        try await node.expect(204, "POST \(path)/seek", #"{"after":"latest"}"#)
        try await assertTotals("unread 0, expired 1, deleted 1, discarded 1, skipped 5")

        let passed = try await sendJobs([#","expires":"50ms""#])[0]
        try await node.expect(200, "GET \(path)/messages/\(passed)?wait=20s")
        try await node.expect(204, "POST \(path)/ack", #"{"through":\#(passed)}"#)
        try await assertTotals("unread 0, expired 2, deleted 1, discarded 1, skipped 5")
    }

    func testActivityShowsWaitingWorkers() async throws {
        let idle = try await node.expect(200, "GET \(path)/activity").workers
        XCTAssertEqual("\(idle.waiting) \(idle.lastSeen)", "0 <null>")
        let worker = Task { [node, path] in _ = try await node.expect(200, "POST \(path)/lease?wait=25s") }
        let deadline = ContinuousClock.now + .seconds(20)
        while try await node.expect(200, "GET \(path)/activity").workers.waiting.description != "1" {
            guard .now < deadline else { return XCTFail("the worker is not reported") }
        }
        _ = try await send("job")
        try await worker.value
        let busy = try await node.expect(200, "GET \(path)/activity").workers
        XCTAssertEqual("\(busy.waiting) \("\(busy.lastSeen)".suffix(1))", "0 Z")
    }
}
