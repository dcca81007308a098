import Foundation
import HTTPTypes
import OpenAPITestSupport
import TandemClient
import TandemSecurity
import TandemTesting
import TestSelection
import XCTest

/// Every operation in openapi.yaml, which a contract test keeps equal to the route table, on each kind of node.
final class RouteAccessTests: SecuredClusterTestCase {
    /// Any other route must reject every caller in this test, so a new route is covered without a change here.
    private static let publicPaths = [
        "/", "/health", "/livez", "/readyz", "/version", "/openapi.yaml", "/problems/{name}", "/console/{file}",
    ]
    private static let peerPaths = [
        "/replicate", "/vote", "/read-index", "/take-over", "/snapshot", "/repair", "/delivered", "/form",
    ]

    func testNoRouteServesAnUnauthorizedCaller() async throws {
        try skipUnlessExhaustive()
        let cluster = try await start(nodes: 2, witness: true)
        let admin = cluster.client()
        let message = try await admin.send(from: "carol", to: "alice", content: Self.confidential)
        let callers = try await unauthorizedCallers(of: cluster)
        let operations = try OpenAPI().operations()
        XCTAssertGreaterThan(operations.count, 25)
        let adminToken = try await cluster.token(for: "operator", scopes: ["admin"])
        for node in cluster.nodes {
            let api = cluster.api(of: node)
            let plain = API(url: api.url.replacing("https:", with: "http:"), client: api.client)
            for operation in operations {
                for (problem, token) in callers { try await check(operation, api, token, problem, id: message.id) }
                try await check(operation, plain, adminToken, "tls-required", id: message.id)
                if Self.peerPaths.contains(operation.path) {
                    try await check(operation, api, adminToken, "peers-only", id: message.id)
                }
            }
        }
        let stored = try await admin.messages().messages
        XCTAssertEqual(stored, [message])
    }

    func testBobCannotReadAlicesMessageInAnyForm() async throws {
        let cluster = try await start(nodes: 2, witness: true)
        let (alice, bob) = try (cluster.userToken("alice"), cluster.userToken("bob"))
        let id = try await cluster.client(token: alice)
            .send(from: "alice", to: "alice", content: Self.confidential, idempotencyKey: "shared").id
        for node in cluster.nodes {
            let api = cluster.api(of: node)
            let own = try await cluster.client(for: node, token: bob)
                .send(from: "bob", to: "bob", content: "for-bob", idempotencyKey: "shared")
            XCTAssertNotEqual(own.id, id)
            let allowed = try await api.get("/messages?recipient=alice&access_token=\(alice)")
            XCTAssertTrue(allowed.text.contains(Self.confidential), allowed.text)
            for form in ["limit=1", "order=desc", "since=1h", "wait=1s", "consistency=stale", "follow=true"] {
                let target = "/messages?access_token=\(bob)&\(form)"
                for filter in ["", "&recipient=alice", "&sender=alice", "&recipient=Bob"] {
                    try assertProblem(await request(api, .get, target + filter), 403)
                }
                for filter in ["&recipient=bob", "&sender=bob"] where form != "follow=true" {
                    let page = try await request(api, .get, target + filter)
                    XCTAssertEqual(page.status, 200, page.text)
                    XCTAssertTrue(page.text.contains("for-bob") || form.hasSuffix("stale"), page.text)
                }
            }
            let headers = ["Authorization": "Bearer \(bob)"]
            for (name, value) in ["Accept": "text/event-stream", "Tandem-Forwarded": "b"] {
                let extended = headers.merging([name: value]) { $1 }
                try assertProblem(await request(api, .get, "/messages?recipient=alice", extended), 403)
            }
            try assertProblem(await request(api, .get, "/messages?recipient=bob&recipient=alice", headers), 403)
            for method in [HTTPRequest.Method.get, .head] {
                let conditional = headers.merging(["If-None-Match": "*"]) { $1 }
                let reply = try await request(api, method, "/messages/\(id)", conditional)
                XCTAssertEqual(reply.status, 404)
            }
            var stream = cluster.client(for: node, token: bob).follow(recipient: "bob").makeAsyncIterator()
            let first = try await stream.next()
            XCTAssertEqual(first, own)
        }
    }

    func testConfinedApplicationsCannotReadChangeOrListEachOther() async throws {
        let cluster = try await start(nodes: 1)
        let api = cluster.api(of: "a")
        // A hook's signature replaces the token.
        let operations = try OpenAPI().operations().filter {
            !Self.publicPaths.contains($0.path) && $0.name != "POST /hooks/{name}"
        }
        var tenants: [Tenant] = []
        for name in ["shop", "blog"] { tenants.append(try await Tenant(name, in: cluster)) }
        for (own, other) in zip(tenants, tenants.reversed()) {
            let before: [String] = try await other.state(api)
            for text in before { XCTAssertTrue(text.contains(other.mark), text) }
            for operation in operations { try await cross(operation, from: own, to: other, api) }
            for (request, body) in own.escapes(to: other) {
                try await api.expect(403, request, body, headers: own.headers)
            }
            let after: [String] = try await other.state(api)
            XCTAssertEqual(after, before)
        }
    }

    /// Calls an operation on the other tenant's objects. Only a list may succeed, and it must show none of them.
    private func cross(_ operation: OpenAPI.Operation, from own: Tenant, to other: Tenant, _ api: API) async throws {
        let method = try XCTUnwrap(HTTPRequest.Method(operation.method))
        let id: String = operation.path.hasPrefix("/scheduled") ? other.scheduleID : other.messageID
        let path: String = operation.path.replacing("{id}", with: id).replacing("{name}", with: other.encodedQueue)
        let filters: [String: [String]] = [
            "/messages": ["recipient", "recipientPrefix", "sender", "participant", "consumer"],
            "/scheduled": ["recipient", "sender"], "/conversations": ["participant"], "/recipients": ["prefix"],
            "/consumers": ["prefix"], "/recurring": ["prefix"], "/hooks": ["prefix"], "/backlogs": ["search"],
        ]
        let names = operation.name == "DELETE /messages" ? ["recipient", "participant"] : filters[path, default: []]
        let queries: [String] = method == .post ? [] : names.map { "?\($0)=\(other.encodedQueue)" }
        let body: String = [.post, .put, .patch].contains(method) ? other.body(for: operation) : ""
        let headers = own.headers.merging(["Content-Type": "application/json"]) { $1 }
        let needsFilter = ["DELETE /messages", "DELETE /scheduled", "GET /conversations"].contains(operation.name)
        for query in queries + (needsFilter ? [] : [""]) {
            let reply = try await api.send(method, path + query, headers: headers, body: Array(body.utf8))
            let label: String = "\(operation.name)\(query): \(reply.text)"
            let isList: Bool = [.get, .head].contains(method) && filters[path] != nil
            XCTAssertTrue([403, 404].contains(reply.status) || (isList && reply.status == 200), label)
            XCTAssertFalse(reply.text.contains(other.mark), label)
        }
    }

    /// Tokens, keyed by the problem that they must cause. All except Bob's claim every permission.
    private func unauthorizedCallers(of cluster: ThrowawayCluster) async throws -> [String: String?] {
        let now = TokenClaims.now
        var claims = TokenClaims(subject: "operator", scopes: [.admin], issuedAt: now - 600)
        let forged = try JWT.sign(claims, with: Secret.generate())
        claims.expiresAt = now - 300
        let revoked = try await cluster.token(for: "former", scopes: ["admin"])
        try await cluster.client().revoke(subject: "former", issuer: "tandem")
        for client in cluster.nodes.map({ cluster.client(for: $0) }) {
            for _ in 1...1000 {
                guard try await client.revocations().isEmpty else { break }
                try await Task.sleep(for: .milliseconds(20))
            }
        }
        return [
            "token-missing": nil, "token-invalid": forged, "token-revoked": revoked,
            "token-expired": try JWT.sign(claims, with: cluster.secret()),
            "scope-missing": try cluster.userToken("bob"),
        ]
    }

    private func check(_ operation: OpenAPI.Operation, _ api: API, _ token: String?, _ problem: String, id: UInt64)
        async throws
    {
        let method = try XCTUnwrap(HTTPRequest.Method(operation.method))
        var path = operation.path.replacing("{id}", with: "\(id)").replacing("{name}", with: "no-primary")
            .replacing("{file}", with: "main.js").replacing("/conversations", with: "/conversations?participant=alice")
        if operation.name == "DELETE /messages" { path += "?recipient=alice" }
        var forms: [(target: String, headers: [String: String])] = [(path, [:])]
        if let token {
            let basic = Data("user:\(token)".utf8).base64EncodedString()
            forms = [(path, ["Authorization": "Bearer \(token)"]), (path, ["Authorization": "Basic \(basic)"])]
            if path == "/messages" { forms.append(("\(path)?access_token=\(token)", [:])) }
        }
        var expected = Self.peerPaths.contains(path) ? "peers-only" : problem
        // A signature replaces the token.
        if operation.name == "POST /hooks/{name}", problem != "tls-required" { expected = "no-such-hook" }
        if problem == "scope-missing" {
            if ["/messages/{id}", "/scheduled/{id}"].contains(operation.path) { expected = "no-such-message" }
            // ConsumerAccessTests sends valid bodies to these routes.
            if path.hasPrefix("/consumers/") { return }
            // So does SchedulingAccessTests.
            if path.hasPrefix("/recurring") || operation.name == "DELETE /scheduled" { return }
            // And so does ChangePreviewTests.
            if ["/preview", "/changes"].contains(path) { return }
        }
        for (target, headers) in forms {
            let reply = try await request(api, method, target, headers)
            let label = "\(api.url): \(operation.name) as \(problem)"
            if Self.publicPaths.contains(operation.path) {
                XCTAssertTrue([200, 204, 503].contains(reply.status), "\(label): \(reply.status)")
            } else {
                XCTAssertEqual(try reply.object()["type"] as? String, "/problems/\(expected)", label)
            }
        }
    }

    /// Checks that neither Alice's message nor a token is in the response. Writes try to send as Alice.
    private func request(_ api: API, _ method: HTTPRequest.Method, _ target: String, _ headers: [String: String] = [:])
        async throws -> API.Reply
    {
        let body = [.post, .put].contains(method) ? #"{"sender":"alice","recipient":"bob","content":"x"}"# : ""
        let headers = headers.merging(["Content-Type": "application/json"]) { $1 }
        let reply = try await api.send(method, target, headers: headers, body: Array(body.utf8))
        let text = Data(reply.body + reply.headers.flatMap(\.value.utf8))
        for hidden in [Self.confidential, Self.tokenPrefix] {
            XCTAssertNil(text.range(of: Data(hidden.utf8)), "\(method) \(target): \(reply.text)")
        }
        return reply
    }
}
