import HTTPTypes
import TandemTesting
import XCTest

/// `GET /messages?contains=TEXT` on real nodes. The base class checks that the text reaches no log.
final class WordSearchTests: SecuredClusterTestCase {
    private static let word = confidential
    private static let filler = String(repeating: "x", count: 100_000)

    private func bearer(_ token: String) -> [String: String] { ["Authorization": "Bearer \(token)"] }

    /// - Parameter content: a JSON value, and any further members.
    @discardableResult
    private func send(_ content: String, to recipient: String, count: Int = 1, on api: API, _ headers: [String: String])
        async throws -> String
    {
        let message = #"{"sender":"shop","recipient":"\#(recipient)","content":\#(content)}"#
        let batch = "[" + repeatElement(message, count: count).joined(separator: ",") + "]"
        let minimal = headers.merging(["Prefer": "return=minimal"]) { $1 }
        return "\(try await api.expect(201, "POST /messages", batch, headers: minimal)[0].id)"
    }

    private func found(_ parameters: String, on api: API, _ headers: [String: String]) async throws -> [String] {
        var target = "/messages?contains=\(Self.word)+m%C3%BCller&\(parameters)"
        var ids: [String] = []
        while true {
            let page = try await api.expect(200, "GET \(target)", headers: headers)
            ids += page.messages.items.map { "\($0.id)" }
            guard page.more.isTrue else { return ids }
            target = "\(page.next)"
        }
    }

    private func eventually(_ what: String, line: UInt = #line, _ condition: () async throws -> Bool) async throws {
        let deadline = ContinuousClock.now + .seconds(60)
        while try await !condition() {
            guard ContinuousClock.now < deadline else { return XCTFail("timed out waiting until \(what)", line: line) }
            try await Task.sleep(for: .milliseconds(50))
        }
    }

    func testEveryNodeSearchesWhatItListsBeforeAndAfterCompaction() async throws {
        let cluster = try await start(nodes: 2, witness: true, flags: ["--segment-size", "1MiB"])
        let api = cluster.api(of: try await cluster.primary())
        let admin = bearer(try await cluster.token(for: "ops", scopes: ["admin"]))
        let alice = bearer(try cluster.userToken("alice"))
        let plain = "\"\(Self.word.uppercased()) MÜLLER\""
        let text = try await send(plain, to: "alice", on: api, admin)
        let deleted = try await send(plain, to: "alice", on: api, admin)
        try await send(plain + #","expires":"1s""#, to: "alice", on: api, admin)
        try await send("\"\(Self.word) Muller\"", to: "alice", on: api, admin)
        try await send("\"\(Self.filler)\"", to: "noise", count: 30, on: api, admin)
        let escaped = #"{"note":"\#(Self.word) M\u00fcller"},"attributes":{"kind":"rare"}"#
        let json = try await send(escaped, to: "alice", on: api, admin)
        let other = try await send(plain, to: "bob", on: api, admin)
        try await api.expect(204, "DELETE /messages/\(deleted)", headers: admin)
        try await eventually("the message expires") { try await found("limit=9", on: api, admin).count == 3 }
        try await api.expect(403, "GET /messages?contains=\(Self.word)", headers: alice)
        try await api.expect(403, "GET /messages?contains=\(Self.word)&recipient=bob", headers: alice)

        func checkEveryNode() async throws {
            for node in cluster.nodes {
                for (parameters, headers, expected) in [
                    ("limit=2", admin, [text, json, other]), ("order=desc", admin, [other, json, text]),
                    ("recipient=alice", alice, [text, json]), ("attribute=kind=rare&content=json", admin, [json]),
                ] {
                    let ids = try await found(parameters, on: cluster.api(of: node), headers)
                    XCTAssertEqual(ids, expected, "\(parameters) on \(node)")
                }
            }
        }
        try await checkEveryNode()
        try await api.expect(200, "PUT /retention/rules/noise", #"{"recipient":"noise","maxAge":"1s"}"#, headers: admin)
        try await eventually("the messages are compacted") {
            let metrics = try await api.send(.get, "/metrics", headers: admin).text
            XCTAssertFalse(metrics.contains(Self.word))
            return metrics.contains(#/\ntandem_compaction_carried_bytes_total [1-9]/#)
        }
        try await checkEveryNode()
    }

    func testPrimaryChargesAForwardedSearch() async throws {
        let cluster = try await start(nodes: 2, witness: true, flags: ["--rate", "1"])
        let witness = cluster.api(of: try XCTUnwrap(cluster.witness))
        let primary = cluster.api(of: try await cluster.primary())
        let admin = bearer(try await cluster.token(for: "ops", scopes: ["admin"]))
        for _ in 1...2 { try await send("\"\(Self.filler)\"", to: "alice", count: 60, on: primary, admin) }
        let alice = bearer(try cluster.userToken("alice"))
        let page = try await witness.expect(200, "GET /messages?recipient=alice&contains=\(Self.word)", headers: alice)
        XCTAssertTrue(page.more.isTrue)
        try await witness.expect(429, "GET \(page.next)", headers: alice)
    }
}
