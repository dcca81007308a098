import Foundation
import SocketTestSupport
import TandemClient
import XCTest

final class ConsumerUpdateTests: TandemClientTestCase {
    private static let status = """
        {"name":"jobs","recipient":"jobs","lease":"30s","attempts":3,"backoff":[],"maxLeased":1000,"ordered":false,\
        "keep":false,"paused":false,"deadTo":"ops","labels":{"a":"1","b":"2"},"after":0,"gap":false,"leased":0,\
        "waiting":0,"dead":0}
        """

    private func lastBody(of node: ScriptedNode) throws -> String {
        let object = try JSONSerialization.jsonObject(with: Data(XCTUnwrap(node.lastRequest).body))
        return String(decoding: try JSONSerialization.data(withJSONObject: object, options: .sortedKeys), as: UTF8.self)
    }

    func testAnUpdateSendsOnlyTheDifferences() async throws {
        let node = try node { _, _ in .json(Self.status) }
        let consumer = client(node.url).consumer("jobs")
        try await consumer.update { settings in
            settings.paused = true
            settings.deadTo = nil
            settings.labels?["a"] = nil
        }
        XCTAssertEqual(node.lines.last?.hasPrefix("PATCH /consumers/jobs "), true)
        XCTAssertEqual(try lastBody(of: node), #"{"deadTo":null,"labels":{"a":null},"paused":true}"#)
        try await consumer.update { $0.push = TandemConsumer.Push(url: "u", secrets: nil) }
        XCTAssertEqual(try lastBody(of: node), #"{"maxLeased":1000,"push":{"url":"u"}}"#)
    }

    func testOnlyAnUpdateTurnsOffAPauseOrKeep() async throws {
        let node = try node { _, _ in
            .json(Self.status.replacing(#""keep":false,"paused":false"#, with: #""keep":true,"paused":true"#))
        }
        let consumer = client(node.url).consumer("jobs")
        try await consumer.set(.init(recipient: "jobs"))
        XCTAssertEqual(try lastBody(of: node), #"{"after":0,"recipient":"jobs"}"#)
        try await consumer.update { ($0.keep, $0.paused) = (false, false) }
        XCTAssertEqual(try lastBody(of: node), #"{"keep":false,"paused":false}"#)
    }

    func testAConfirmationAddsTheOverride() async throws {
        struct Confirmation: WriteCheck {
            func check(_ write: PlannedWrite, using client: TandemClient) -> Bool { true }
        }
        let node = try node { _, _ in .json(Self.status) }
        let client = TandemClient(urls: [node.url], configuration: .init(), writeCheck: Confirmation()) { _ in }
        defer { client.close() }
        try await client.consumer("jobs").update { $0.recipient = "other" }
        XCTAssertEqual(node.lines.last?.hasPrefix("PATCH /consumers/jobs?skip=true "), true, "\(node.lines)")
    }

    func testCreateAcceptsAConsumerThatAppearsMeanwhile() async throws {
        let answers: [ScriptedNode.Answer] = [
            .problem(404, "no-such-consumer"), .problem(412, "precondition-failed"), .json(Self.status),
        ]
        let node = try node { number, request in
            XCTAssertEqual(request.field("If-None-Match"), number == 2 ? "*" : nil)
            return answers[number - 1]
        }
        let (status, isNew) = try await client(node.url).consumer("jobs").create(.init(recipient: "jobs"))
        XCTAssertFalse(isNew)
        XCTAssertEqual(status.settings.attempts, 3)
        XCTAssertNil(status.totals)
        XCTAssertNil(status.attention)
    }

    func testAJobIsAwaitedLongerThanOneRequestCanWait() async throws {
        let node = try node { number, _ in .json(#"{"id":7,"state":"\#(number == 1 ? "leased" : "moved")"}"#) }
        let job = try await client(node.url).consumer("jobs").job(id: 7, wait: .seconds(600))
        XCTAssertEqual(job.state, .moved)
        XCTAssertEqual(node.lines, Array(repeating: "GET /consumers/jobs/messages/7?wait=60s HTTP/1.1", count: 2))
    }

    func testARulesStateIsNeitherComparedNorSentBack() async throws {
        let json = #"{"name":"a","recipient":"a","untilHandled":true,"paused":false,"state":"no-keep-consumer"}"#
        let node = try node { _, _ in .json(json) }
        let rule = try await client(node.url).retentionRule("a")
        XCTAssertEqual(rule.state, .noKeepConsumer)
        XCTAssertEqual(rule, MessageRetention.Rule(name: "a", scope: .recipient("a"), untilHandled: true))
        try await client(node.url).setRetentionRule(rule)
        XCTAssertFalse(try lastBody(of: node).contains("state"))
    }
}
