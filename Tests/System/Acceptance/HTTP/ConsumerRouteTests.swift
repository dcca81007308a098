import Foundation
import HTTPTypes
import TandemHTTPClient
import TandemHTTPTransport
import XCTest

/// Consumers over plain HTTP. Every response is also checked against openapi.yaml.
final class ConsumerRouteTests: AcceptanceTestCase {
    private var path: String { "/consumers/\(party)" }
    /// The witness of the throwaway cluster, which forwards everything.
    var last: API { nodes[nodes.count - 1] }

    override func tearDown() async throws {
        if !nodes.isEmpty { _ = try await node.send(.delete, path) }
    }

    private func draft(_ content: String, _ extra: String = "") -> String {
        #"{"sender":"\#(party)","recipient":"\#(party)","content":\#(content)\#(extra)}"#
    }

    private func create(_ extra: String = "") async throws {
        try await last.expect(201, "PUT \(path)", #"{"recipient":"\#(party)"\#(extra)}"#)
    }

    private func lease(from node: API) async throws -> JSONValue {
        try await node.expect(200, "POST \(path)/lease?wait=20s").deliveries[0]
    }

    func testJobIsRetriedDeadLetteredAndRedrivenOnAnyNode() async throws {
        try await create(#","attempts":2,"backoff":[]"#)
        for node in nodes {
            let id = try await node.expect(201, "POST /messages", draft(#"{"n":7}"#)).id
            var first = ""
            for attempt in 1...2 {
                let job = try await lease(from: node)
                XCTAssertEqual("\(job.attempt) \(job.message.id) \(job.message.content.n)", "\(attempt) \(id) 7")
                if attempt == 1 { first = "\(job.lease)" }
                let until = try await node.expect(
                    200,
                    "POST \(path)/extend",
                    #"{"leases":["\#(job.lease)"],"for":"1h"}"#
                ).until
                XCTAssertGreaterThan("\(until)", "\(job.until)")
                try await node.expect(204, "POST \(path)/nack", #"{"leases":["\#(job.lease)"],"reason":"boom"}"#)
            }
            let dead = try await node.expect(200, "GET \(path)/open?state=dead").open[0]
            XCTAssertEqual("\(dead.reason) \(dead.message.id)", "boom \(id)")
            try await node.expect(200, "POST \(path)/redrive")
            let job = try await lease(from: node)
            let lost = try await node.expect(409, "POST \(path)/ack", #"{"leases":["\#(first)"]}"#)
            XCTAssertEqual("\(lost.leases[0])", first)
            for _ in 1...2 { try await node.expect(204, "POST \(path)/ack", #"{"leases":["\#(job.lease)"]}"#) }
            let state = try await node.expect(200, "GET \(path)")
            XCTAssertEqual("\(state.unread) \(state.leased) \(state.waiting) \(state.dead)", "0 0 0 0")
        }
    }

    func testFilteredOrderedConsumerLeasesByGroupAndPriorityAndCountsItsBacklog() async throws {
        let settings = #"{"recipientPrefix":"\#(party)","match":{"kind":"paid"},"ordered":true}"#
        try await last.expect(201, "PUT \(path)", settings)
        let jobs = [("a", "paid", 4), ("a", "paid", 4), ("a", "paid", 4), ("b", "new", 9), ("c", "paid", 9)]
        let drafts = jobs.enumerated().map { number, job in
            draft("\(number)", #","group":"\#(job.0)","attributes":{"kind":"\#(job.1)"},"priority":\#(job.2)"#)
        }
        try await node.expect(201, "POST /messages", "[\(drafts.joined(separator: ","))]")
        let leased = try await last.expect(200, "POST \(path)/lease", #"{"max":10}"#).deliveries.items
        XCTAssertEqual(leased.map { "\($0.message.content)" }, ["4", "0"])
        let state = try await node.expect(200, "GET \(path)")
        XCTAssertEqual("\(state.unread) \(state.leased) \(state.match.kind[0])", "2 2 paid")
        let groups = try await last.expect(200, "GET \(path)/groups").groups.items
        XCTAssertEqual(groups.map { "\($0.group) \($0.leased) \($0.unread)" }, ["a 1 2", "c 1 0"])
    }

    func testInvalidFilterIsRefusedWithItsCause() async throws {
        let causes = [
            #"{"recipient":"a","recipientPrefix":"a"}"#: "can't be combined", #"{"recipients":[]}"#: "1 to 100",
            #"{"match":{"kind":[1]}}"#: "strings", #"{"recipientPrefix":""}"#: "is empty",
            #"{"recipientPrefix":"a","deadTo":"a.dead"}"#: "own dead messages", #"{"maxLeasedPerGroup":0}"#: "from 1",
        ]
        for (body, cause) in causes {
            let problem = try await node.expect(422, "PUT \(path)", body)
            XCTAssertTrue("\(problem.detail)".contains(cause), "\(problem.detail)")
        }
    }

    func testReleaseOnAnyNodeDoesNotCountAnAttempt() async throws {
        try await create(#","attempts":1"#)
        try await node.expect(201, "POST /messages", draft("1"))
        for node in nodes {
            let job = try await lease(from: node)
            XCTAssertEqual("\(job.attempt)", "1")
            for _ in 1...2 { try await node.expect(204, "POST \(path)/release", #"{"leases":["\#(job.lease)"]}"#) }
        }
    }

    func testMovedDeadLetterNamesItsOriginAndIsRedrivenOnce() async throws {
        try await create(#","attempts":1,"deadTo":"\#(party)-dead""#)
        try await node.expect(201, "POST /messages", draft(#"{"n":7}"#))
        for (round, node) in nodes.enumerated() {
            let job = try await lease(from: node)
            XCTAssertEqual("\(job.attempt) \(job.message.content.n)", "1 7")
            let traceback = "Traceback" + String(repeating: #"\n  File é"#, count: 500) + "KeyError: 17"
            try await node.expect(204, "POST \(path)/nack", #"{"leases":["\#(job.lease)"],"reason":"\#(traceback)"}"#)
            let copy = try await node.expect(200, "GET /messages?recipient=\(party)-dead&wait=20s").messages[0]
            let origin = copy.dead
            XCTAssertEqual("\(origin.consumer) \(origin.id) \(origin.attempts)", "\(party) \(job.message.id) 1")
            XCTAssertTrue("\(origin.reason)".hasPrefix("Traceback") && "\(origin.reason)".hasSuffix("KeyError: 17"))
            try await node.expect(409, "POST \(path)/ack", #"{"leases":["\#(job.lease)"]}"#)
            let body = round == 0 ? #"{"moved":true}"# : #"{"moved":true,"ids":[\#(copy.id),\#(copy.id)]}"#
            for expected in ["1", "0"] {
                let result = try await node.expect(200, "POST \(path)/redrive", body)
                XCTAssertEqual("\(result.count)", expected)
            }
        }
    }

    func testMessageThatExpiresBeforeItsDeliveryTimeIsRejectedWithOrWithoutAKey() async throws {
        let expires = Date(timeIntervalSinceNow: 3600).ISO8601Format()
        let body = draft("1", #","deliver":"2h","expires":"\#(expires)""#)
        for headers in [[:], ["Idempotency-Key": party]] {
            let problem = try await last.expect(422, "POST /messages", body, headers: headers)
            XCTAssertEqual("\(problem.field)", "expires")
        }
    }

    func testMailboxReadStartsAtItsPositionOnAnyNode() async throws {
        try await create()
        let sent = try await node.expect(201, "POST /messages", "[\(draft("1")),\(draft("2"))]")
        try await last.expect(204, "POST \(path)/ack", #"{"through":\#(sent[0].id)}"#)
        try await last.expect(409, "POST \(path)/ack", #"{"through":\#(sent[1].id),"from":0}"#)
        for node in nodes {
            let page = try await node.expect(200, "GET /messages?consumer=\(party)")
            let unread = try await node.expect(200, "GET \(path)").unread
            XCTAssertEqual("\(page.messages.items.map(\.content)) \(unread)", "[2] 1")
            try await node.expect(404, "GET /messages?consumer=no-\(party)&follow=true")
            var request = HTTPClientRequest(url: "\(node.url)/messages?consumer=\(party)&follow=true")
            request.streaming = .init(mediaType: "application/x-ndjson", silenceMax: .seconds(10))
            let response = try await node.client.send(request)
            let stream = try XCTUnwrap(response.stream)
            var line: [UInt8] = []
            while !line.contains(UInt8(ascii: "}")), let chunk = await stream.next() { line += chunk }
            XCTAssertEqual("\(try JSONValue(line).content)", "2")
        }
        try await last.expect(204, "POST \(path)/seek", #"{"after":0}"#)
        let unread = try await node.expect(200, "GET \(path)").unread
        XCTAssertEqual("\(unread)", "2")
    }

    func testAckAndSendStoresItsMessagesOnce() async throws {
        try await create()
        try await node.expect(201, "POST /messages", draft("1"))
        let body = #"{"leases":["\#(try await lease(from: last).lease)"],"send":[\#(draft("2"))]}"#
        for node in nodes { try await node.expect(201, "POST \(path)/ack", body, headers: ["Idempotency-Key": party]) }
        try await last.expect(409, "POST \(path)/ack", body)
        let page = try await node.expect(200, "GET /messages?recipient=\(party)")
        XCTAssertEqual("\(page.messages.items.map(\.content))", "[1, 2]")
    }

    func testAckLeasesTheNextMessageOnAnyNode() async throws {
        try await create(#","ordered":true"#)
        for number in 0...nodes.count { try await node.expect(201, "POST /messages", draft("\(number)")) }
        var job = try await lease(from: node)
        for (number, node) in nodes.enumerated() {
            job = try await node.expect(200, "POST \(path)/ack", #"{"leases":["\#(job.lease)"],"next":{"for":"1h"}}"#)
                .deliveries[0]
            XCTAssertEqual("\(job.attempt) \(job.message.content)", "1 \(number + 1)")
        }
        let body = #"{"leases":["\#(job.lease)"],"send":[\#(draft("9"))],"next":{"max":5}}"#
        for node in nodes {
            let response = try await node.expect(201, "POST \(path)/ack", body, headers: ["Idempotency-Key": party])
            XCTAssertEqual("\(response.sent[0].content) \(response.deliveries.items.count)", "9 0")
        }
        for next in ["1", #"{"max":0}"#, #"{"wait":"1s"}"#] {
            try await last.expect(422, "POST \(path)/ack", #"{"leases":["\#(job.lease)"],"next":\#(next)}"#)
        }
        try await last.expect(422, "POST \(path)/ack", #"{"through":1,"next":{}}"#)
    }

    func testScheduledMessagesAreDeliveredReplayedAndCancelled() async throws {
        try await create()
        let (body, key) = (draft("1", #","deliver":"1h""#), ["Idempotency-Key": party])
        let late = try await last.expect(202, "POST /messages", body, headers: key)
        let replay = try await node.expect(202, "POST /messages", body, headers: key)
        XCTAssertEqual("\(replay.scheduled) \(replay.due)", "\(late.scheduled) \(late.due)")
        for other in [draft("1"), draft("2", #","deliver":"1h""#)] {
            try await node.expect(422, "POST /messages", other, headers: key)
        }
        let listed = try await last.expect(200, "GET /scheduled?after=\(XCTUnwrap(Int("\(late.scheduled)")) - 1)")
        XCTAssertEqual("\(listed.scheduled[0].message.recipient)", party)
        for status in [204, 404] { try await last.expect(status, "DELETE /scheduled/\(late.scheduled)") }
        let soon = try await last.expect(202, "POST /messages?sender=a&recipient=\(party)&deliver=50ms", "soon")
        let message = try await lease(from: last).message
        XCTAssertEqual("\(message.scheduled) \(message.content)", "\(soon.scheduled) soon")
        XCTAssertGreaterThanOrEqual("\(message.timestamp)", "\(soon.due)")
    }

    func testADeletedMessageIsGoneFromEveryNodeAtOnce() async throws {
        try await create()
        let key = ["Idempotency-Key": party]
        let id = try await node.expect(201, "POST /messages", draft("1"), headers: key).id
        for deleting in nodes {
            try await deleting.expect(204, "DELETE /messages/\(id)")
            for node in nodes.reversed() { try await node.expect(410, "GET /messages/\(id)") }
        }
        try await node.expect(201, "POST /messages", draft("1"), headers: key)
        try await node.expect(404, "DELETE /messages/999999999999")
        let (deliveries, stored) = try await (node.expect(200, "POST \(path)/lease").deliveries, storedCount())
        XCTAssertEqual(deliveries.items.count + stored, 0)
    }

    func testConsumerNamesAreListedInByteOrder() async throws {
        let names = ["%2Fack", "%3F%20+%25", "e%CC%81", "%C3%A9"]
        for name in names { try await last.expect(201, "PUT \(path)\(name)", "{}", headers: ["If-None-Match": "*"]) }
        var next = "/consumers?prefix=\(party)&limit=1"
        for name in names {
            let page = try await last.expect(200, "GET \(next)")
            XCTAssertEqual("\(page.consumers[0].name)", (party + name).removingPercentEncoding)
            try await last.expect(204, "DELETE \(path)\(name)")
            next = "\(page.next)"
        }
    }

    func testInvalidFieldIsNamedInTheErrorAndChangesNothing() async throws {
        try await create()
        let cases = [
            ("", #"{"lease":30}"#, "lease"), ("", #"{"lease":"13h"}"#, "lease"), ("", #"{"retries":1}"#, "retries"),
            ("", #"{"backoff":["x"]}"#, "backoff"), ("", #"{"keep":true,"keep":false}"#, "keep"),
            ("", #"{"push":{"url":"http://hooks.invalid/"}}"#, "push.url"), ("/lease", #"{"max":1001}"#, "max"),
            ("/ack", #"{"leases":[]}"#, "leases"), ("/ack", #"{"leases":["7"]}"#, "leases"), ("/seek", "{}", "after"),
            ("/ack", #"{"through":999999999999}"#, "through"),
            ("/nack", #"{"leases":["1-1"],"delay":"366d"}"#, "delay"),
            ("/ack", #"{"through":1,"send":[\#(draft("1"))]}"#, "from"), ("/redrive", #"{"ids":[-1]}"#, "ids"),
        ]
        let before = try await node.get(path).text
        for (action, body, field) in cases {
            let problem = try await node.expect(422, "\(action.isEmpty ? "PUT" : "POST") \(path)\(action)", body)
            XCTAssertEqual("\(problem.field)", field)
        }
        try await node.expect(409, "PUT \(path)", "{}")
        try await node.expect(412, "PUT \(path)", "{}", headers: ["If-None-Match": "*"])
        try await node.expect(400, "POST \(path)/lease", headers: ["Idempotency-Key": party])
        try await node.expect(
            403,
            "POST \(path)/seek",
            #"{"after":"latest"}"#,
            headers: ["Origin": "http://other.test"]
        )
        try await node.expect(422, "GET /messages?consumer=\(party)&recipient=other")
        try await node.expect(422, "POST /messages", draft("1", #","deliver":"2999-01-01""#))
        let after = try await node.get(path).text
        XCTAssertEqual(after, before)
    }
}
