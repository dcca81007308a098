import APITestSupport
import HTTPTypes
import TandemAPI
import TandemBroker
import TandemHTTPServer
import TandemHTTPTransport
import TandemMessageQueries
import TandemNodeRuntime
import TandemRaft
import TandemReplica
import TandemSecurity
import TestSelection
import XCTest

@testable import TandemSharedAPI

final class AuthorizationTests: SecuredTestCase {
    private static let publicPaths = [
        "/", "/health", "/livez", "/readyz", "/version", "/openapi.yaml", "/problems/{name}", "/console/{file}",
    ]

    /// The router's decision based on the request's head alone.
    private func admission(_ route: Route, _ transport: Transport, _ headers: HTTPFields = [:]) -> String {
        let path = route.path.description.replacing(/{\w+}/, with: "1")
        let head = Request(method: route.method, target: path, path: path, headers: headers, transport: transport)
        guard case .refuse(let response) = router.admit(head) else { return "admitted" }
        return response.outcome
    }

    func testEveryRouteRejectsInvalidCredentialsBeforeReadingTheBody() throws {
        try skipUnlessExhaustive()
        revoke("eve")
        let cases: [(Transport, HTTPFields, String)] = [
            (.tls, [:], "token-missing"), (.proxy, [:], "token-missing"), (.plain, try staff(.admin), "tls-required"),
            (.tls, try user("bob") { $0.expiresAt = Self.now }, "token-expired"),
            (.tls, try user("eve"), "token-revoked"),
            (.tls, [.authorization: "Bearer \(try token("bob", secret: .generate()))"], "token-invalid"),
            (.peer, [.forwardedBy: "b"], "token-missing"),
            (.tls, [.forwardedBy: "b", .forwardedForPeer: "1"], "token-missing"),
            (.proxy, try staff(.admin), "admitted"),
        ]
        // HookTests covers the route that needs a signature instead.
        for route in router.routes where route.requirement != .signature {
            let path = route.path.description
            let fixed = Self.publicPaths.contains(path) ? "admitted" : PeerPath.all.contains(path) ? "peers-only" : nil
            for (transport, headers, expected) in cases {
                XCTAssertEqual(admission(route, transport, headers), fixed ?? expected, "\(route.method) \(path)")
            }
        }
    }

    func testEachCallerIsAdmittedOnlyToItsRoutes() throws {
        func routes(_ transport: Transport, _ headers: HTTPFields) -> Set<String> {
            let admitted = router.routes.filter { admission($0, transport, headers) == "admitted" }
            return Set(
                admitted.filter { ![.nothing, .signature].contains($0.requirement) }.map { "\($0.method) \($0.path)" }
            )
        }
        // The handlers check the scopes for these routes.
        let consumers = router.routes.map { "\($0.method) \($0.path)" }.filter { $0.contains("/consumers/{name}") }
        let pending = ["GET /scheduled", "GET /scheduled/{id}", "GET /recurring", "GET /recurring/{name}"]
        let others = ["GET /consumers", "GET /backlogs", "GET /messages", "GET /messages/{id}", "POST /preview"]
        let reads = Set(consumers + pending + others + ["POST /changes", "GET /conversations", "GET /recipients"])
        let writes = [
            "POST /messages", "DELETE /messages/{id}", "DELETE /scheduled/{id}", "DELETE /scheduled",
            "PUT /recurring/{name}", "PATCH /recurring/{name}", "DELETE /recurring/{name}", "GET /hooks",
            "PUT /hooks/{name}", "GET /hooks/{name}", "DELETE /hooks/{name}", "POST /recurring/{name}/run",
            "POST /messages/batch", "DELETE /messages",
        ]
        XCTAssertEqual(routes(.tls, try user("bob")), reads.union(writes))
        XCTAssertEqual(routes(.peer, try user("bob") + [.forwardedBy: "b"]), reads.union(writes))
        XCTAssertEqual(routes(.tls, try staff(.revoke)), reads.union(["POST /revocations"]))
        let status = ["GET /status", "GET /members"]
        XCTAssertEqual(routes(.tls, try staff(.status)), reads.union(status + ["GET /metrics", "GET /retention"]))
        let members = ["POST /members", "DELETE /members", "DELETE /members/{id}"]
        XCTAssertEqual(routes(.peer, [:]), Set(status + members + PeerPath.all.map { "POST \($0)" }))
    }

    func testAnonymousClientsCannotBufferBodiesOrReadClusterState() throws {
        for (method, path) in [(HTTPRequest.Method.post, "/nowhere"), (.put, "/"), (.get, "/"), (.options, "/readyz")] {
            guard case .acceptWithoutBody = router.admit(Request(method: method, target: path, path: path)) else {
                return XCTFail("\(method) \(path)")
            }
        }
        replica.update { $0.status.clusterID = ClusterID(high: 1, low: 2) }
        XCTAssertEqual(try get("/version", [.cluster: "other"]).outcome, "200")
        XCTAssertNil(try get("/version", [.cluster: "?"]).response?.headers[.cluster])
        XCTAssertEqual(try get("/version", user("bob") + [.cluster: "other"]).outcome, "another-cluster")
        XCTAssertFalse(try get("/").text.contains("primary"))
        XCTAssertTrue(try get("/", staff(.status)).text.contains("primary"))
    }

    func testForwardedHookEventIsCheckedWithoutRevealingTheClusterID() throws {
        let cluster = ClusterID(high: 1, low: 2)
        replica.update { $0.status.clusterID = cluster }
        for expected in ["other", "?", cluster.description] {
            let event = try post("/hooks/h", [.forwardedBy: "b", .cluster: expected])
            XCTAssertEqual(event.outcome == "another-cluster", expected == "other", event.text)
            XCTAssertFalse(event.text.contains(cluster.description), event.text)
            XCTAssertNil(try XCTUnwrap(event.response).headers[.cluster])
        }
    }

    func testRejectionSentBeforeTheBodyIsReadHasCORSHeadersAndAppearsInMetrics() throws {
        configuration.corsOrigins = ["https://a.example", "https://b.example"]
        let headers: HTTPFields = [.origin: "https://b.example"]
        let head = Request(method: .get, target: "/messages", path: "/messages", headers: headers, transport: .tls)
        guard case .refuse(let response) = router.admit(head) else { return XCTFail("admitted") }
        XCTAssertEqual(response.headers[.accessControlAllowOrigin], "https://b.example")
        XCTAssertEqual(response.headers[.wwwAuthenticate], "Bearer")
        try assertMetric(#"http_requests_total{method="GET",path="/messages",status="401"} 1"#)
    }

    func testUserCannotReadAnotherUsersMessage() throws {
        replica.store(from: "carol", to: "alice", "private")
        let bob = try user("bob") { $0.scopes.append(.sent("bob")) }
        for filter in ["after=0", "recipient=alice", "sender=carol", "recipient=alice&sender=carol"] {
            for form in ["", "&wait=1s", "&follow=true", "&consistency=stale"] {
                XCTAssertEqual(try get("/messages?\(filter)\(form)", bob).outcome, "scope-missing")
            }
        }
        for filter in ["recipient=bob", "sender=bob", "recipient=alice&sender=bob"] {
            let list = try get("/messages?\(filter)", bob)
            XCTAssertTrue(list.outcome == "200" && !list.text.contains("private"))
        }
        XCTAssertEqual(try get("/messages/1", bob + [.ifNoneMatch: "*"]).outcome, "no-such-message")
        XCTAssertEqual(try get("/messages/1?consistency=stale", bob).outcome, "no-such-message")
        XCTAssertEqual(try get("/messages/1", user("carol")).outcome, "no-such-message")
        for reader in [try user("alice"), try staff(.sent("carol")), try staff(.receive(nil))] {
            XCTAssertEqual(try get("/messages/1", reader).outcome, "200")
        }
    }

    func testEveryMessageOfABatchMustBePermitted() async throws {
        let body = "[\(Self.draft),\(Self.draft.replacing("alice", with: "eve"))]"
        let problem = try await ask(.post, "/messages", Self.json + user("alice"), body).object()
        XCTAssertEqual(problem["scope"] as? String, "send:eve")
        XCTAssertEqual(problem["position"] as? Int, 2)
        XCTAssertEqual(try post("/messages?sender=eve&recipient=bob", user("alice")).outcome, "scope-missing")
        XCTAssertEqual(
            try post("/messages", user("alice") { $0.recipients = [.name("carol")] }).outcome,
            "scope-missing"
        )
        XCTAssertEqual(replica.read(\.proposals), [])
        XCTAssertEqual(try post("/messages", user("alice") { $0.recipients = [.name("bob")] }).outcome, "201")
    }

    func testTokenIsAcceptedAsBearerBasicOrQueryParameter() throws {
        let token = try token("alice")
        for field in ["bearer  \(token)", "Basic \(Data("any:\(token)".utf8).base64EncodedString())"] {
            XCTAssertEqual(try post("/messages", [.authorization: field]).outcome, "201")
        }
        for field in [token, "Bearer", "Basic ?"] {
            XCTAssertEqual(try post("/messages", [.authorization: field]).outcome, "token-invalid")
        }
        XCTAssertEqual(try post("/messages?access_token=\(token)", user("alice")).outcome, "invalid-parameter")
        let list = try get("/messages?recipient=alice&after=1&access_token=\(token)")
        XCTAssertTrue(list.text.contains(#""next":"/messages?recipient=alice&after="#), list.text)
        XCTAssertFalse(list.text.contains("access_token"))
    }

    func testIdempotencyKeysAreScopedToIssuerAndSubject() throws {
        let callers = [
            try user("alice"), try user("alice") { $0.issuedAt -= 1 }, try user("alice") { $0.issuer = "blog" },
            try user("alice") { $0.subject = "eve" },
        ]
        let locations = try callers.map {
            try post("/messages", $0 + [.idempotencyKey: "k"]).response?.headers[.location]
        }
        XCTAssertEqual(locations, [1, 1, 2, 3].map { "/messages/\($0)" })
    }

    func testATokenIsForwardedInTheHeaderAndNeverRedirected() throws {
        configuration.notPrimaryMode = .redirect
        let token = try token("alice")
        for query in ["access%5Ftoken", "sender=alice&recipient=bob&access_token"] {
            replica.update { $0.writeOutcomes = [.notAccepted(.notPrimary(.b))] }
            primaryResponds(.created)
            let write = try post("/messages?\(query)=\(token)&copies=2", [.forwardedForPeer: "1"])
            XCTAssertEqual(write.response?.headers[.primary], "https://127.0.0.1:12346")
            XCTAssertEqual(sender.sent.last?.url, "http://127.0.0.1:12346/messages?copies=2")
            XCTAssertEqual(sender.sent.last?.headers[.authorization], "Bearer \(token)")
            XCTAssertNil(sender.sent.last?.headers[.forwardedForPeer])
        }
    }

    func testANodeCanJoinThroughABackup() throws {
        transport = .peer
        replica.follow(.b)
        primaryResponds(.ok)
        XCTAssertEqual(try post("/members", [:], #"{"id":"b"}"#).outcome, "200")
        replica.update { $0.status.role = .leader }
        let forwarded = try XCTUnwrap(sender.sent.first)
        XCTAssertEqual(try exchange(.post, "/members", forwarded.headers, bytes: forwarded.body).outcome, "200")
    }

    func testOnlyHTTPSClientsSeeHTTPSURLs() throws {
        XCTAssertFalse(try get("/status", staff(.status)).text.contains("http://"))
        XCTAssertTrue(try get("/members", staff(.status)).text.contains("https://b:1"))
        transport = .peer
        XCTAssertTrue(try get("/members").text.contains("http://b:1"))
    }

    func testMixedModeCountsInsecureRequests() throws {
        configuration.server.credentials = try Credentials(secretFile: file, allowsInsecure: true)
        transport = .plain
        XCTAssertEqual(try post("/messages", [:]).outcome, "201")
        XCTAssertEqual(try post("/messages", user("alice")).outcome, "201")
        XCTAssertEqual(try post("/vote", [:]).outcome, "200")
        XCTAssertEqual(try get("/livez").outcome, "200")
        XCTAssertEqual(try post("/messages", [.authorization: "Bearer x"]).outcome, "token-invalid")
        transport = .peer
        XCTAssertEqual(try post("/vote", [:]).outcome, "200")
        transport = .tls
        XCTAssertEqual(try post("/messages", [:]).outcome, "201")
        XCTAssertEqual(try post("/messages", user("bob")).outcome, "scope-missing")
        try assertMetric("insecure_requests_total 4")
    }

    func testAnotherUsersExpiredMessageReturns404() throws {
        replica.store("hello")
        replica.update { $0.readFailure = .expired(sender: "alice", recipient: "bob") }
        XCTAssertEqual(try ["bob", "eve"].map { try get("/messages/1", user($0)).response?.status.code }, [410, 404])
    }

    func testForwardedResponseHasTheClientsSchemeAndIsNotRewritten() throws {
        let body = #"{"content":{"url":"http://shop.test"}}"#
        replica.follow(.b)
        primaryResponds(.ok, body)
        XCTAssertEqual(try post("/members", staff(.admin), #"{"id":"b"}"#).text, body)
        replica.update { $0.status.role = .leader }
        transport = .peer
        let forwarded = try XCTUnwrap(sender.sent.first)
        XCTAssertTrue(
            try exchange(.post, "/members", forwarded.headers, bytes: forwarded.body).text.contains("https://b:1")
        )
    }

    func testRejectionNamesThePrimaryWithTheClientsScheme() throws {
        configuration.notPrimaryMode = .reject
        replica.update { $0.writeOutcomes = [.notAccepted(.notPrimary(.b))] }
        let write = try post("/messages", user("alice"))
        XCTAssertEqual(write.response?.headers[.primary], "https://127.0.0.1:12346")
        XCTAssertEqual(write.text.ranges(of: "https://127.0.0.1:12346").count, 2, write.text)
    }

    func testAdministrationAcceptsCurlsDefaultTypeExceptFromAForeignPage() throws {
        let requests: [(HTTPRequest.Method, String)] = [
            (.put, "/retention"), (.post, "/leader"), (.post, "/revocations"), (.post, "/members"), (.post, "/promote"),
        ]
        let types: [HTTPFields] = [[:], [.contentType: MediaType.form], [.contentType: MediaType.text]]
        for (method, path) in requests {
            for type in types {
                // An unknown field shows that the body was parsed, and changes nothing.
                let (headers, body) = (try staff(.admin) + type, Array(#"{"luck":1}"#.utf8))
                XCTAssertEqual(try exchange(method, path, headers, bytes: body).outcome, "invalid-field", path)
                let foreign: HTTPFields = [.origin: "https://other.test"]
                XCTAssertEqual(try exchange(method, path, headers + foreign, bytes: body).outcome, "foreign-page", path)
            }
        }
    }
}
