import Foundation
import ProcessTestSupport
import TandemClient
import TandemHTTPClient
import TandemTesting
import XCTest

/// Limits on real nodes, beside so much live data that compaction does not pay.
final class RetentionLimitTests: SystemTestCase {
    private static let http = HTTPClient(name: "limits")
    private var cluster: ThrowawayCluster?

    override func tearDown() async throws {
        await cluster?.stop(printingLogs: testRun?.totalFailureCount != 0)
    }

    /// Returns a backup, if there is one.
    private func start(nodes: Int, ballast: Int = 4) async throws -> (ThrowawayCluster, API) {
        let cluster = try await ThrowawayCluster.start(nodes: nodes, flags: TestEnvironment.steady)
        self.cluster = cluster
        let primary = try await cluster.primary()
        let node = API(url: cluster.url(of: cluster.nodes.first { $0 != primary } ?? primary), client: Self.http)
        for _ in 0..<ballast { try await send([String(repeating: "x", count: 100_000)], to: "other", on: node) }
        return (cluster, node)
    }

    private func eventually(_ expected: String, line: UInt = #line, _ read: () async throws -> String) async throws {
        let deadline = ContinuousClock.now + .seconds(30)
        while case let found = try await read(), found != expected {
            guard ContinuousClock.now < deadline else { return XCTAssertEqual(found, expected, line: line) }
            try await Task.sleep(for: .milliseconds(100))
        }
    }

    @discardableResult
    private func send(_ contents: some Sequence, to recipient: String, on node: API, status: Int = 201) async throws
        -> [String]
    {
        let batch = contents.map { #"{"sender":"a","recipient":"\#(recipient)","content":"\#($0)"}"# }
        return try await node.expect(status, "POST /messages", "[\(batch.joined(separator: ","))]").items.map {
            "\($0.id)"
        }
    }

    /// The contents of all pages.
    private func list(_ query: String, on node: API) async throws -> String {
        var contents: [String] = []
        var target = "/messages?\(query)"
        while true {
            let page = try await node.expect(200, "GET \(target)")
            contents += page.messages.items.map { "\($0.content)" }
            guard page.more.isTrue else { return contents.joined(separator: " ") }
            target = "\(page.next)"
        }
    }

    private func usage(of recipient: String, on node: API) async throws -> String {
        let report = try await node.expect(200, "GET /retention/usage")
        return report.recipients.items.first { "\($0.recipient)" == recipient }.map { "\($0.messages)" } ?? "none"
    }

    private func handleJobs(of queue: String, on node: API) async throws {
        let leased = try await node.expect(200, "POST /consumers/\(queue)/lease?wait=20s", #"{"max":100}"#)
        let leases = leased.deliveries.items.map { "\($0.lease)" }
        try await node.expect(204, "POST /consumers/\(queue)/ack", #"{"leases":\#(leases)}"#)
    }

    func testLimitsHoldOnEveryNodeAlsoAfterAFailoverAndARestart() async throws {
        let (cluster, backup) = try await start(nodes: 3)
        try await backup.expect(200, "PUT /retention/rules/rooms", #"{"recipientPrefix":"room.","maxMessages":3}"#)
        try await backup.expect(200, "PUT /retention/rules/codes", #"{"recipient":"code","maxAge":"1s"}"#)
        try await backup.expect(
            201,
            "PUT /consumers/jobs",
            #"{"recipient":"jobs","removeHandled":"1d","maxMessages":3}"#
        )
        try await backup.expect(201, "PUT /consumers/loose", #"{"recipient":"loose"}"#)
        try await storeResultUnderAnotherQueue(on: backup)
        try await send(1...5, to: "room.x", on: backup)
        let code = try await send([1], to: "code", on: backup)[0]
        try await send(1...3, to: "jobs", on: backup)
        try await send(1...50, to: "loose", on: backup)
        try await backup.expect(200, "PATCH /consumers/loose", #"{"match":{"kind":"new"},"removeHandled":"1d"}"#)

        func check(_ names: [String]) async throws {
            for node in names.map({ API(url: cluster.url(of: $0), client: Self.http) }) {
                try await eventually("200") { "\(try await node.get("/retention/usage").status)" }
                try await eventually("3 4 5") { try await list("recipient=room.x&consistency=stale", on: node) }
                try await eventually("3") { try await usage(of: "room.x", on: node) }
                try await eventually("1") { try await usage(of: "shop.mail.results.7", on: node) }
                try await eventually("") { try await list("recipient=code", on: node) }
                try assertProblem(try await node.get("/messages/\(code)"), 410, mentions: "retention rule")
                try await send([4], to: "jobs", on: node, status: 507)
                try await handleJobs(of: "jobs", on: node)
                try await send(1...3, to: "jobs", on: node)
                try await eventually("50") { "\(try await node.expect(200, "GET /consumers/loose").totals.skipped)" }
            }
        }
        try await check(cluster.nodes)
        let primary = try await cluster.primary()
        try await cluster.kill(primary)
        _ = try await cluster.primary()
        try await check(cluster.nodes.filter { $0 != primary })
        try await cluster.restart(primary)
        try await check([primary])
    }

    func testAReplacedMarkerIsNoGapInAConversation() async throws {
        let (_, node) = try await start(nodes: 1)
        try await node.expect(200, "PUT /retention/rules/seen", #"{"recipientPrefix":"seen:","maxMessages":1}"#)
        let first = try await send(["first"], to: "b", on: node)[0]
        try await send(1...2, to: "seen:a:b", on: node)
        try await send(["text"], to: "b", on: node)
        try await send([3], to: "seen:a:b", on: node)
        try await eventually("3") { try await list("recipient=seen:a:b", on: node) }
        for filter in ["participant=a", "participant=a&recipient=room", "participant=b&recipientPrefix=seen:"] {
            let contents = try await list("\(filter)&after=\(first)&limit=1", on: node)
            XCTAssertEqual(contents, "text 3", filter)
        }
        for filter in ["recipient=seen:a:b", "participant=seen:a:b"] {
            try assertProblem(try await node.get("/messages?\(filter)&after=\(first)"), 410)
        }
        // A recipient's loss is a gap only if the union has it, even though the participant sent those messages.
        try await node.expect(200, "PUT /retention/rules/c", #"{"recipient":"c","maxMessages":2}"#)
        try await send(1...3, to: "c", on: node)
        try await eventually("2 3") { try await list("recipient=c", on: node) }
        for rest in ["recipient=room", "recipientPrefix=room"] {
            let contents = try await list("participant=a&\(rest)&after=\(first)", on: node)
            XCTAssertEqual(contents, "text 3 2 3", rest)
        }
        for rest in ["recipient=c", "recipientPrefix=c"] {
            try await eventually("410") {
                let page = try await node.get("/messages?participant=a&\(rest)&after=\(first)")
                guard let next = try page.object()["next"] as? String else { return "\(page.status)" }
                return "\(try await node.get(next).status)"
            }
        }
    }

    func testReadersLearnOfHiddenMessagesAndALooserRuleBringsThemBack() async throws {
        let (_, node) = try await start(nodes: 1)
        try await node.expect(
            200,
            "PUT /retention/rules/rooms",
            #"{"recipientPrefix":"room.","maxMessages":2,"whenFull":"drop"}"#
        )
        try await node.expect(201, "PUT /consumers/room.x", #"{"recipient":"room.x"}"#)
        try await node.expect(201, "PUT /consumers/room.y", #"{"recipient":"room.y","keep":true}"#)
        let ids = try await send(1...4, to: "room.x", on: node) + send(5...8, to: "room.y", on: node)
        try await eventually("7 8") { try await list("recipient=room.y", on: node) }
        let lists = [
            "recipientPrefix=room.&limit=1": "3 4 7 8", "recipient=room.x&order=desc&limit=1": "4 3",
            "recipient=room.x&after=\(ids[1])": "3 4", "consumer=room.x": "3 4",
            "participant=room.x": "3 4", "participant=a&participant=room.y": "7 8",
        ]
        for (query, expected) in lists { try await eventually(expected) { try await list(query, on: node) } }
        try assertProblem(
            try await node.get("/messages?recipient=room.x&after=\(ids[0])"),
            410,
            mentions: "after=\(ids[1])"
        )
        try assertProblem(try await node.get("/messages?sender=a&after=\(ids[3])"), 410, mentions: "after=\(ids[5])")

        let mailbox = try await node.expect(200, "GET /consumers/room.x")
        XCTAssertEqual("\(mailbox.unread)", "2")
        XCTAssertTrue(mailbox.gap.isTrue)
        let hidden = try await node.expect(200, "GET /consumers/room.x/messages/\(ids[1])")
        XCTAssertEqual("\(hidden.message)", "absent")
        let visible = try await node.expect(200, "GET /consumers/room.x/messages/\(ids[2])")
        XCTAssertEqual("\(visible.message.content)", "3")
        try await node.expect(204, "POST /consumers/room.y/ack", #"{"through":\#(ids[7])}"#)
        try await eventually("2") { "\(try await node.expect(200, "GET /consumers/room.y").totals.dropped)" }

        try await node.expect(200, "PATCH /retention/rules/rooms", #"{"maxMessages":3}"#)
        try await eventually("2 3 4") { try await list("recipient=room.x", on: node) }
    }

    func testHiddenJobsLeaveSpaceInTheirQueueAndASeekBackDoesNotDropThemAgain() async throws {
        let (_, node) = try await start(nodes: 1)
        try await node.expect(200, "PUT /retention/rules/a", #"{"recipient":"jobs","maxMessages":2,"whenFull":"drop"}"#)
        try await node.expect(200, "PUT /retention/rules/b", #"{"recipient":"codes","maxAge":"1s"}"#)
        try await node.expect(201, "PUT /consumers/jobs", #"{"recipient":"jobs","keep":true,"maxMessages":5}"#)
        try await node.expect(201, "PUT /consumers/codes", #"{"recipient":"codes"}"#)
        try await send(1...6, to: "codes", on: node)
        try await send(1...5, to: "jobs", on: node)
        try await eventually("4 5") { try await list("recipient=jobs", on: node) }
        try await send(6...8, to: "jobs", on: node)
        try await eventually("7 8") { try await list("recipient=jobs", on: node) }

        func replay(_ queue: String, expecting contents: [String], line: UInt = #line) async throws {
            try await node.expect(204, "POST /consumers/\(queue)/seek", #"{"after":0}"#)
            let leased = try await node.expect(200, "POST /consumers/\(queue)/lease", #"{"max":100}"#)
            XCTAssertEqual(leased.deliveries.items.map { "\($0.message.content)" }, contents, line: line)
            try await eventually("6 0", line: line) {
                let totals = try await node.expect(200, "GET /consumers/\(queue)").totals
                return "\(totals.dropped) \(totals.skipped)"
            }
        }
        for _ in 0..<2 {
            try await replay("jobs", expecting: ["7", "8"])
            try await replay("codes", expecting: [])
        }
        try await node.expect(200, "PATCH /retention/rules/a", #"{"maxMessages":3}"#)
        try await eventually("6 7 8") { try await list("recipient=jobs", on: node) }
        try await replay("jobs", expecting: ["6", "7", "8"])
    }

    func testSubscriberGetsAllOfABurstAndALaterOneStartsAtTheLimit() async throws {
        let (cluster, node) = try await start(nodes: 1)
        try await node.expect(200, "PUT /retention/rules/room", #"{"recipient":"room","maxMessages":2}"#)
        try await send([0], to: "room", on: node)
        var contents: [String] = []
        for try await message in cluster.client().follow(recipient: "room") {
            contents.append(message.content)
            if message.content == "0" { try await send(1...50, to: "room", on: node) }
            if message.content == "50" { break }
        }
        XCTAssertEqual(contents, (0...50).map(String.init))

        try await eventually("49 50") { try await list("recipient=room", on: node) }
        var later = cluster.client().follow(recipient: "room").makeAsyncIterator()
        let first = try await later.next()
        XCTAssertEqual(first?.content, "49")
    }

    /// Lets a queue with a cleanup handle a result, and the earlier messages of its prefix.
    private func storeResultUnderAnotherQueue(on node: API) async throws {
        try await node.expect(201, "PUT /consumers/audit", #"{"recipientPrefix":"shop.","removeHandled":"0s"}"#)
        let result = try await node.expect(
            201,
            "POST /messages",
            #"{"sender":"shop.mail","recipient":"shop.mail.results.7","content":"sent","expires":"1d"}"#
        )
        try await node.expect(204, "POST /consumers/audit/ack", #"{"through":\#(result.id)}"#)
    }

    func testResultOutlivesTheCleanupOfAnotherQueue() async throws {
        let (_, node) = try await start(nodes: 1, ballast: 0)
        try await send([String(repeating: "x", count: 50_000)], to: "shop.other", on: node)
        try await storeResultUnderAnotherQueue(on: node)
        // A change of the rules makes the cleaner look at once.
        try await node.expect(200, "PUT /retention/rules/other", #"{"recipient":"other"}"#)
        try await eventually("sent") { try await list("recipientPrefix=shop.", on: node) }
    }
}
