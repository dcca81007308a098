import Foundation
import HTTPTypes
import OpenAPITestSupport
import ProcessTestSupport
import TandemClient
import XCTest

/// What `docs/operate/gateway.md` promises of gateways, beyond the shared acceptance tests.
final class GatewayContractTests: CommandTestCase {
    override class var usesGateways: Bool { true }

    private func message(_ content: String, extra: String = "") -> String {
        #"{"sender":"a","recipient":"\#(party)","content":\#(content)\#(extra)}"#
    }

    private func list(_ query: String = "") async throws -> [String] {
        try await nodes[1].expect(200, "GET /messages?recipient=\(party)\(query)").messages.items.map {
            "\($0.content)"
        }
    }

    func testGatewayResponsesDeclareTheirWeakerGuarantees() async throws {
        let sent = try await node.post(json: message("1"))
        XCTAssertEqual(sent.header("Durability"), "replicated")
        for target in [try XCTUnwrap(sent.header("Location")), "/messages?recipient=\(party)&consistency=stale"] {
            let read = try await nodes[1].get(target)
            XCTAssertEqual([String(read.status), read.header("Consistency")], ["200", "prefix"])
        }
    }

    func testGatewayFiltersByAttribute() async throws {
        for kind in ["new", "paid"] {
            let extra: String = #","attributes":{"kind":"\#(kind)"}"#
            _ = try await node.expect(201, "POST /messages", message("1", extra: extra))
        }
        let found = try await node.expect(200, "GET /messages?recipient=\(party)&attribute=kind=paid").messages.items
        XCTAssertEqual(found.map { "\($0.attributes.kind)" }, ["paid"])
    }

    func testIdempotencyKeyDeduplicatesAcrossGateways() async throws {
        let key = ["Idempotency-Key": party]
        let first = try await node.expect(201, "POST /messages", message("1"), headers: key)
        let again = try await nodes[1].expect(201, "POST /messages", message("1"), headers: key)
        XCTAssertEqual(["\(again.id)", "\(again.hlc)"], ["\(first.id)", "\(first.hlc)"])
        for prefer in [[:], ["Prefer": "return=minimal"]] {
            let other = try await node.expect(422, "POST /messages", message("2"), headers: key.merging(prefer) { $1 })
            XCTAssertTrue("\(other.type)".contains("key"), "\(other)")
        }
        let stored = try await list()
        XCTAssertEqual(stored, ["1"])
    }

    func testEachOperationIsServedOrRejectedAsUnsupported() async throws {
        var served: [String] = []
        for operation in try OpenAPI().operations() {
            let path = operation.path.replacing(/\{\w+\}/, with: "1")
            let reply = try await node.send(XCTUnwrap(.init(operation.method)), path + "?recipient=b", body: [])
            if reply.status != 422 || !reply.text.contains("not-on-this-engine") { served.append(operation.name) }
        }
        let reads =
            "/ /health /livez /messages /messages/{id} /metrics /openapi.yaml /problems/{name} /readyz /status /version"
        let actions: [String] = ["lease", "ack", "nack", "release", "extend", "cancel"].map {
            "POST /consumers/{name}/\($0)"
        }
        let settings: [String] = ["GET", "PUT", "PATCH", "DELETE"].map { "\($0) /consumers/{name}" }
        let others: [String] = [
            "OPTIONS /health", "OPTIONS /readyz", "POST /messages", "POST /messages/batch", "GET /consumers",
            "GET /consumers/{name}/recipients",
        ]
        XCTAssertEqual(Set(served), Set(reads.split(separator: " ").map { "GET \($0)" } + actions + settings + others))
    }

    func testUnsupportedOptionsAreRejectedByName() async throws {
        let read = "GET /messages?recipient=\(party)&"
        let spread = [message("1")] + (1...8).map { #"{"sender":"a","recipient":"r\#($0)","content":1}"# }
        for (request, body, name) in [
            ("POST /messages", "[\(spread.joined(separator: ","))]", "spans partitions"),
            ("POST /consumers/a/cancel", #"{"state":"waiting"}"#, "without ids"), (read + "min_id=1", "", "min_id"),
            (read + "consistency=linearizable", "", "linearizable"), ("GET /messages?sender=a", "", "recipient=NAME"),
            ("GET /messages?follow=true", "", "recipient=NAME"), (read + "recipient=b", "", "several recipients"),
            ("GET /messages?participant=a", "", "participant"), (read + "contains=a", "", "contains"),
            ("GET /conversations?participant=a", "", "/conversations"), ("GET /recipients", "", "/recipients"),
            ("GET /messages?recipientPrefix=a", "", "recipientPrefix"),
            ("POST /messages?ifLast=0", message("1"), "ifLast"),
            ("POST /messages/batch?ifLast=0", "[\(message("1"))]", "ifLast"),
            ("POST /messages", message("1", extra: #","group":"g""#), "group"),
            ("POST /messages", message("1", extra: #","priority":7"#), "priority"),
            ("PUT /consumers/a", #"{"recipient":"a","ordered":true}"#, "ordered"),
            ("POST /consumers/a/ack", #"{"leases":["1-1"],"send":[\#(message("1"))]}"#, "ack and send"),
            ("POST /consumers/a/ack", #"{"through":1}"#, "through"), ("POST /consumers/a/seek", "{}", "seek"),
        ] {
            let problem = try await node.expect(422, request, body)
            XCTAssertEqual("\(problem.type)", "/problems/not-on-this-engine")
            XCTAssertTrue("\(problem.detail)".contains(name), "\(problem)")
        }
        let stored = try await list()
        XCTAssertEqual(stored, [])
    }

    func testALongPollEndsWithAMessageFromAnotherGateway() async throws {
        let target = "/messages?recipient=\(party)&wait=25s"
        let waiting = Task { [other = nodes[1]] in try await other.get(target).text }
        try await waitForSubscriber()
        _ = try await send("awaited")
        let text = try await waiting.value
        XCTAssertTrue(text.contains("awaited"), text)
    }

    private func waitForSubscriber() async throws {
        let deadline = ContinuousClock.now + .seconds(20)
        while try await !nodes[1].get("/metrics").text.contains(/(?m)^tandem_http_parked_requests\S* [1-9]/) {
            guard ContinuousClock.now < deadline else { return XCTFail("the long poll did not arrive") }
        }
    }

    func testAStreamResumesOnAnotherGatewayWithoutGapOrRepetition() async throws {
        let (writer, reader) = (TandemClient(urls: [node.url]), TandemClient(urls: [nodes[1].url]))
        defer { [writer, reader].forEach { $0.close() } }
        let sending = Task { [party] in
            try await (1...300).asyncMap { try await writer.send(from: "a", to: party, content: "\($0)") }
        }
        var received: [Message] = []
        for client in [reader, writer, reader] {
            for try await message in client.follow(recipient: party, after: received.last?.id ?? 0).prefix(100) {
                received.append(message)
            }
        }
        let sent = try await sending.value
        XCTAssertEqual(received, sent)
    }

    func testSinceSelectsByTime() async throws {
        var times: [String] = []
        for number in 1...9 { times.append(try await send("\(number)")["timestamp"] as? String ?? "") }
        for time in times + ["2001-01-01T00:00:00Z", "2099-01-01T00:00:00Z"] {
            let found = try await list("&since=\(time)")
            XCTAssertEqual(found, times.indices.filter { times[$0] >= time }.map { "\($0 + 1)" }, time)
        }
    }

    func testAnExpiredMessageIsHidden() async throws {
        let sent = try await node.expect(201, "POST /messages", message("1", extra: #","expires":"1s""#))
        try await node.expect(201, "POST /messages", message("2"))
        let deadline = ContinuousClock.now + .seconds(20)
        while try await list() != ["2"] {
            guard ContinuousClock.now < deadline else { return XCTFail("the message did not expire") }
            try await Task.sleep(for: .milliseconds(100))
        }
        try await node.expect(410, "GET /messages/\(sent.id)")
    }

    func testJSONAndLargeContentsRoundTrip() async throws {
        let large = [UInt8](repeating: UInt8(ascii: "\""), count: 1 << 20)
        for (type, body) in [
            ("application/json", Array(#"{"a":[1.50,null]}"#.utf8)),
            ("text/plain", large),
        ] {
            let target = "/messages?sender=a&recipient=\(party)"
            let sent = try await node.send(.post, target, headers: ["Content-Type": type], body: body)
            XCTAssertEqual(sent.status, 201, sent.text)
            let read = try await nodes[1].get(XCTUnwrap(sent.header("Location")))
            XCTAssertTrue(read.body == sent.body, type)
        }
    }

    func testAJobIsLeasedOnOneGatewayAndAcknowledgedOnAnother() async throws {
        let (one, other) = (TandemClient(urls: [node.url]), TandemClient(urls: [nodes[1].url]))
        defer { [one, other].forEach { $0.close() } }
        try await one.consumer(party).set(.init(recipient: party))
        var sent: [Message] = []
        for content in ["first", "second"] { sent.append(try await one.send(from: "a", to: party, content: content)) }
        let leased = try await one.consumer(party).lease(wait: .seconds(20))
        var next = try await other.consumer(party).ackAndLease(leased)
        if next.isEmpty { next = try await other.consumer(party).lease(wait: .seconds(20)) }
        XCTAssertEqual((leased + next).map(\.message), sent)
        let status = try await other.consumer(party).status()
        XCTAssertEqual([status.leased, status.unread], [1, 0])
    }

    func testAReleasedJobKeepsItsOnlyAttempt() async throws {
        let client = TandemClient(urls: [node.url])
        defer { client.close() }
        var settings = TandemConsumer.Settings(recipient: party, attempts: 1)
        settings.deadTo = party + ".dead"
        try await client.consumer(party).set(settings)
        for content in 1...3 { _ = try await send("\(content)") }
        for _ in 1...3 {
            // On current NATS, the end of this pull overtakes its jobs.
            let leased = try await client.consumer(party).lease(max: 3, wait: .seconds(20))
            XCTAssertEqual(Set(leased.map(\.attempt)), [1])
            try await client.consumer(party).release(leased)
        }
    }

    func testABatchIsStoredOnce() async throws {
        let (batch, key) = ("[\(message("1")),\(message("2")),\(message("3"))]", ["Idempotency-Key": party])
        let first = try await node.expect(201, "POST /messages", batch, headers: key).items
        let again = try await nodes[1].expect(201, "POST /messages", batch, headers: key).items
        let stored = try await nodes[1].expect(200, "GET /messages?recipient=\(party)").messages.items
        for other in [again, stored] {
            XCTAssertEqual(other.map { "\($0.id) \($0.hlc)" }, first.map { "\($0.id) \($0.hlc)" })
        }
        try await node.expect(422, "POST /messages", "[\(message("2")),\(message("3"))]", headers: key)
    }

    func testAScheduledJobIsHiddenUntilItIsDue() async throws {
        try await node.expect(201, "PUT /consumers/\(party)", #"{"recipient":"\#(party)","removeHandled":"1d"}"#)
        let late = try await node.expect(202, "POST /messages", message("1", extra: #","deliver":"1h""#))
        try await node.expect(202, "POST /messages", message("2", extra: #","deliver":"1ms""#))
        let jobs = try await node.expect(200, "POST /consumers/\(party)/lease?wait=20s", "{}").deliveries.items
        XCTAssertEqual(jobs.map { "\($0.message.content)" }, ["2"])
        try await node.expect(404, "GET /messages/\(late.scheduled)")
    }

    func testTheWorkCommandRetriesAJobAndMovesItToDeadTo() async throws {
        let script: String = """
            "$TANDEM" consumer set \(party) --to \(party) --attempts 2 --backoff 10ms --dead-to \(party).dead >/dev/null
            for job in good bad; do "$TANDEM" send --from a --to \(party) $job >/dev/null; done
            "$TANDEM" work \(party) --until-empty -- sh -c 'grep good || { echo no disk >&2; exit 1; }'
            """
        let result = try shell(script)
        XCTAssertEqual(result.status, 0, result.errors)
        XCTAssertEqual(result.output, "good\n")
        let dead = try await nodes[1].expect(200, "GET /messages?recipient=\(party).dead").messages.items
        XCTAssertEqual(dead.map { "\($0.content) \($0.dead.attempts)" }, ["bad 2"])
        XCTAssertTrue(dead.allSatisfy { "\($0.dead.reason)".contains("no disk") }, "\(dead)")
    }

    func testTheStatusCommandListsGatewaysAndPartitions() throws {
        let output: String = try tandem("status").output
        XCTAssertTrue(output.contains(/connected +4\/4/) && output.contains(/TANDEM_3 +nats-\d/), output)
        XCTAssertTrue(output.contains(/(ok|warning): 4 of 4 partitions are available/), output)
    }

    func testTheCommandSendsAndReceives() throws {
        XCTAssertEqual(try tandem("send", "--from", "a", "--to", party, "hello").errors, "")
        XCTAssertEqual(try contents(tandem("receive", "--to", party, "--json", "--since", "1h").output), ["hello"])
        for content in ["second", "third"] { _ = try tandem("send", "--from", "a", "--to", party, content) }
        XCTAssertEqual(
            try contents(tandem("receive", "--to", party, "--json", "--last", "2").output),
            ["second", "third"]
        )
        for arguments in ["usage", "receive --last 1", "member list"] {
            let result = try shell(#""$TANDEM" \#(arguments)"#)
            XCTAssertNotEqual(result.status, 0)
            XCTAssertTrue((result.output + result.errors).contains("NATS JetStream"), result.output + result.errors)
        }
    }
}
