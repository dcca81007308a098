import HTTPTypes
import OpenAPITestSupport
import TandemTesting
import XCTest

final class ConsumerAccessTests: SecuredClusterTestCase {
    func testBobCannotGetOrSettleAlicesMessagesByAnyRoute() async throws {
        let cluster = try await start(nodes: 2, witness: true)
        let alice = ["Authorization": "Bearer \(try cluster.userToken("alice"))"]
        let bob = ["Authorization": "Bearer \(try cluster.userToken("bob"))"]
        let api = cluster.api(of: "a")
        try await api.expect(201, "PUT /consumers/alice", #"{"recipient":"alice","lease":"1h"}"#, headers: alice)
        try await api.expect(201, "PUT /consumers/bob", #"{"recipient":"bob"}"#, headers: bob)
        let draft = #""sender":"alice","recipient":"alice","content":{"url":"http://\#(Self.confidential)"}"#
        try await api.expect(201, "POST /messages", "[{\(draft)},{\(draft)}]", headers: alice)
        let later = try await api.expect(202, "POST /messages", #"{\#(draft),"deliver":"1h"}"#, headers: alice)
        let job = try await api.expect(200, "POST /consumers/alice/lease", headers: alice).deliveries[0]
        XCTAssertEqual("\(job.message.content.url)", "http://\(Self.confidential)", "TLS must not rewrite content")
        let leases = #"{"leases":["\#(job.lease)"]}"#
        let bodies = [
            "ack": leases, "nack": leases, "release": leases, "extend": leases, "seek": #"{"after":0}"#,
            "cancel": #"{"ids":[\#(job.message.id)]}"#,
        ]
        let routes = try OpenAPI().operations().filter { $0.path.hasPrefix("/consumers/") && $0.method != "PUT" }
        let hidden =
            routes.map { $0.name.replacing("{name}", with: "alice").replacing("{id}", with: "\(job.message.id)") }
            + ["", "&follow=true", "&wait=1s", "&consistency=stale"].map { "GET /messages?consumer=alice\($0)" }
            + ["DELETE /messages/\(job.message.id)", "DELETE /scheduled/\(later.scheduled)"]
        let forbidden = [
            ("PUT /consumers/alice", #"{"recipient":"alice"}"#), ("PUT /consumers/alice", #"{"recipient":"bob"}"#),
            ("PUT /consumers/new", #"{"recipient":"bob"}"#), ("PUT /consumers/bob", #"{"sender":"alice"}"#),
            ("PUT /consumers/bob", #"{"recipient":"bob","keep":true}"#),
            ("PUT /consumers/bob", #"{"recipients":["bob","alice"]}"#),
            ("PUT /consumers/bob", #"{"recipientPrefix":"bob"}"#),
            ("PUT /consumers/bob", #"{"recipient":"bob","deadTo":"alice"}"#),
            ("PUT /consumers/bob", #"{"recipient":"bob","push":{}}"#),
            ("POST /consumers/bob/ack", #"{"from":0,"through":1,"send":[{\#(draft)}]}"#),
        ]
        for node in cluster.nodes.map(cluster.api) {
            for request in hidden {
                let body = bodies.first { request.hasSuffix("/\($0.key)") }?.value ?? ""
                try await node.expect(404, request, request.hasPrefix("PATCH") ? "{}" : body, headers: bob)
            }
            for (request, body) in forbidden { try await node.expect(403, request, body, headers: bob) }
            // Alice's lease has no effect on Bob's consumer.
            for action in ["nack", "release", "extend", "ack"] {
                _ = try await node.send(.post, "/consumers/bob/\(action)", headers: bob, body: Array(leases.utf8))
            }
            let own = try await node.expect(200, "POST /consumers/bob/lease", headers: bob).deliveries.items
            let open = try await node.expect(200, "GET /consumers/bob/open", headers: bob).open.items
            XCTAssertEqual(own.count + open.count, 0)
        }
        let state = try await api.expect(200, "GET /consumers/alice", headers: alice)
        XCTAssertEqual("\(state.unread) \(state.leased)", "1 1")
        try await api.expect(204, "DELETE /scheduled/\(later.scheduled)", headers: alice)
    }
}
